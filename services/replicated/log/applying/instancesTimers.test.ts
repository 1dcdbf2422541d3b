import { describe, expect, it } from 'vitest';
import { assign, cancel, raise, setup } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { limits } from '../../model/limits.js';
import { now } from '../../sandbox/stepContext.js';
import { InstancesLog as Log } from '../../testSupport/instancesLog.fixture.js';

describe('the timers of an instance', () => {
  const bell = setup({
    types: { context: {} as { rung: [string, number][] } },
    actions: {
      ring: assign(({ context, event }) => ({
        rung: [...context.rung, [(event as any).name, now()] as [string, number]],
      })),
      arm: raise(({ event }: any) => ({ type: 'ring', name: event.name }), {
        delay: ({ event }: any) => event.delay,
      }),
      armNamed: raise({ type: 'ring', name: 'named' } as never, { id: 'named', delay: 50 }),
    },
  }).createMachine({
    context: { rung: [] },
    on: {
      arm: { actions: 'arm' },
      armNamed: { actions: 'armNamed' },
      cancel: { actions: cancel('named') },
      ring: { actions: 'ring' },
      again: { actions: raise({ type: 'again' }, { id: 'again', delay: 0 }) },
      fail: {
        actions: assign(() => {
          throw new Error('no');
        }),
      },
      failLater: { actions: raise({ type: 'fail' }, { delay: 10 }) },
      end: '.off',
    },
    initial: 'on',
    states: { on: { after: { 100: 'late' } }, late: {}, off: { type: 'final' } },
  });
  const rung = (log: Log) => (log.state()!.context as any).rung;

  it('fire once each, in deadline order, and see log time', () => {
    const log = new Log(bell);
    log.send({ type: 'arm', name: 'b', delay: 20 } as never, 1_000);
    log.send({ type: 'arm', name: 'a', delay: 10 } as never, 1_000);
    log.send({ type: 'arm', name: 'c', delay: 20 } as never, 1_000);
    expect(log.instances.dueMs()).toBe(1_010);
    log.instances.tick(1_009);
    expect(rung(log)).toEqual([]);
    log.instances.tick(1_015);
    log.instances.tick(1_015);
    expect(rung(log)).toEqual([['a', 1_015]]);
    log.instances.tick(1_020);
    expect(rung(log)).toEqual([
      ['a', 1_015],
      ['b', 1_020],
      ['c', 1_020],
    ]);
  });

  it('fire before an event that is applied after their deadline', () => {
    const log = new Log(bell);
    log.send({ type: 'arm', name: 'a', delay: 10 } as never, 1_000);
    const result = log.send({ type: 'ring', name: 'event' } as never, 1_010);
    expect((result.snapshot.context as any).rung.map(([name]: [string]) => name)).toEqual([
      'a',
      'event',
    ]);
  });

  it('fire before that event even if more are due than one entry may fire', () => {
    const log = new Log(bell);
    const count = limits.firedPerCommandMax + 5;
    for (let n = 0; n < count; n++) {
      log.send({ type: 'arm', name: 'x', delay: n } as never, 1_000, `first${n}`);
    }
    log.send({ type: 'arm', name: 'last', delay: 60 } as never, 1_000);
    const result = log.send({ type: 'ring', name: 'event' } as never, 1_060);
    expect((result.snapshot.context as any).rung).toEqual([
      ['last', 1_060],
      ['event', 1_060],
    ]);
    expect(log.instances.dueMs()).toBeLessThan(1_060);
    log.instances.tick(1_060);
    expect(log.instances.dueMs()).toBe(1_100);
  });

  it('fire up to a limit per entry, and the rest stay due', slow, () => {
    const log = new Log(bell);
    const count = limits.firedPerTickMax + 10;
    for (let n = 0; n < count; n++) {
      log.send({ type: 'arm', name: 'x', delay: 5 } as never, 1_000, `key${n}`);
    }
    log.instances.tick(1_005);
    expect(log.instances.dueMs()).toBe(1_005);
    expect(log.instances.size.timers).toBe(count + 10);
    log.instances.tick(1_005);
    expect(log.instances.dueMs()).toBe(1_100);
  });

  it('are cancelled by leaving the state, by cancel(), and by a timer with the same id', () => {
    const log = new Log(bell);
    log.send({ type: 'armNamed' }, 1_000);
    log.send({ type: 'armNamed' }, 1_030);
    log.instances.tick(1_060);
    expect(rung(log)).toEqual([]);
    log.instances.tick(1_080);
    expect(rung(log)).toEqual([['named', 1_080]]);
    log.send({ type: 'armNamed' }, 1_085);
    log.send({ type: 'cancel' }, 1_090);
    log.send({ type: 'end' }, 1_095);
    expect(log.instances.size.timers).toBe(1);
    log.instances.tick(1_150);
    expect(log.state()).toMatchObject({ status: 'done', value: 'off' });
  });

  it('do not starve others by re-arming with no delay', () => {
    const log = new Log(bell);
    log.send({ type: 'again' }, 1_000);
    const before = log.instances.query({ machine: 'm', key: 'k' })!.version;
    log.instances.tick(1_000);
    expect(log.instances.query({ machine: 'm', key: 'k' })!.version).toBe(before + 1);
    expect(log.instances.dueMs()).toBe(1_000);
  });

  it('are consumed even if the machine throws, and watchers are notified', () => {
    const log = new Log(bell);
    log.send({ type: 'failLater' }, 1_000);
    const seen = log.watch();
    log.instances.tick(1_010);
    log.instances.tick(1_020);
    expect(seen).toHaveLength(2);
    expect(seen[1]?.rejected).toMatchObject({ event: { type: 'fail' }, error: { message: 'no' } });
    expect(seen[1]!.version).toBeGreaterThan(seen[0]!.version);
    expect(log.instances.size.timers).toBe(1);
  });
});
