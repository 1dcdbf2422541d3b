/** The model of a key-value store with get, put and append, as in the MIT 6.824 labs. */
import type { Model } from './model.js';

export type KvValue = string | null;

export type KvInput =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put' | 'append'; readonly key: string; readonly value: string };

/**
 * The key-value model. A get returns the value or null; the results of puts and appends are
 * ignored. For a store whose missing keys read as empty strings, use `{ ...kv, initial: '' }`.
 */
export const kv: Model<KvValue, KvInput, KvValue> = {
  initial: null,
  key: ({ key }) => key,
  step(state, input, output) {
    if (input.type === 'put') return input.value;
    if (input.type === 'append') return (state ?? '') + input.value;
    return output === undefined || output === state ? state : false;
  },
  answer(state, { type }) {
    return type === 'get' ? state : undefined;
  },
  mayAnswer(state, input, output, between) {
    if (input.type !== 'get' || output === state) return true;
    return output !== null && isValueReachable(state ?? '', output, between);
  },
  isShownBy(input, { input: observer, output }) {
    if (input.type === 'get' || observer.type !== 'get') return false;
    return typeof output === 'string' && output.includes(input.value);
  },
};

/**
 * Whether the operations in `between` can build `target`, by appending to `state` or to the value
 * of a put. For speed, the check may use an append more than once, so it can give false positives.
 */
function isValueReachable(state: string, target: string, between: readonly KvInput[]): boolean {
  const startOffsets = target.startsWith(state) ? [state.length] : [];
  const appendedValues: string[] = [];
  for (const input of between) {
    if (input.type === 'append' && input.value !== '') appendedValues.push(input.value);
    if (input.type === 'put' && target.startsWith(input.value))
      startOffsets.push(input.value.length);
  }
  const reachedOffsets = new Set(startOffsets);
  // Iterating over a Set also visits the elements that are added meanwhile.
  for (const offset of reachedOffsets) {
    if (offset === target.length) return true;
    for (const value of appendedValues) {
      if (target.startsWith(value, offset)) reachedOffsets.add(offset + value.length);
    }
  }
  return false;
}
