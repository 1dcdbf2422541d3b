import { describe, expect, it } from 'vitest';
import { assign, createMachine, emit } from 'xstate';
import { parseSchedule, scheduleText } from '../../sim/format/scheduleFormat.js';
import { assertProtocol, searchProtocol } from './assertProtocol.js';
import { playProtocol } from './playProtocol.js';
import type { Protocol } from './protocol.js';

const send = (to: string, type: string): any => emit({ type: 'send', to, message: { type } });

/** A backup takes over when heartbeats stop, although the primary may only be cut off. */
function failover(heartbeatMs: number, timeout: number | (() => number)): Protocol {
  const leading = {
    entry: send('backup', 'beat'),
    after: { [heartbeatMs]: { target: 'leading', reenter: true } },
  };
  const waiting = {
    after: { timeout: 'leading' },
    on: { beat: { target: 'waiting', reenter: true } },
  };
  return {
    nodes: {
      primary: { machine: createMachine({ initial: 'leading', states: { leading } }) },
      backup: {
        machine: createMachine(
          { initial: 'waiting', states: { waiting, leading: {} } },
          { delays: { timeout } },
        ),
      },
    },
    invariants: {
      'One Leader': (nodes) =>
        !nodes.every(({ isUp, snapshot }) => isUp && snapshot.matches('leading')),
    },
  };
}

describe('the times of a search', () => {
  it('scale with the delays, so that the same run fails', () => {
    const runs = [0.02, 1, 40, 10_000].map((scale) => {
      const protocol = failover(50 * scale, 250 * scale);
      const found = searchProtocol(protocol).found!;
      const saved = parseSchedule(scheduleText(found.case), 'schedule');
      expect(playProtocol(protocol, saved).violations).toEqual([found.violation]);
      return found.run;
    });
    expect(new Set(runs).size).toBe(1);
  });

  it('reach a long timeout beside a short heartbeat, and one that is random', () => {
    expect(searchProtocol(failover(50, 10_000)).found?.violation.law).toBe('One Leader');
    const random = failover(2_000, () => 10_000 * (1 + Math.random()));
    const found = searchProtocol(random).found!;
    expect(playProtocol(random, found.case).violations).toEqual([found.violation]);
  });

  it('let a long exchange of messages end before its timeout', () => {
    const ball = (to: string) => ({
      actions: [send(to, 'ball'), assign(({ context }: any) => ({ hits: context.hits + 1 }))],
    });
    const player = (to: string) => ({
      machine: createMachine({
        context: { hits: 0 },
        initial: 'playing',
        entry: to === 'b' ? send(to, 'ball') : [],
        states: {
          playing: {
            on: { ball: ball(to) },
            always: { guard: ({ context }) => context.hits === 20, target: 'done' },
            after: { 5000: 'late' },
          },
          done: {},
          late: {},
        },
      }),
    });
    const { unreached } = assertProtocol({
      nodes: { a: player('b'), b: player('a') },
      eventually: { Done: ([a]) => a!.snapshot.matches('done') },
      faults: [],
      runs: 3,
      waive: ['unreached'],
    });
    expect(unreached.states).toEqual(['a.late', 'b.late']);
  });
});

describe('a search does not pass silently', () => {
  it('because of a liveness property', () => {
    const machine = createMachine({
      initial: 'held',
      states: { held: { after: { 2500: 'lost' } }, lost: {} },
    });
    const { found } = searchProtocol({
      nodes: { a: { machine } },
      invariants: { Held: ([a]) => a!.snapshot.matches('held') },
      eventually: { Up: () => true },
      faults: [],
      forMs: 1_000,
    });
    expect(found?.violation.law).toBe('Held');
  });

  it('if a timer is out of reach', () => {
    const { unreached } = assertProtocol({
      ...failover(50, 86_400_000),
      runs: 5,
      waive: ['deadlines:86400000', 'unreached'],
    });
    expect(() => assertProtocol({ ...failover(50, 86_400_000), runs: 5 })).toThrow(
      '86400000 ms is too long to search',
    );
    expect(unreached).toEqual({
      states: ['backup.leading'],
      transitions: [],
      timers: ['backup.waiting: xstate.after.timeout.(machine).waiting line 1'],
    });
  });

  const machine = createMachine({ entry: send('b', 'Ping'), on: { ping: {} } });
  const mute = { machine: createMachine({}) };
  it.each([
    [{}, 'no machine has a transition for the message Ping'],
    [{}, '[unreached:a: ping line 1]'],
    [{ invariant: {} }, 'did you mean invariants?'],
    [{ invariants: { Typo: ([a]: any) => !a.snapshot.matches('lost') } }, 'there is no state lost'],
    [{ invariants: {} }, 'has no property'],
    [{ invariants: () => true }, 'must name its conditions'],
    [{ nodes: { b: { machine, persists() {} } } }, 'did you mean persist?'],
    [{ nodes: { a: mute, b: mute } }, 'no node sent a message'],
    [{ nodes: { a: mute }, faults: ['loss'] }, 'no fault had an effect'],
  ])('with a mistake (%#)', (options, message) => {
    const protocol = {
      nodes: { a: { machine }, b: { machine } },
      invariants: { True: () => true },
    };
    expect(() => assertProtocol({ ...protocol, runs: 5, ...options } as never)).toThrow(message);
  });
});
