import { describe, expect, it } from 'vitest';
import { heartbeat } from '../../testing/contracts/transportPair.js';
import { ByteWriter } from './bytes.js';
import { Allowance, FrameFragments } from './frameFragments.js';
import { encodeMessage } from './wire.js';
import { WireError } from './wireError.js';

describe('FragmentAssembler', () => {
  it('reassembles consecutive messages', () => {
    const fragments = new FrameFragments(10);
    for (const first of [1, 5]) {
      fragments.add(Uint8Array.of(first, 2));
      fragments.add(Uint8Array.of(3));
      expect(fragments.end(Uint8Array.of(4))).toEqual(Uint8Array.of(first, 2, 3, 4));
    }
  });

  it('does not modify a message that it has returned', () => {
    const fragments = new FrameFragments(10);
    const message = fragments.end(Uint8Array.of(1));
    fragments.add(Uint8Array.of(2));
    expect(message).toEqual(Uint8Array.of(1));
  });

  it('accepts a message of the maximum size and rejects a larger one', () => {
    const fragments = new FrameFragments(3);
    fragments.add(Uint8Array.of(1, 2));
    expect(fragments.end(Uint8Array.of(3))).toHaveLength(3);
    fragments.add(Uint8Array.of(1, 2));
    expect(() => fragments.add(Uint8Array.of(3, 4))).toThrow(/more than the 3 bytes allowed/);
    expect(() => fragments.end(Uint8Array.of(3, 4))).toThrow(WireError);
  });

  it('rejects empty fragments', () => {
    const fragments = new FrameFragments(3);
    expect(() => fragments.add(new Uint8Array(0))).toThrow(WireError);
    expect(() => fragments.end(new Uint8Array(0))).toThrow(WireError);
  });

  it('reserves memory from the shared budget, and releases it', () => {
    const allowance = new Allowance(100);
    const [one, other] = [new FrameFragments(90, allowance), new FrameFragments(90, allowance)];
    one.add(new Uint8Array(60));
    expect(() => other.add(new Uint8Array(41))).toThrow(/more than the 100 bytes/);
    one.end(new Uint8Array(1));
    other.add(new Uint8Array(80));
    expect(() => one.add(new Uint8Array(21))).toThrow(WireError);
    other.drop();
    one.add(new Uint8Array(80));
    one.drop();
    expect(allowance.take(100)).toBe(true);
  });

  it('predicts the message length, however its first bytes are fragmented', () => {
    const bytes = new Uint8Array(2_000_000).fill(7);
    const positions = { index: 2, term: 1, stampMs: 0, sessionId: 0, sequence: 0 };
    const entry = { ...positions, firstUnacknowledged: 0, kind: 'command', bytes } as const;
    const writer = new ByteWriter();
    encodeMessage(writer, { ...heartbeat('a', 1), prevLogIndex: 1, entries: [entry] }, true);
    const sent = writer.finish();
    for (const cuts of [[1, 50], [4], [100], []]) {
      const fragments = new FrameFragments(16_000_000);
      let at = 0;
      for (const end of [...cuts, 200_000, 300_000, 1_000_000]) {
        fragments.add(sent.slice(at, end));
        at = end;
      }
      const message = fragments.end(sent.slice(at));
      expect(Buffer.compare(message, sent)).toBe(0);
      // The buffer was allocated at its final size before the last fragment arrived.
      expect(message.buffer.byteLength).toBe(sent.length);
    }
  });

  it('copies each byte a bounded number of times, however small the fragments are', () => {
    // Recopying everything for each fragment would move 10^11 bytes here.
    const fragments = new FrameFragments(1_000_000);
    const fragment = Uint8Array.of(7, 8);
    for (let i = 0; i < 400_000; i++) fragments.add(fragment);
    const message = fragments.end(fragment);
    expect(message).toHaveLength(800_002);
    expect([message[0], message.at(-1)]).toEqual([7, 8]);
  });
});
