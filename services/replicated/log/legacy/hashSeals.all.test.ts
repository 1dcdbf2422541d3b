import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { OfferedAttempt } from '../../leader/activities/activityRun.js';
import { type ReplicateOptions, replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';

interface Edit {
  readonly paying?: object;
  readonly refunded?: object;
  readonly tipCents?: number;
}

/** Returns the machines after an edit. */
function shop(edit: Edit = {}, options: ReplicateOptions<any> = {}) {
  const { paying, refunded = {}, tipCents = 100 } = edit;
  const tip = { actions: assign({ cents: ({ context }) => context['cents'] + tipCents }) };
  const order = createMachine(
    {
      context: { cents: 0 },
      initial: 'paying',
      states: {
        paying: { invoke: { src: 'charge', onDone: 'paid' }, ...paying },
        paid: { on: { tip, refund: 'refunded', close: 'closed' } },
        refunded,
        closed: { type: 'final' },
      },
    } as never,
    { actors: { charge: activity(async () => {}) } } as never,
  );
  return atLevel(5, replicate({ order }, options));
}

/** Starts a cluster with the paid orders a, b and c. `charges` lists the ids of all attempts. */
async function openShop(servers: number) {
  const charges: string[] = [];
  const machines = shop();
  const intercept = ({ call, done, clock }: OfferedAttempt): boolean => {
    charges.push(call.id);
    clock.defer(() => done({ output: null }));
    return true;
  };
  const deployment = new Deployment(machines, servers, 1, { intercept });
  const order = (key: string) => machines.actor(deployment.connection, 'order', key);
  await deployment.wait(1_000);
  for (const key of ['a', 'b', 'c']) await deployment.settle(order(key).start());
  await deployment.wait(200);
  expect(charges).toHaveLength(3);
  return { charges, machines, deployment, order };
}

describe.each([1, 3])('%i servers that restart with edited machines', (servers) => {
  it('stop before any activity runs again, and name the instance and the remedy', async () => {
    const { charges, deployment } = await openShop(servers);
    await deployment.deploy(shop({ paying: { after: { 600000: 'refunded' } } }));
    expect(deployment.violations[0]).toMatch(/history of order\/a: .*higher `version`/u);
    expect(charges).toHaveLength(3);
  });

  it('notice a change of the last event, if the power fails as it is acknowledged', async () => {
    const { deployment, order } = await openShop(servers);
    const cutPower = () => {
      deployment.code.fill(shop({ tipCents: 200 }));
      const heals = deployment.code.map((_, server) => deployment.begin({ kind: 'crash', server }));
      for (const heal of heals) heal();
    };
    await deployment.settle(order('b').execute({ type: 'tip' }), cutPower);
    await deployment.wait(2_000);
    expect(deployment.violations[0]).toContain('history of order/b');
  });

  it('go on if no past result changes', async () => {
    const { charges, deployment, order } = await openShop(servers);
    await deployment.deploy(shop({ tipCents: 200 }));
    const { snapshot } = await deployment.settle(order('b').execute({ type: 'tip' }));
    expect(snapshot.context).toEqual({ cents: 200 });
    expect([deployment.violations, charges.length]).toEqual([[], 3]);
  });
});

it('a follower with edited machines stops before it applies a missed entry', async () => {
  const { deployment, order } = await openShop(3);
  const server = deployment.statuses().findIndex((status) => status!.role === 'follower');
  const heal = deployment.begin({ kind: 'crash', server });
  // The events share an entry, in which only the step of c differs.
  const results = await deployment.settle(
    Promise.all(
      ['a', 'b', 'c'].map((key) => order(key).execute({ type: key === 'c' ? 'tip' : 'refund' })),
    ),
  );
  const applied: number[] = [];
  deployment.code[server] = shop({ tipCents: 200 });
  heal();
  while (deployment.violations.length === 0 && applied.length < 3_000) {
    await deployment.wait(1);
    applied.push(deployment.statuses()[server]?.lastApplied ?? 0);
  }
  expect(deployment.violations[0]).toContain('history of order/c');
  expect(Math.max(...applied)).toBeLessThan(results[2]!.index);
});

it('a harmless edit can be rolled out while events arrive and leaders crash', async () => {
  const { deployment, order } = await openShop(3);
  let [tipCount, isOver] = [0, false];
  const tipping = (async () => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the test sets it below
    for (; !isOver; tipCount++) await order('a').execute({ type: 'tip' }, { timeoutMs: 60_000 });
  })();
  const edited = shop({ refunded: { after: { 5: 'closed' } } });
  const heal = deployment.begin({ kind: 'latency', meanMs: 20 });
  for (const server of [0, 1, 2]) await deployment.deploy(edited, [server]);
  isOver = true;
  heal();
  await deployment.settle(tipping);
  expect((await deployment.settle(order('a').read())).context).toEqual({ cents: 100 * tipCount });
  expect(deployment.violations).toEqual([]);
});

it('a changed option is an edit, unless it comes with a version', async () => {
  const outcomeOf = async (isVersioned: boolean) => {
    const { machines, deployment, order } = await openShop(1);
    await deployment.settle(order('c').execute({ type: 'close' }));
    const version = isVersioned ? { version: 2, before: machines } : {};
    await deployment.deploy(shop({}, { finalKeptMs: 5, ...version }));
    return deployment.violations[0] ?? (await deployment.settle(order('c').exists()));
  };
  expect(await outcomeOf(false)).toContain('history of order/c');
  expect(await outcomeOf(true)).toBe(true);
});
