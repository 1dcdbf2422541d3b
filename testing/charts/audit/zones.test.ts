/** The verdicts of `checkChart` on charts whose timers overlap. */
import { expect, it } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { checkChart } from '../checkChart.js';

const isIn = (state: string) => (snapshot: any) => snapshot.matches(state);
const within = (deadlineMs: number, states: object) =>
  createMachine({
    context: { tries: 0 },
    initial: 'running',
    states: {
      running: { after: { [deadlineMs]: 'late' }, initial: 'first', states },
      late: { on: { start: 'running' } },
      done: { id: 'done' },
    },
  } as never);

it.each([30_000, 86_400_000])('passes a retry within a deadline of %i ms', (deadlineMs) => {
  const machine = within(deadlineMs, {
    first: { on: { fail: 'pausing', finish: '#done' } },
    pausing: { after: { 1_000: 'first' } },
  });
  expect(checkChart(machine, { canReach: { Done: isIn('done') } })).toMatchObject({
    ok: true,
    doubts: [],
  });
});

it('counts the pauses that fit into a deadline, which wins a tie', () => {
  const actions = assign({ tries: ({ context }) => context['tries'] + 1 });
  const machine = within(3_000, {
    first: { after: { 1_000: { target: 'first', reenter: true, actions } } },
  });
  const staysBelow = (max: number) => {
    const Few = ({ context }: any) => context.tries < max;
    return checkChart(machine, { invariants: { Few }, events: () => [], waive: ['unreached'] }).ok;
  };
  expect([2, 3].map(staysBelow)).toEqual([false, true]);
});

it('gives the wait that a counterexample needs', () => {
  const machine = within(100, {
    first: { on: { work: 'busy' } },
    busy: { after: { 10: '#done' }, entry: assign({ tries: 1 }) },
  });
  const InTime = (snapshot: any) => !snapshot.matches('late') || snapshot.context.tries === 0;
  expect(checkChart(machine, { invariants: { InTime } }).counterexample?.events).toMatchObject([
    { ms: 90 },
    { type: 'work' },
    { type: expect.stringContaining('after.100') },
  ]);
});

it('finds a goal that only some phases of two periodic timers can reach', () => {
  // The work takes 3 ms. It can start after a beat of `open`, and each beat of `close` ends it.
  const beat = (type: string) => ({
    after: { 10: { target: 'on', reenter: true, actions: raise({ type }) } },
  });
  const machine = createMachine({
    type: 'parallel',
    states: {
      opener: { initial: 'on', states: { on: beat('open') } },
      closer: { initial: 'off', states: { off: { on: { start: 'on' } }, on: beat('close') } },
      work: {
        initial: 'closed',
        states: {
          closed: { on: { open: 'ready' } },
          ready: { on: { go: 'busy', close: 'closed' } },
          busy: { after: { 3: 'done' }, on: { close: 'closed' } },
          done: {},
        },
      },
    },
  } as never);
  const events = () => [{ type: 'start' }, { type: 'go' }];
  const { counterexample } = checkChart(machine, { canReach: { Done: isIn('work.done') }, events });
  expect(counterexample?.events).toContainEqual({ type: 'start' });
});
