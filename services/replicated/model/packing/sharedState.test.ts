import { expect, it, onTestFinished, vi } from 'vitest';
import { depthMax, pack, setSharedArrays, sharedValues, unpack } from './pack.js';
import { encodeTree, materialize, refuseSharing } from './sharedState.js';

/** Returns the tree of a list of 130 items, and the value that a step would get. */
function sharedList() {
  const { tree } = encodeTree(Array.from({ length: 130 }, (_, id) => ({ id, tags: [[id]] })));
  const arrays: Parameters<typeof materialize>[1] = [];
  const list = materialize(tree, arrays) as any[];
  setSharedArrays(arrays);
  onTestFinished(() => setSharedArrays([]));
  return { tree, list };
}

it('no part of a shared value can be changed', () => {
  expect(() => sharedList().list[0].tags[0].push(1)).toThrow('shared between steps');
  expect(refuseSharing).toThrow(TypeError);
});

it('an item that a step repeats becomes a second object, and only that one is encoded', () => {
  const { tree, list } = sharedList();
  const changed = [...list, list[0]];
  const { tree: next, encodedLength } = encodeTree(changed, tree);
  expect([next.json, encodedLength]).toEqual([
    JSON.stringify(changed),
    JSON.stringify(list[0]).length,
  ]);
  expect(new Set(materialize(next, []) as unknown[]).size).toBe(131);
});

it('items that move are not encoded again', () => {
  const { tree, list } = sharedList();
  expect(encodeTree(list.toReversed(), tree).encodedLength).toBe(0);
});

it('a list of tagged values keeps them', () => {
  const dates = Array.from({ length: 300 }, (_, $date) => ({ $date }));
  expect(materialize(encodeTree(dates).tree, [])).toEqual(dates);
});

it('the depth of shared items counts towards the limit', () => {
  const deepest = Array.from({ length: depthMax - 4 }).reduce(
    (inner) => [inner],
    sharedList().list,
  );
  expect(pack(deepest, '')).toBe(deepest);
  expect(() => pack([deepest], '')).toThrow('nested deeper');
});

it.each([0, 63])('packing a shared list inspects only what has changed, at %i', (position) => {
  const { list } = sharedList();
  const lookUp = vi.spyOn(sharedValues, 'get');
  onTestFinished(() => lookUp.mockRestore());
  const changed = list.with(position, list[1]);
  for (const convert of [pack, unpack]) convert({ changed, selected: list[2] }, '');
  // Each conversion looks at the two fields and at the one item.
  expect(lookUp).toHaveBeenCalledTimes(6);
});
