/** Membership changes over real sockets, in real time. */
import { describe, it } from 'vitest';
import { freePorts } from '../../cli/freePorts.js';
import { eventually } from '../../testing/contracts/transportPair.js';
import { systemRandom } from '../random.js';
import { systemClock } from '../time/clock.js';
import { tcpTransport } from '../transport/tcp/nodeTcpTransport.js';
import {
  findsMovedPeers,
  findsPeersInLog,
  findsReplacedPeers,
  removesLeader,
  replacesServer,
  type TestEnvironment,
} from './memberChanges.fixture.js';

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
