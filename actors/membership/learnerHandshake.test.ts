/** Tests the handshakes with servers that are about to be added. */

import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { floorLevel } from '../capabilities.js';
import type { Newcomer, Transport } from '../transport/transport.js';
import { handshakeWithLearners } from './learnerHandshake.js';

type Handshake = NonNullable<Transport['meet']>;

/** Starts handshakes with d and e over a scripted transport, and collects the results. */
function startHandshakes(meet: Handshake | undefined, servers = {}) {
  const clock = new ManualClock();
  const results: [refusal: string | undefined, ids: string[]][] = [];
  const transport = { meet } as unknown as Transport;
  handshakeWithLearners(
    { transport, clock, servers },
    { d: 'there', e: 'here' },
    (rejection, learners) =>
      results.push([rejection, learners.map(({ id, storeId }) => `${id}: ${storeId}`)]),
  );
  return { clock, endings: results };
}

const peerInfo = (id: string): Newcomer => ({
  storeId: `of ${id}`,
  featureLevel: floorLevel,
});

it('completes once all servers respond, in any order, and leaves no timer', () => {
  const waiting = new Map<string, () => void>();
  const { clock, endings: results } = startHandshakes((id, _address, done) =>
    waiting.set(id, () => done(undefined, peerInfo(id))),
  );
  waiting.get('e')!();
  expect(results).toEqual([]);
  waiting.get('d')!();
  expect(results).toEqual([[undefined, ['e: of e', 'd: of d']]]);
  expect(clock.timers).toBe(0);
});

it('fails once, with the reason of the first server that cannot be added', () => {
  const { clock, endings: results } = startHandshakes((id, _address, done) =>
    id === 'd' ? done(new Error('it belongs to another cluster')) : done(undefined, peerInfo(id)),
  );
  clock.advance(10_000);
  expect(results).toEqual([['d at there cannot be added: it belongs to another cluster', []]]);
});

it('times out after three seconds', () => {
  const { clock, endings: results } = startHandshakes(
    (id, _address, done) => id === 'd' && done(undefined, peerInfo(id)),
  );
  clock.advance(2_999);
  expect(results).toEqual([]);
  clock.advance(1);
  expect(results).toEqual([
    ['e at here cannot be added: it has not answered for 3000 ms', ['d: of d']],
  ]);
});

it('accepts only known servers if the transport has no handshakes', () => {
  expect(startHandshakes(undefined, { d: 'there', e: 'here' }).endings).toEqual([
    [undefined, ['d: ', 'e: ']],
  ]);
  expect(startHandshakes(undefined, { e: 'here' }).endings).toEqual([
    [expect.stringContaining('d at there cannot be added: this transport reaches only'), []],
  ]);
});
