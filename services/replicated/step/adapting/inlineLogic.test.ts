import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { instance } from '../messages/instanceLogic.js';
import { hashOfLogic, hashOfUse, twinsIn } from './inlineLogic.js';

it('child instances of different machines have different hashes', () => {
  expect(new Set(['a', 'b', 'a'].map((name) => hashOfLogic(instance(name)))).size).toBe(2);
});

it('an invocation has twins only if another one without an id shares its src', () => {
  const invoke = [{ src: 'a' }, { src: 'a' }, { src: 'b' }, { src: 'b', id: 'own' }];
  const { root } = createMachine({ invoke });
  expect(['a', 'b'].map((src) => twinsIn(root, src).length)).toEqual([2, 0]);
});

it('the stored hash of an invocation covers five levels of its input', () => {
  const hashOf = (leaf: unknown) => hashOfUse({ input: [[[[[leaf]]]]] } as never);
  expect(hashOf(1)).not.toBe(hashOf(2));
  expect(hashOf([1])).toBe(hashOf([2]));
});
