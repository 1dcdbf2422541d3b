/** Tests the obstacles to an erasure, in virtual time. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import {
  filesWithSecret,
  secret,
  user,
} from '../../../properties/evidence/searches/cluster/workloads/operations/erasure.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { overrideLimits } from '../../../testSupport/actorProbes/limitOverrides.js';
import { slow } from '../../../testSupport/sampling.js';
import { VirtualTime } from '../../../testSupport/virtualTime.js';
import type { EraseRequest } from '../../platform/operations/admin/actorAdmin.js';
import { jsonShardCodec } from '../../platform/sharding/shards/shardCodec.js';
import type { ActorConnection } from '../client/followChanges.js';
import { replicate } from '../replicate.js';
import { actorAdmin } from './createActorAdmin.js';
import { eraseInstances } from './eraseInstances.js';

const target = { machine: 'user', keys: [secret] };
const complete = { isComplete: true, problems: [] };
const failure = (text: string) => ({
  isComplete: false,
  problems: [expect.stringContaining(text)],
});

async function start(servers: number) {
  onTestFinished(overrideLimits({ resultGraceMs: 0, obstacleWaitMs: 0 }));
  const machines = replicate({ user });
  const leaders: LeaderContext<any>[] = [];
  const stateMachine = (id: string) => {
    const machine = machines(id);
    const lead = machine.lead!.bind(machine);
    machine.lead = (context) => lead((leaders[0] = context));
    return machine;
  };
  const cluster = createTestCluster({ servers, stateMachine });
  onTestFinished(() => cluster.stop());
  const logic = machines.actor(cluster, 'user', secret);
  const erase = (request: EraseRequest = target, connection: ActorConnection = cluster) =>
    cluster.settled(actorAdmin(connection).erase!(request), 60_000);
  await cluster.settled(logic.execute({ type: 'note', text: secret }));
  expect(await erase()).toEqual(failure('exists; forget it first'));
  await cluster.settled(logic.forget());
  return { cluster, erase, leaders, logic };
}

it('names a server that is cut off, and later erases its truncated entries too', slow, async () => {
  const { cluster, erase, leaders } = await start(3);
  const deposed = cluster.leader()!;
  cluster.partition(['s1', 's2', 's3'].filter((id) => id !== deposed));
  for (let n = 0; n < 100; n++) leaders[0]!.propose({ duty: 'flush', secret });
  await cluster.eventually(() => (cluster.leader() ?? deposed) !== deposed);
  cluster.crash(deposed);
  expect(await erase()).toEqual(failure(`${deposed} in group 1: it does not respond`));
  expect(filesWithSecret(cluster)).toHaveLength(1);
  cluster.heal();
  cluster.restart(deposed);
  onTestFinished(overrideLimits({ obstacleWaitMs: 5_000 }));
  expect([await erase(), filesWithSecret(cluster)]).toEqual([complete, []]);
});

it('a cursor continues an erasure that a restarted server has forgotten', slow, async () => {
  const { cluster, erase } = await start(1);
  const restoreLimits = overrideLimits({ purgeWaitMs: 0 });
  const { cursor, ...result } = await erase().finally(restoreLimits);
  expect(result).toEqual(failure('s1 in group 1: it has not finished'));
  expect(await erase({ cursor: cursor! })).toEqual(complete);
  cluster.crash('s1');
  cluster.restart('s1');
  expect([await erase({ cursor: cursor! }), filesWithSecret(cluster)]).toEqual([complete, []]);
  for (const bad of [{ cursor: 'x' }, { ...target, keys: [] }, { ...target, machine: 'x' }, {}])
    await expect(erase(bad as never)).rejects.toThrow(RangeError);
});

it('fails while a message waits, a shard moves, or a group is missing', async () => {
  const { cluster, erase } = await start(1);
  const eraseWith = (respond: (query: any) => unknown) =>
    erase(target, {
      clock: cluster.clock,
      execute: (command, options) => cluster.execute(command, options),
      watch: (query, options) => cluster.watch(query, options),
      query: async (query, options) => respond(query) || cluster.query(query, options),
    });
  const waiting = await eraseWith((it) => it.inspect === 'messages' && { inspected: [{}] });
  expect(waiting).toEqual(failure('waits for delivery'));
  const withStatus = (fields: () => object) => {
    const status = () => ({ owned: [{ first: 0, last: 255 }], open: [], ...fields() }) as never;
    return eraseWith((it) => jsonShardCodec.isStatusQuery(it) && jsonShardCodec.answer(status()));
  };
  let nextMove = 0;
  for (const fields of [
    () => ({ open: [{}] }),
    () => ({ owned: [] }),
    () => ({ nextMove: nextMove++ }),
  ])
    expect(await withStatus(fields)).toEqual(failure('shards are moving'));
  expect(await withStatus(() => ({}))).toEqual(complete);
});

it('erases more receipts than one entry takes', slow, async () => {
  const { cluster, erase, logic } = await start(1);
  onTestFinished(overrideLimits({ erasedPerEntryMax: 2 }));
  for (const id of 'abcde')
    await cluster.settled(logic.execute({ type: 'fail', text: secret }, { id }).catch(() => {}));
  expect([await erase(), filesWithSecret(cluster)]).toEqual([complete, []]);
});

describe('in a group that has requested the purge at index 1', () => {
  function setUp(problemAt: (ms: number) => string | undefined = () => undefined) {
    const clock = new VirtualTime();
    const indexes = { requestedIndex: 1, appliedIndex: 1, neededIndex: 0, purgedIndex: 0 };
    const watch = vi.fn(async (_query: unknown, _options: { signal: AbortSignal }) => {
      const purge = { ...indexes, problem: problemAt(clock.monotonicMs()) };
      return { members: [{ id: 's1', versions: { purge } }] };
    });
    const query = vi.fn(async (it) =>
      it.inspect ? { inspected: [] } : jsonShardCodec.answer({ owned: [], open: [] } as never),
    );
    const group = { clock, watch, query, execute: vi.fn(async () => ({})) };
    const readCatalog = async () => ({ resolve: Object }) as never;
    const erase = (request: EraseRequest) =>
      clock.finish(eraseInstances(group as never, request, readCatalog));
    return { ...group, erase };
  }

  it('an erasure ends 5 s after a server was last at work, and leaves no poll open', async () => {
    const { erase, clock, execute, watch } = setUp((ms) => (ms > 400 ? 'disk full' : undefined));
    expect(await erase({ cursor: 'group%201:1' })).toEqual(failure('disk full'));
    expect([clock.monotonicMs(), execute.mock.calls]).toEqual([5_400, []]);
    expect(watch.mock.lastCall![1].signal.aborted).toBe(true);
  });

  it('an erasure waits 5 s for moving shards', async () => {
    const { erase, clock } = setUp();
    expect([await erase(target), clock.monotonicMs()]).toEqual([failure('are moving'), 5_000]);
  });

  it('an erasure of up to 1,000 keys reports why it cannot read the shards', async () => {
    const { erase, query } = setUp();
    query.mockRejectedValueOnce(new Error('no leader'));
    const eraseMany = (length: number) => erase({ ...target, keys: Array(length).fill('k') });
    await expect(eraseMany(1_001)).rejects.toThrow(RangeError);
    expect(await eraseMany(1_000)).toEqual(failure('no leader'));
  });
});
