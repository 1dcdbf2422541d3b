import { describe, expect, it } from 'vitest';
import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import { rawJson } from '../../../../actors/wire/rawJson.js';
import { encodeTree, materialize } from '../../model/packing/sharedState.js';
import { createInstance } from '../../model/state/instance.js';
import { DraftedInstance } from '../../testSupport/drafts.fixture.js';
import { stepDraft } from './instanceDraft.js';
import { changes, compareWithCache, lines, versionCode } from './largeStates.fuzz.js';
import { LargeStates } from './largeStates.js';

describe('a large state', () => {
  it('has the same results with the cache as without it', () => {
    for (const change of Object.keys(changes))
      compareWithCache(
        [change, 'compare', change, 'compare'].map((name) => ({ type: 'change', name, n: 2 })),
      );
  });

  it('is shared between steps, which encode only what they change', () => {
    const { tree } = encodeTree({ count: 0, lines, selected: [] });
    const encodedLengthOf = (name: string) => {
      const context = materialize(tree, []) as object;
      return encodeTree({ ...context, ...changes[name]!(context, 7) }, tree).encodedLength;
    };
    for (const name of ['count', 'replace', 'append', 'remove', 'select'])
      expect(encodedLengthOf(name), name).toBeLessThan(200);
    const instance = new DraftedInstance(versionCode);
    const options = { ...instance.options(), largeStates: new LargeStates() };
    const step = () =>
      stepDraft(versionCode, instance.stored, { event: { type: 'tell' } }, options);
    expect([step(), step()].map(({ state }) => 'toJSON' in state)).toEqual([false, true]);
  });

  it('has a digest that depends on every character, and the old one in an old log', () => {
    const fields = { address: 'm/k', version: 1, timers: [], activities: [], release: 1 };
    const digestOf = (text: string) => JSON.stringify(createInstance({ ...fields, text }).digest);
    const { text } = new DraftedInstance(versionCode).stored;
    const positions = [0, 1, 2, 3, 16_383, 16_384, text.length - 2];
    const edited = positions.map((at) => `${text.slice(0, at)}é${text.slice(at + 1)}`);
    expect(new Set([text, ...edited].map(digestOf)).size).toBe(positions.length + 1);
    expect(new DraftedInstance(versionCode, 4).stored.text).toBe(text.trimEnd());
  });

  it('is encoded in a result as if it had been parsed', () => {
    const raw = rawJson('{"a":[1],"b":2}', ['a', 'b'], {});
    for (const text of ['text', '\u0000raw']) {
      const expected = [{ a: [1], b: 2 }, text, { a: [1], b: 2 }];
      expect(jsonCodec.decode(jsonCodec.encode([raw, text, raw]))).toEqual(expected);
    }
  });
});
