import { expect, it, onTestFinished, vi } from 'vitest';
import { type AnyActorLogic, setup } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { slow } from '../../../testSupport/sampling.js';
import { definitionOf, type Replicated, replicate } from '../replicate.js';
import { activity, activityDefinitionOf } from './activity.js';
import { activitiesByKey } from './adapting/skeleton.js';

const real = vi.fn(async () => 'real');
const fake = async (): Promise<string> => 'fake';
const options = { retry: { attempts: 3, delayMs: 1 }, rate: { limit: 1, periodMs: 1_000 } };
const charge = activity(real, options);

const invoking = (actors: Record<string, AnyActorLogic>, src: string | AnyActorLogic) =>
  setup({ actors }).createMachine({
    initial: 'busy',
    states: {
      busy: { invoke: { id: 'work', src: src as never, onDone: 'ended' } },
      ended: { type: 'final' },
    },
  });
const order = invoking({ charge }, 'charge');
const activitiesOf = (machines: Replicated<any>) => [
  ...new Set(activitiesByKey(definitionOf(machines).codeVersions).values()),
];

it('replaces an activity once for all machines, children and versions', () => {
  const parent = invoking({ order }, 'order');
  const machines = replicate({ order, parent }, { version: 2, before: replicate({ order }) });
  const copy = machines.withActivities({ charge: fake });
  expect(activitiesOf(copy).map(activityDefinitionOf)).toEqual([{ ...options, work: fake }]);
  expect([copy.version, activitiesOf(machines)]).toEqual([2, [charge]]);
});

it.each([
  [{ chrage: fake }, 'no machine has an activity() named chrage'],
  [{ charge: activity(fake) }, 'charge must be a function'],
])('refuses %o', (functions, message) => {
  expect(() => replicate({ order }).withActivities(functions as never)).toThrow(message);
});

it.each([charge, order])('refuses to leave an inline use of the real activity (%#)', (inline) => {
  const machines = replicate({ order, other: invoking({}, inline) });
  expect(() => machines.withActivities({ charge: fake })).toThrow('invoked without that name');
});

it('retries the replacement at the rate of the original', slow, async () => {
  const startsMs: number[] = [];
  const stateMachine = replicate({ order }).withActivities({
    async charge({ attempt }) {
      startsMs.push(cluster.clock.wallMs());
      if (attempt < 3) throw new Error('busy');
    },
  });
  const cluster = createTestCluster({ stateMachine });
  onTestFinished(() => cluster.stop());
  const logic = cluster.actor('order', '1');
  await cluster.settled(logic.start());
  expect((await cluster.settled(logic.result())).value).toBe('ended');
  expect(startsMs).toHaveLength(3);
  expect(startsMs[2]! - startsMs[0]!).toBeGreaterThan(1_900);
  expect(real).not.toHaveBeenCalled();
});
