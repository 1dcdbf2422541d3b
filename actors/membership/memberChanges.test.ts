/** Membership changes over the in-memory network, in virtual time. */
import { describe, it } from 'vitest';
import { ManualClock } from '../../properties/support/manualClock.js';
import { serverRandom } from '../../sim/chance.js';
import { memoryNetwork } from '../transport/memoryTransport.js';
import {
  findsByLog,
  findsStrangers,
  type Ground,
  removesLeader,
  replacesOne,
} from './memberChanges.fixture.js';

function memoryGround(seed: number): Ground {
  const clock = new ManualClock();
  const network = memoryNetwork({ defer: (run) => clock.defer(run) });
  const eventually = async (holds: () => boolean) => {
    for (let turn = 0; turn < 10_000; turn++) {
      if (holds()) return;
      clock.advance(10);
      await Promise.resolve();
    }
    throw new Error(`condition never held: ${String(holds)}`);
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
  const ground = () => memoryGround(seed);

  it('replace a server', () => replacesOne(ground()));
  it('reach a server that knows no current member', () => findsStrangers(ground()));
  it('let servers find their peers from the log', () => findsByLog(ground()));
  it('transfer leadership from a removed leader', () => removesLeader(ground()));
});
