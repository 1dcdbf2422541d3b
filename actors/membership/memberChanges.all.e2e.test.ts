/** Membership changes over real sockets, in real time. */

import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../cli/freePorts.js';
import { eventually } from '../../testing/contracts/transportPair.js';
import { systemRandom } from '../basics/random.js';
import {
  ChangingCluster,
  findsMovedPeers,
  findsPeersInLog,
  findsReplacedPeers,
  removesLeader,
  replacesServer,
  type TestEnvironment,
} from '../testSupport/memberChanges.fixture.js';
import { systemClock } from '../time/clock.js';
import { tcpTransport } from '../transport/tcp/nodeTcpTransport.js';

async function tcpEnvironment(): Promise<TestEnvironment> {
  const ports = await freePorts(5);
  const addresses = ports.map((port, i) => [`s${i + 1}`, `127.0.0.1:${port}`]);
  return {
    addresses: Object.fromEntries(addresses),
    transport: () => tcpTransport(),
    clock: systemClock(),
    random: systemRandom,
    settled: (promise) => promise,
    eventually: (condition) => eventually(condition, String(condition)),
  };
}

describe('membership changes over TCP', () => {
  it('replace a server', async () => replacesServer(await tcpEnvironment()));
  it('reach a server that knows no current member', async () =>
    findsReplacedPeers(await tcpEnvironment()));
  it('let servers find their peers from the log', async () =>
    findsPeersInLog(await tcpEnvironment()));
  it('follow servers to new addresses', async () => findsMovedPeers(await tcpEnvironment()));
  it('transfer leadership from a removed leader', async () =>
    removesLeader(await tcpEnvironment()));
});

describe('a move over TCP', () => {
  async function startCluster(...ids: readonly string[]) {
    const env = await tcpEnvironment();
    const cluster = new ChangingCluster(env);
    onTestFinished(() => cluster.stop());
    await cluster.bootstrap(...ids);
    await cluster.change({ move: { s1: env.addresses.s1! } }, ids.join(' '));
    const { id } = await cluster.leader();
    const followers = ids.filter((other) => other !== id);
    return { ...env, cluster, leader: cluster.servers.get(id)!, followers };
  }

  it('is refused if the majority depends on a server that is not at its new address', async () => {
    const { addresses, cluster, leader, followers } = await startCluster('s1', 's2', 's3');
    const [stopped = '', running = ''] = followers;
    await cluster.stop(stopped);
    const otherServer = addresses[leader.id]!.replace('127.0.0.1', 'localhost');
    for (const move of [
      { [running]: addresses.s4! },
      { [running]: otherServer },
      { [leader.id]: addresses.s4! },
    ])
      await expect(leader.changeMembers({ move })).rejects.toThrow(/^too few of s1, s2, s3/u);
    expect(await cluster.increment(running)).toBe(1);
  });

  it('counts a leader that answers at its new address', async () => {
    const { addresses, cluster, leader } = await startCluster('s1', 's2');
    addresses[leader.id] = addresses[leader.id]!.replace('127.0.0.1', 'localhost');
    await leader.changeMembers({ move: { [leader.id]: addresses[leader.id]! } });
    expect(await cluster.increment('s1')).toBe(1);
  });
});
