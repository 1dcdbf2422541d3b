/** Members that change, over real sockets and on the clock of this machine. */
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

describe('members that change, over TCP', () => {
  it('let a newcomer take the place of one', async () => replacesOne(await tcpGround()));
  it('are found by one that knows none of them any more', async () =>
    findsStrangers(await tcpGround()));
  it('are found by the log alone', async () => findsByLog(await tcpGround()));
  it('are found where they are when all have moved', async () => findsMoved(await tcpGround()));
  it('have a leader that hands over before it goes', async () => removesLeader(await tcpGround()));
});
