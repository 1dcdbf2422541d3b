/** Runs web clients under random network faults, server crashes and partitions, in virtual time. */
import { describe, expect, it } from 'vitest';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { machines, openRules, write } from '../testSupport/journal.fixture.js';
import { type Fate, observe, seededRandom, VirtualWeb } from '../testSupport/virtualWeb.fixture.js';

const faults: readonly Fate[] = ['refused', 'reset', 'silent', 'late', 'badGateway'];
const keys = ['x', 'y'];

async function run(seed: number) {
  const cluster = createTestCluster({ stateMachine: machines, seed });
  const random = seededRandom(seed + 1_000);
  const pick = <T>(items: readonly T[]) => items[random.integer(items.length, 'test')]!;
  const options = { ...openRules, clock: cluster.clock };
  const web = new VirtualWeb([cluster, cluster, cluster], options, seed);
  const users = ['ann', 'bob', 'cem'].flatMap((name) => {
    const client = web.client();
    return keys.map((key) => {
      const logic = client.actor('journal', key);
      return { name, key, logic, sent: [] as string[], ...observe(logic) };
    });
  });
  await cluster.eventually(() => users.every(({ actor }) => actor.getSnapshot().exists === false));

  let faultCount = 0;
  web.fateOf = () => {
    if (random.integer(3, 'test') > 0) return 'delivered';
    faultCount++;
    return pick(faults);
  };
  const calls: Promise<unknown>[] = [];
  const leaders = new Set<string | undefined>();
  let repair = () => {};
  for (let step = 0; step < 60; step++) {
    const user = pick(users);
    const event = write(`${user.name} ${step}`);
    user.sent.push(event.line);
    if (step % 4 > 0) user.actor.send(event);
    else calls.push(user.logic.execute(event, { timeoutMs: 500_000 }));
    const leader = cluster.leader();
    if (step % 10 === 5 && leader !== undefined) {
      leaders.add(leader);
      repair();
      const isCrash = random.integer(3, 'test') > 0;
      if (isCrash) cluster.crash(leader);
      else cluster.partition(['s1', 's2', 's3'].filter((id) => id !== leader));
      repair = () => (isCrash ? cluster.restart(leader) : cluster.heal());
    }
    await cluster.advance(pick([0, 5, 50, 800]));
  }
  repair();
  web.fateOf = () => 'delivered';
  await cluster.settled(Promise.all(calls), 120_000);
  const sentTo = (key: string) => users.flatMap((user) => (user.key === key ? user.sent : []));
  const hasAll = ({ actor, key }: (typeof users)[number]) =>
    (actor.getSnapshot().context.lines?.length ?? 0) >= sentTo(key).length;
  await cluster.eventually(() => users.every(hasAll), 120_000);
  await cluster.advance(6_000); // late requests arrive

  for (const { name, key, sent, actor, emitted, errors } of users) {
    const { lines } = (await cluster.settled(machines.actor(cluster, 'journal', key).read()))
      .context;
    expect(lines.filter((line) => line.startsWith(name))).toEqual(sent);
    expect(actor.getSnapshot().context.lines).toEqual(lines);
    expect(emitted).toEqual(lines.map((line) => ({ type: 'written', line })));
    expect(errors).toEqual([]);
  }
  expect(web.errors).toEqual([]);
  const { digest } = cluster;
  await cluster.stop();
  return { faultCount, leaderCount: leaders.size, digest };
}

describe('under faults, each event is applied and seen once, in order', () => {
  // The search `cluster/web` checks the same with fresh seeds.
  it.each([0, 1, 2, 3, 4])('seed %i', async (seed) => {
    const { faultCount, leaderCount } = await run(seed);
    expect(faultCount).toBeGreaterThan(5);
    expect(leaderCount).toBeGreaterThan(1);
  });
});
