/** Membership changes over the in-memory network, in virtual time. */
import { describe, it } from 'vitest';
import { serverRandom } from '../../sim/random.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import {
  findsPeersInLog,
  findsReplacedPeers,
  removesLeader,
  replacesServer,
  type TestEnvironment,
} from '../testSupport/memberChanges.fixture.js';
import { memoryNetwork } from '../transport/memoryTransport.js';

function memoryEnvironment(seed: number): TestEnvironment {
  const clock = new ManualClock();
  const network = memoryNetwork({ defer: (run) => clock.defer(run) });
  const eventually = async (condition: () => boolean) => {
    for (let turn = 0; turn < 10_000; turn++) {
      if (condition()) return;
      clock.advance(10);
      await Promise.resolve();
    }
    throw new Error(`condition never held: ${String(condition)}`);
  };
  return {
    addresses: { s1: 's1', s2: 's2', s3: 's3', s4: 's4', s5: 's5' },
    transport: (id) => network.transport(id),
    clock,
    random: (id) => serverRandom(seed, Number(id.slice(1))),
    eventually,
    async settled(promise) {
      let isSettled = false;
      const settle = () => {
        isSettled = true;
      };
      promise.then(settle, settle);
      await eventually(() => isSettled);
      return promise;
    },
  };
}

describe.each([1, 2, 3, 4])('membership changes with seed %i', (seed) => {
  const env = () => memoryEnvironment(seed);

  it('replace a server', () => replacesServer(env()));
  it('reach a server that knows no current member', () => findsReplacedPeers(env()));
  it('let servers find their peers from the log', () => findsPeersInLog(env()));
  it('transfer leadership from a removed leader', () => removesLeader(env()));
});
