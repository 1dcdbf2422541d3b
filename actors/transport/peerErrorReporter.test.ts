import { describe, expect, it } from 'vitest';
import { PeerErrorReporter } from './peerErrorReporter.js';

function createReporter() {
  const reported: string[] = [];
  return {
    reported,
    reporter: new PeerErrorReporter((peer, reason) => reported.push(`${peer}: ${reason}`)),
  };
}

describe('PeerErrorReporter', () => {
  it('reports a reason once per peer, until the peer is forgotten', () => {
    const { reported, reporter } = createReporter();
    for (let attempt = 0; attempt < 3; attempt++)
      for (const reason of ['refused', 'timed out']) reporter.add('b', reason);
    reporter.add('c', 'refused');
    reporter.forget('b');
    reporter.add('b', 'refused');
    expect(reported).toEqual(['b: refused', 'b: timed out', 'c: refused', 'b: refused']);
  });

  it('reports a reason once if both sides give it', () => {
    const { reported, reporter } = createReporter();
    for (const reason of ['two clusters', 'it refuses us: two clusters', 'it refuses us: busy'])
      reporter.add('b', reason);
    expect(reported).toEqual(['b: two clusters', 'b: it refuses us: busy']);
  });

  it('limits the number of reasons per peer', () => {
    const { reported, reporter } = createReporter();
    for (let i = 0; i < 1_000; i++) reporter.add('b', `reason ${i}`);
    expect(reported).toHaveLength(8);
  });

  it('tracks the latest 256 peers', () => {
    const { reported, reporter } = createReporter();
    for (let i = 0; i < 257; i++) reporter.add(`server ${i}`, 'refused');
    for (const i of [256, 2, 0]) reporter.add(`server ${i}`, 'refused');
    expect(reported).toHaveLength(258);
    expect(reported.at(-1)).toBe('server 0: refused');
  });
});
