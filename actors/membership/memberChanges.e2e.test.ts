/** Membership changes over real sockets, in real time. */
import { describe, it } from 'vitest';
import { eventually } from '../../testing/contracts/transportPair.js';
import { systemRandom } from '../random.js';
import { systemClock } from '../time/clock.js';
import { freePorts } from '../transport/nodeFreePorts.fixture.js';
import { tcpTransport } from '../transport/tcp/nodeTcpTransport.js';
import {
  findsByLog,
  findsMoved,
  findsStrangers,
  type Ground,
  removesLeader,
  replacesOne,
} from './memberChanges.fixture.js';

async function tcpGround(): Promise<Ground> {
  const ports = await freePorts(5);
  const addresses = ports.map((port, i) => [`s${i + 1}`, `127.0.0.1:${port}`]);
  return {
    addresses: Object.fromEntries(addresses),
    transport: () => tcpTransport(),
    clock: systemClock(),
    random: systemRandom,
    settled: (promise) => promise,
    eventually: (holds) => eventually(holds, String(holds)),
  };
}

describe('membership changes over TCP', () => {
  it('replace a server', async () => replacesOne(await tcpGround()));
  it('reach a server that knows no current member', async () => findsStrangers(await tcpGround()));
  it('let servers find their peers from the log', async () => findsByLog(await tcpGround()));
  it('follow servers to new addresses', async () => findsMoved(await tcpGround()));
  it('transfer leadership from a removed leader', async () => removesLeader(await tcpGround()));
});
