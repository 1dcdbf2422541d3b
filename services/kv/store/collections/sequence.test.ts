/** Compares a sequence with an array, under random changes, new generations and copies. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { type ByteSpan, spanOf } from '../byteSpan.js';
import { Sequence } from './sequence.js';

const span = (text: string): ByteSpan => spanOf(latin1Bytes(text));
const textOf = ({ bytes, start, end }: ByteSpan): string => latin1(bytes, start, end);

function entriesOf(sequence: Sequence, step: 1 | -1 = 1): string[] {
  const entries: string[] = [];
  const cursor = sequence.from(step === 1 ? 0 : sequence.size - 1, step);
  while (cursor.next()) entries.push(textOf(cursor));
  return entries;
}

function packedOf(sequence: Sequence): Uint8Array {
  const { runs } = sequence.packedRuns(0, Infinity);
  return Buffer.concat(runs.map(({ bytes, start, end }) => bytes.subarray(start, end)));
}

/** A position as a fraction of the size. The ends are frequent, as in a queue. */
const position = fc.oneof(
  fc.constantFrom(0, 1),
  fc.nat(100).map((percent) => percent / 100),
);
const change = fc.oneof(
  fc.record({
    kind: fc.constant('insert'),
    at: position,
    count: fc.constantFrom(1, 7, 150),
    length: fc.constantFrom(0, 60, 300, 1100, 2500),
  }),
  fc.record({ kind: fc.constant('replace'), at: position, length: fc.constantFrom(60, 300) }),
  fc.record({ kind: fc.constant('remove'), at: position, count: fc.constantFrom(1, 5, 40, 200) }),
  fc.record({ kind: fc.constantFrom('generation', 'copy', 'repack', 'borrow') }),
);

it('behaves like an array, and leaves older versions and copies unchanged', slow, async () => {
  await fc.assert(
    fc.property(fc.array(change, { minLength: 15, maxLength: 40 }), (changes) => {
      let sequence = new Sequence(0);
      let model: string[] = [];
      let serial = 0;
      const kept: [Sequence, string[]][] = [];
      for (const step of changes) {
        const rank = 'at' in step ? Math.floor(step.at * model.length) : 0;
        if (step.kind === 'insert') {
          for (let count = 0; count < step.count; count++) {
            const entry = step.length === 0 ? '' : String(serial++).padEnd(step.length, '.');
            sequence.insert(rank, span(entry));
            model.splice(rank, 0, entry);
          }
        } else if (step.kind === 'replace') {
          if (rank === model.length) continue;
          model[rank] = String(serial++).padEnd(step.length, '.');
          sequence.replace(rank, span(model[rank]));
        } else if (step.kind === 'remove') {
          const from = Math.max(0, Math.min(rank, model.length - step.count));
          sequence.remove(from, from + model.splice(from, step.count).length);
        } else if (step.kind === 'repack') {
          const packed = spanOf(packedOf(sequence));
          sequence = new Sequence(0);
          sequence.appendPacked(packed);
        } else if (step.kind === 'borrow') {
          model = model.slice(0, 1);
          sequence.remove(model.length, sequence.size);
          sequence = Sequence.ofPacked(0, spanOf(packedOf(sequence)));
        } else {
          kept.push([step.kind === 'copy' ? sequence.copy() : sequence, model.slice()]);
          if (step.kind === 'generation') sequence = sequence.writable(sequence.generation + 1);
        }
        expect(sequence.size).toBe(model.length);
      }
      for (const [version, entries] of [...kept.slice(-3), [sequence, model] as const]) {
        expect(entriesOf(version).join() === entries.join()).toBe(true);
        expect(version.contentBytes).toBe(packedOf(version).length);
      }
      expect(entriesOf(sequence, -1).toReversed().join() === model.join()).toBe(true);
      expect(sequence.heldBytes).toBeGreaterThanOrEqual(sequence.contentBytes);
    }),
    { numRuns: 25 },
  );
});

const numbered = (number: number): ByteSpan => span(String(number).padStart(100, '0'));

it('finds the rank of a key among sorted entries, at every depth', slow, () => {
  const sequence = new Sequence(0);
  const count = 3_001;
  for (let index = 0; index < count; index++) {
    const entry = numbered(2 * ((index * 1_237) % count));
    sequence.insert(sequence.countBefore(entry), entry);
  }
  const wrong = Array.from({ length: 2 * count + 1 }, (_, key) => key).filter(
    (key) => sequence.countBefore(numbered(key)) !== Math.ceil(key / 2),
  );
  expect(wrong).toEqual([]);
});

function filled(count: number): Sequence {
  const sequence = new Sequence(0);
  for (let rank = 0; rank < count; rank++) sequence.insert(rank, numbered(rank));
  return sequence;
}

it('finds the entries that have replaced others of the same length', () => {
  const sequence = new Sequence(0);
  const entry = (number: number) => span(String(number).padStart(6, '0').padEnd(100, '.'));
  for (let rank = 0; rank < 500; rank++) sequence.insert(rank, entry(10 * rank + 5));
  for (let rank = 0; rank < 500; rank++) sequence.replace(rank, entry(10 * rank));
  for (let rank = 0; rank < 500; rank++)
    expect(sequence.countBefore(entry(10 * rank + 1))).toBe(rank + 1);
});

it('copies only one path for the first write of a generation', slow, () => {
  const sequence = filled(20_000).writable(1);
  sequence.replace(10_000, numbered(0));
  const copiedBytes = sequence.takeReleasedBytes();
  expect(copiedBytes).toBeGreaterThan(2_000);
  expect(copiedBytes).toBeLessThan(8_000);
  sequence.replace(10_000, numbered(1));
  expect(sequence.takeReleasedBytes()).toBe(0);
});

it('gives memory back when most entries are removed, wherever they are', () => {
  const sequence = filled(5_000);
  expect(sequence.heldBytes).toBeLessThan(1.25 * sequence.contentBytes);
  for (let rank = 0; rank < sequence.size; rank++)
    sequence.remove(rank, Math.min(rank + 19, sequence.size));
  expect(sequence.size).toBe(250);
  expect(sequence.heldBytes).toBeLessThan(3 * sequence.contentBytes);
});

it('rejects packed entries whose last one is cut off', () => {
  const append = () => new Sequence(0).appendPacked(spanOf(Uint8Array.of(1, 7, 5, 7)));
  expect(append).toThrow('an element is truncated');
});
