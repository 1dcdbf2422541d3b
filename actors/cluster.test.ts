/** Tests an in-process cluster in virtual time. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { fromReducer } from './applying/fromReducer.js';
import { type ClusterOptions, createCluster } from './cluster.js';

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});
const stopped = { code: 'RAFT_STOPPED', outcome: 'notDone' };

beforeEach(() => {
  vi.useFakeTimers({
    toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'performance', 'Date'],
  });
});
afterEach(() => void vi.useRealTimers());

/** Runs timers until the promise settles. */
async function wait<T>(promise: Promise<T>): Promise<T> {
  const results: unknown[] = [];
  void Promise.allSettled([promise]).then((result) => results.push(result));
  for (let step = 0; results.length === 0; step++) {
    if (step === 10_000) throw new Error('the promise does not settle');
    await Promise.resolve();
    vi.advanceTimersByTime(3);
  }
  return promise;
}

function start(servers: number, options?: Partial<ClusterOptions<number, number, void, number>>) {
  return wait(createCluster({ servers, stateMachine: counter, ...options }));
}

it('starts with up to seven servers, and has a leader then', async () => {
  await expect(start(8)).rejects.toThrow('from 1 to 7');
  const cluster = createCluster({ servers: 7, stateMachine: counter });
  expect(await wait(cluster.then((started) => started.leader()?.status().role))).toBe('leader');
});

it('refuses to share a state machine between servers', async () => {
  const machine = counter('s1');
  await expect(start(2, { stateMachine: () => machine })).rejects.toThrow('make a new one');
});

it('stops all servers if one cannot start', async () => {
  const versions = vi.fn().mockImplementationOnce(() => expect.unreachable('broken'));
  const stateMachine = (id: string) => ({
    ...counter(id),
    ...(id === 's2' && { stateReports: { versions } }),
  });
  await expect(start(2, { stateMachine })).rejects.toThrow('broken');
  vi.advanceTimersByTime(1_000);
  expect(vi.getTimerCount()).toBe(0);
});

it('serves only local reads once all of its servers have stopped', async () => {
  const cluster = await start(1);
  await wait(cluster.execute(7));
  await wait(cluster.leader()!.stop());
  await expect(wait(cluster.execute(1))).rejects.toMatchObject(stopped);
  await expect(wait(cluster.query())).rejects.toMatchObject(stopped);
  await expect(wait(cluster.changeMembers({ add: ['s2'] }))).rejects.toMatchObject(stopped);
  expect(await wait(cluster.query(undefined, { consistency: 'local' }))).toBe(7);
});

it('ends pending calls when it stops', async () => {
  const cluster = await start(1);
  await expect(wait(Promise.all([cluster.execute(1), cluster.stop()]))).rejects.toMatchObject(
    stopped,
  );
});

it('moves a watch away from a server that stops', async () => {
  const watch = vi.fn((_query: unknown, _answer: (total: number) => void) => () => {});
  const cluster = await start(2, { stateMachine: (id) => ({ ...counter(id), watch }) });
  const result = Promise.allSettled([cluster.watch()]);
  await wait(cluster.leader()!.stop());
  watch.mock.calls[1]![1](7);
  expect(await wait(result)).toMatchObject([{ value: 7 }]);
});

it('keeps no new server after a change that is refused or aborted', async () => {
  const cluster = await start(1);
  const refused = cluster.changeMembers({ add: ['s2'], remove: ['s9'] });
  await expect(wait(refused)).rejects.toMatchObject({ code: 'RAFT_CHANGE_REFUSED' });
  const signal = AbortSignal.abort(new Error('too late'));
  await expect(wait(cluster.changeMembers({ add: ['s3'] }, { signal }))).rejects.toThrow(
    'too late',
  );
  expect([...cluster.servers.keys()]).toEqual(['s1']);
});

it('shows the RPCs of a new server, and drops it when a member removes it', async () => {
  const [cluster, senders] = [await start(1), new Set<string>()];
  cluster.rpcs$.subscribe(({ direction, from }) => direction === 'outbound' && senders.add(from));
  await wait(cluster.changeMembers({ add: ['s2'] }));
  await wait(cluster.leader()!.changeMembers({ remove: ['s2'] }));
  await wait(new Promise((resolve) => cluster.scheduler.schedule(resolve, 1_000)));
  expect([[...senders].join(), [...cluster.servers.keys()]]).toEqual(['s1,s2', ['s1']]);
});

it('ends a removal only when the server has stopped', async () => {
  const cluster = await start(2);
  const [leader, onStopped] = [cluster.leader()!, vi.fn()];
  const stop = leader.stop.bind(leader);
  leader.stop = async () => {
    await stop();
    await new Promise((resolve) => cluster.scheduler.schedule(resolve, 200));
    onStopped();
  };
  await wait(cluster.changeMembers({ remove: [leader.id] }));
  expect(onStopped).toHaveBeenCalled();
});

it('leaves no server running if it stops while one is added', async () => {
  const cluster = await start(1);
  const calls = [cluster.changeMembers({ add: ['s2', 's3'] }), cluster.stop()];
  const [change] = await wait(Promise.allSettled(calls));
  vi.advanceTimersByTime(1_000);
  expect([change, vi.getTimerCount()]).toMatchObject([{ reason: stopped }, 0]);
});

it.each([[[['s2', 's2']]], [[['s2'], ['s2']]]])('adds one server for %j', async (lists) => {
  const cluster = await start(1);
  const calls = lists.map((add) => cluster.changeMembers({ add }).catch(({ code }) => code));
  const outcomes = [undefined, 'RAFT_CHANGE_REFUSED'].slice(0, lists.length);
  expect(await wait(Promise.all(calls))).toEqual(outcomes);
  expect(cluster.servers.get('s2')!.status().role).toBe('follower');
  await wait(cluster.stop());
  vi.advanceTimersByTime(1_000);
  expect(vi.getTimerCount()).toBe(0);
});

it('stops looking for its first leader once it has started', async () => {
  const cluster = await start(3);
  const first = cluster.leader()!;
  const leader = vi.spyOn(cluster, 'leader');
  await wait(first.stop());
  vi.advanceTimersByTime(1_000);
  expect(leader).not.toHaveBeenCalled();
});

it('keeps a new server for one change when another that adds it is refused', async () => {
  const cluster = await start(1);
  const calls = [['s9'], []].map((remove) => cluster.changeMembers({ add: ['s2'], remove }));
  const outcomes = await wait(Promise.allSettled(calls));
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
  expect([...cluster.servers.keys()]).toEqual(['s1', 's2']);
});

it('stops the other new servers if one cannot be created', async () => {
  const stateMachine = (id: string) => (id === 's3' ? JSON.parse('{') : counter(id));
  const cluster = await start(1, { stateMachine });
  await expect(wait(cluster.changeMembers({ add: ['s2', 's3'] }))).rejects.toThrow(SyntaxError);
  expect([...cluster.servers.keys()]).toEqual(['s1']);
});
