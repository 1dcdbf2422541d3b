import { describe, expect, it } from 'vitest';
import { PeerErrorReporter } from './peerErrorReporter.js';

function createReporter() {
  const said: string[] = [];
  return {
    said,
    refusals: new PeerErrorReporter((peer, reason) => said.push(`${peer}: ${reason}`)),
  };
}

describe('PeerErrorReporter', () => {
  it('reports a reason once per peer, until the peer is forgotten', () => {
    const { said, refusals } = createReporter();
    for (let attempt = 0; attempt < 3; attempt++)
      for (const reason of ['refused', 'timed out']) refusals.add('b', reason);
    refusals.add('c', 'refused');
    refusals.forget('b');
    refusals.add('b', 'refused');
    expect(said).toEqual(['b: refused', 'b: timed out', 'c: refused', 'b: refused']);
  });

  it('reports a reason once if both sides give it', () => {
    const { said, refusals } = createReporter();
    for (const reason of ['two clusters', 'it refuses us: two clusters', 'it refuses us: busy'])
      refusals.add('b', reason);
    expect(said).toEqual(['b: two clusters', 'b: it refuses us: busy']);
  });

  it('limits the number of reasons per peer', () => {
    const { said, refusals } = createReporter();
    for (let i = 0; i < 1_000; i++) refusals.add('b', `reason ${i}`);
    expect(said).toHaveLength(8);
  });

  it('tracks the latest 256 peers', () => {
    const { said, refusals } = createReporter();
    for (let i = 0; i < 257; i++) refusals.add(`server ${i}`, 'refused');
    for (const i of [256, 2, 0]) refusals.add(`server ${i}`, 'refused');
    expect(said).toHaveLength(258);
    expect(said.at(-1)).toBe('server 0: refused');
  });
});
