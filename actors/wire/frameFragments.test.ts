import { describe, expect, it } from 'vitest';
import { heartbeat } from '../../testing/contracts/transportPair.js';
import { slow } from '../../testSupport/sampling.js';
import { ByteWriter } from './bytes.js';
import { FragmentAssembler, MemoryBudget } from './frameFragments.js';
import { encodeMessage } from './wire.js';
import { WireError } from './wireError.js';

describe('FragmentAssembler', () => {
  it('reassembles consecutive messages', () => {
    const assembler = new FragmentAssembler(10);
    for (const first of [1, 5]) {
      assembler.add(Uint8Array.of(first, 2));
      assembler.add(Uint8Array.of(3));
      expect(assembler.end(Uint8Array.of(4))).toEqual(Uint8Array.of(first, 2, 3, 4));
    }
  });

  it('does not modify a message that it has returned', () => {
    const assembler = new FragmentAssembler(10);
    const message = assembler.end(Uint8Array.of(1));
    assembler.add(Uint8Array.of(2));
    expect(message).toEqual(Uint8Array.of(1));
  });

  it('accepts a message of the maximum size and rejects a larger one', () => {
    const assembler = new FragmentAssembler(3);
    assembler.add(Uint8Array.of(1, 2));
    expect(assembler.end(Uint8Array.of(3))).toHaveLength(3);
    assembler.add(Uint8Array.of(1, 2));
    expect(() => assembler.add(Uint8Array.of(3, 4))).toThrow(/more than the 3 bytes allowed/);
    expect(() => assembler.end(Uint8Array.of(3, 4))).toThrow(WireError);
  });

  it('rejects empty fragments', () => {
    const assembler = new FragmentAssembler(3);
    expect(() => assembler.add(new Uint8Array(0))).toThrow(WireError);
    expect(() => assembler.end(new Uint8Array(0))).toThrow(WireError);
  });

  it('reserves memory from the shared budget, and releases it', () => {
    const budget = new MemoryBudget(100);
    const [firstAssembler, secondAssembler] = [
      new FragmentAssembler(90, budget),
      new FragmentAssembler(90, budget),
    ];
    firstAssembler.add(new Uint8Array(60));
    expect(() => secondAssembler.add(new Uint8Array(41))).toThrow(/more than the 100 bytes/);
    firstAssembler.end(new Uint8Array(1));
    secondAssembler.add(new Uint8Array(80));
    expect(() => firstAssembler.add(new Uint8Array(21))).toThrow(WireError);
    secondAssembler.drop();
    firstAssembler.add(new Uint8Array(80));
    firstAssembler.drop();
    expect(budget.tryReserve(100)).toBe(true);
  });

  it('predicts the message length, however its first bytes are fragmented', () => {
    const bytes = new Uint8Array(2_000_000).fill(7);
    const positions = { index: 2, term: 1, stampMs: 0, sessionId: 0, sequence: 0 };
    const entry = { ...positions, firstUnacknowledged: 0, kind: 'command', bytes } as const;
    const writer = new ByteWriter();
    encodeMessage(writer, { ...heartbeat('a', 1), prevLogIndex: 1, entries: [entry] }, true);
    const sent = writer.finish();
    for (const cuts of [[1, 50], [4], [100], []]) {
      const assembler = new FragmentAssembler(16_000_000);
      let offset = 0;
      for (const end of [...cuts, 200_000, 300_000, 1_000_000]) {
        assembler.add(sent.slice(offset, end));
        offset = end;
      }
      const message = assembler.end(sent.slice(offset));
      expect(Buffer.compare(message, sent)).toBe(0);
      // The buffer was allocated at its final size before the last fragment arrived.
      expect(message.buffer.byteLength).toBe(sent.length);
    }
  });

  it('copies each byte a bounded number of times, however small the fragments are', slow, () => {
    // Recopying everything for each fragment would move 10^11 bytes here.
    const assembler = new FragmentAssembler(1_000_000);
    const fragment = Uint8Array.of(7, 8);
    for (let i = 0; i < 400_000; i++) assembler.add(fragment);
    const message = assembler.end(fragment);
    expect(message).toHaveLength(800_002);
    expect([message[0], message.at(-1)]).toEqual([7, 8]);
  });
});

it('a message that is dropped twice returns its memory once', () => {
  const budget = new MemoryBudget(3);
  const assembler = new FragmentAssembler(3, budget);
  assembler.add(Uint8Array.of(1));
  assembler.drop();
  assembler.drop();
  expect([budget.tryReserve(4), budget.tryReserve(3)]).toEqual([false, true]);
});
