/** Replies and `create: false` in the testing tools, and through a move and a deploy. */

import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { type Cluster, createCluster } from '../../../../actors/cluster.js';
import {
  assertActorLaws,
  searchActors,
} from '../../../../properties/services/actors/assertActorLaws.js';
import { checkChart } from '../../../../testing/charts/checkChart.js';
import { testPaths } from '../../../../testing/charts/testPaths.js';
import { fromFirstVersion } from '../../../../testSupport/runs/programChecks.js';
import { sharded } from '../../../platform/sharding/shards/sharded.js';
import { ShardedClient } from '../../../platform/sharding/shards/shardedClient.js';
import { replicate } from '../../replicate.js';
import { patient } from '../../server/testSupport/localServer.fixture.js';
import { reply } from './reply.js';

const door = createMachine({
  context: ({ input }: { input?: { name: string } | undefined }) => ({
    name: input?.name ?? 'none',
  }),
  initial: 'shut',
  states: {
    shut: { on: { push: { target: 'open', actions: reply(({ context }) => context.name) } } },
    open: { on: { push: { target: 'shut', actions: reply('closed') } } },
  },
});
const push = { type: 'push' };

it('passes checkChart and testPaths, where a reply is an emitted event', async () => {
  expect(
    checkChart(door, {
      events: [push],
      canReach: { Open: (it) => it.matches('open') },
      strict: true,
      input: undefined,
    }).ok,
  ).toBe(true);
  const replies: unknown[] = [];
  await testPaths(door, {
    strict: true,
    input: undefined,
    sut() {
      const actor = createActor(door).start();
      actor.on('*', (event) => void replies.push(event));
      return {
        send: (event) => actor.send(event),
        check: ({ value }) => expect(actor.getSnapshot().value).toBe(value),
      };
    },
  });
  expect(replies).toContainEqual({ type: 'xstate.replicated.reply', value: 'none' });
});

it.each([true, false])('assertActorLaws starts instances, with create: %s', (creates) => {
  const machines = replicate({ door }, { create: { door: creates } });
  const { unreached } = assertActorLaws({
    machines,
    command: fc.constantFrom(
      { machine: 'door', key: 'a', event: push, start: { input: { name: 'front' } } },
      { machine: 'door', key: 'b', event: push, create: !creates },
    ),
    invariants: {
      Started: ({ instances }) => instances.every((it) => it.snapshot.context.name === 'front'),
    },
    groups: 2,
    seed: 1,
    runs: 2,
  });
  expect(unreached.states).toEqual([]);
});

it('a search whose commands never start a workflow is refused', () => {
  const command = fc.constant({ machine: 'door' as const, key: 'a', event: push });
  expect(() => searchActors({ machines: replicate({ door }), command })).toThrow(
    'only start creates the workflow door',
  );
});

it.each([undefined, {}])('an invariant sees replies, with start: %j', (start) => {
  const violationWith = (allowed: readonly string[]) =>
    searchActors<{ door: typeof door }>({
      machines: replicate({ door }, { create: { door: true }, storedAs: { door: 'gate' } }),
      command: fc.constant({ machine: 'door', key: 'a', event: push, start }),
      invariants: { Known: ({ replies }) => replies!.every((it) => allowed.includes(it.reply)) },
      faults: [],
      seed: 1,
      runs: 1,
      shrinkRunsMax: 0,
    }).found;
  expect(violationWith(['none', 'closed'])).toBeUndefined();
  expect(JSON.stringify(violationWith(['none']))).toMatch(
    /reply of door\/a to \S+push\S+ ..closed/u,
  );
});

it('repeats a reply after a move and a migration', async () => {
  const before = replicate({ door });
  const machines = replicate(
    { door },
    { version: 2, before, migrate: (old) => ({ ...old, context: { name: 'new' } }) },
  );
  const groups: Record<string, Cluster<any, any, any, any>> = {};
  const neighbours = {
    execute: (group: string, command: unknown) => groups[group]!.execute(command),
  };
  for (const group of ['west', 'east']) {
    const stateMachine = sharded(fromFirstVersion(machines) as typeof machines, {
      group,
      isFirst: group === 'west',
      neighbours,
    });
    groups[group] = await createCluster({ servers: 1, stateMachine });
    onTestFinished(() => groups[group]!.stop());
  }
  const client = new ShardedClient({ groups, machine: machines });
  const [name, options] = ['€"'.repeat(20_000), { id: 'once', ...patient }];
  await before.actor(client, 'door', 'k').start({ input: { name }, ...patient });
  await before.actor(client, 'door', 'k').execute(push, options);
  await client.move({ first: 0, last: 255, to: 'east' });
  await machines.upgrade(client, patient);
  const repeated = await machines.actor(client, 'door', 'k').execute(push, options);
  expect([repeated.reply === name, repeated.snapshot!.context.name.slice(0, 9)]).toEqual([
    true,
    'new',
  ]);
});
