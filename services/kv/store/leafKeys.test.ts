import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { LeafKeys } from './leafKeys.js';

type Pair = readonly [hash: number, offset: number];

const pairsOf = (keys: LeafKeys): Pair[] =>
  Array.from({ length: keys.size }, (_, index) => [keys.hashAt(index), keys.offsetAt(index)]);

function filledKeys(count: number): LeafKeys {
  const keys = new LeafKeys();
  for (let n = 0; n < count; n++) keys.insert(n, n, 10 * n);
  return keys;
}

const u32 = fc.nat(2 ** 32 - 1);
const change = fc.record({
  kind: fc.constantFrom('insert', 'insert', 'insert', 'remove', 'setOffset', 'keepEven', 'split'),
  at: fc.nat(),
  hash: u32,
  offset: u32,
});

describe('LeafKeys', () => {
  it('matches an array of pairs after any sequence of changes', slow, async () => {
    const isEven = (offset: number) => offset % 2 === 0;
    const run = fc.property(fc.array(change, { maxLength: 200, size: 'max' }), (changes) => {
      const keys = new LeafKeys();
      let model: Pair[] = [];
      for (const { kind, at, hash, offset } of changes) {
        const index = at % (model.length + (kind === 'insert' || kind === 'split' ? 1 : 0));
        if (kind === 'insert') {
          keys.insert(index, hash, offset);
          model.splice(index, 0, [hash, offset]);
        } else if (kind === 'keepEven') {
          keys.retain(isEven);
          model = model.filter(([, kept]) => isEven(kept));
        } else if (kind === 'split') {
          expect(pairsOf(keys.splitAt(index))).toEqual(model.splice(index));
        } else if (model.length > 0 && kind === 'remove') {
          keys.remove(index);
          model.splice(index, 1);
        } else if (model.length > 0) {
          keys.setOffset(index, offset);
          model[index] = [model[index]![0], offset];
        }
        expect(pairsOf(keys)).toEqual(model);
      }
    });
    await fc.assert(run, { seed: 1, numRuns: 50 });
  });

  it('stores the largest 32-bit hash and offset', () => {
    const keys = new LeafKeys();
    keys.insert(0, 2 ** 32 - 1, 2 ** 32 - 1);
    expect(pairsOf(keys)).toEqual([[2 ** 32 - 1, 2 ** 32 - 1]]);
  });

  it('calls the predicate of retain once per key, in order', () => {
    const visited: number[] = [];
    filledKeys(4).retain((offset) => {
      visited.push(offset);
      return offset > 10;
    });
    expect(visited).toEqual([0, 10, 20, 30]);
  });

  it('is independent of its copy', () => {
    const keys = filledKeys(40);
    const copy = keys.copy();
    const before = pairsOf(keys);
    keys.insert(0, 7, 7);
    expect(pairsOf(copy)).toEqual(before);
    copy.setOffset(3, 1);
    copy.remove(0);
    expect(pairsOf(keys)).toEqual([[7, 7], ...before]);
  });
});
