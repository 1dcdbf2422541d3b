import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { assign, cancel, createActor, raise, SimulatedClock, setup } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';

type Ring = { readonly type: 'ring'; readonly name: string };

/** Arms and cancels timers that share an id, and records which ones fire. */
const bells = setup({
  types: {
    context: {} as { rung: readonly string[] },
    events: {} as
      | Ring
      | { type: 'arm'; delay: number; name: string }
      | { type: 'cancel' }
      | { type: 'twice' },
  },
}).createMachine({
  context: { rung: [] },
  on: {
    arm: {
      actions: [
        raise(({ event }) => ({ type: 'ring', name: event.name }), {
          id: 'r',
          delay: ({ event }) => event.delay,
        }),
      ],
    },
    cancel: { actions: cancel('r') },
    twice: {
      actions: [
        raise({ type: 'ring', name: 'one' }, { delay: 1_000, id: 'r' }),
        raise({ type: 'ring', name: 'other' }, { delay: 1_000, id: 'r' }),
      ],
    },
    ring: {
      actions: assign({ rung: ({ context, event }) => [...context.rung, event.name] }),
    },
  },
});

const rung = (log: InstancesLog) => (log.state()!.context as { rung: string[] }).rung;

it('two timers with the same id both fire', () => {
  const log = new InstancesLog(bells).adoptNewestSemantics();
  log.send({ type: 'twice' });
  log.instances.tick(1_000);
  expect(rung(log)).toEqual(['one', 'other']);
});

it('under rules 1, a timer replaces an earlier one with the same id', () => {
  const log = new InstancesLog(bells);
  log.send({ type: 'twice' });
  log.instances.tick(1_000);
  expect(rung(log)).toEqual(['other']);
});

it('timers fire and are cancelled as in a plain XState actor', slow, async () => {
  const operation = fc.oneof(
    fc.record({ type: fc.constant('arm'), delay: fc.integer({ min: 1, max: 40 }) }),
    fc.record({ type: fc.constant('cancel') }),
    fc.record({ type: fc.constant('wait'), ms: fc.integer({ min: 1, max: 30 }) }),
  );
  const property = fc.property(fc.array(operation, { maxLength: 20 }), (operations) => {
    const log = new InstancesLog(bells, { traps: false }).adoptNewestSemantics();
    const clock = new SimulatedClock();
    const actor = createActor(bells, { clock }).start();
    let at = 0;
    log.send({ type: 'begin' });
    for (const [name, { type, ...rest }] of operations.entries()) {
      for (let ms = (rest as { ms?: number }).ms ?? 0; ms > 0; ms--) {
        log.instances.tick(++at);
        clock.increment(1);
      }
      if (type === 'wait') continue;
      const event = { type, ...rest, name: `${name}` };
      log.send(event, at);
      actor.send(event as never);
    }
    log.instances.tick(at + 100);
    for (let ms = 0; ms < 100; ms++) clock.increment(1);
    log.instances.tick(at + 100);
    expect(rung(log)).toEqual(actor.getSnapshot().context.rung);
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});
