import { expect, it } from 'vitest';
import { ClientHandshake } from '../handshake.js';
import type { Hello } from '../handshakeFormat.js';
import { Challenge } from './nodeChallenge.js';

const hello: Hello = {
  ...new ClientHandshake('main', '').hello(),
  kind: 'raft',
  serverId: 'a',
  receiverId: 'b',
  nonce: 'of a',
};
const challengeOf = (...secrets: string[]) => new Challenge(secrets, hello, 'of b');
const dialer = challengeOf('secret');
const proofs = dialer.dialerProofs();

it('convinces both sides if they have one secret in common', () => {
  const answer = challengeOf('newer', 'secret\n').listenerProofs(proofs, hello);
  expect(dialer.isListenerProved(answer, hello)).toBe(true);
});

it('gives no proof to a dialer that has none', () => {
  for (const given of [[], [''], ['short'], challengeOf('guess').dialerProofs()])
    expect(dialer.listenerProofs(given, hello)).toEqual([]);
});

it('accepts a proof for no other connection', () => {
  const changes = [{ nonce: 'x' }, { serverId: 'c' }, { receiverId: 'c' }, { featureLevel: 9 }];
  const others = changes.map(
    (change) => new Challenge(['secret'], { ...hello, ...change }, 'of b'),
  );
  for (const other of [...others, new Challenge(['secret'], hello, 'x')])
    expect(other.listenerProofs(proofs, hello)).toEqual([]);
});

it('accepts neither a reflected proof nor that of another listener', () => {
  expect(dialer.isListenerProved(proofs, hello)).toBe(false);
  expect(dialer.listenerProofs(dialer.listenerProofs(proofs, hello), hello)).toEqual([]);
  for (const change of [{ receiverId: 'c' }, { clusterId: 'main/2' }]) {
    const answer = dialer.listenerProofs(proofs, { ...hello, ...change });
    expect(dialer.isListenerProved(answer, hello)).toBe(false);
  }
});
