import { describe, expect, it } from 'vitest';
import { explanationOf } from './explanation.js';
import { type KvInput, type KvValue, kv } from './kv.js';
import type { Operation } from './operation.js';

function explain(output: KvValue, states: readonly KvValue[], key = 'x'): string {
  const input: KvInput = { type: 'get', key };
  const get: Operation<KvInput, KvValue> = {
    client: 3,
    input,
    output,
    called: 1.5,
    returned: 2,
    outcome: 'done',
  };
  return explanationOf([get], kv, { index: 0, key, orderLength: 4, total: 9, states });
}

describe('an explanation', () => {
  it('names the key, the operation, its result, and the expected result in each state', () => {
    expect(explain('a', ['b', null])).toBe(
      'Key "x": {"type":"get","key":"x"} of client 3 from 1.5 to 2 ms returned "a". After ' +
        'the longest valid order (4 of 9 operations), it would be "b" or null, and no ' +
        'operation that could still precede it explains its result.',
    );
  });

  it('shows long results around their first difference', () => {
    const commonPrefix = 'abcdefghij'.repeat(20);
    const sentence = explain(`${commonPrefix}LEFT`, [`${commonPrefix}RIGHT`]);
    expect(sentence).toContain('returned ...ijabcdefghijLEFT"');
    expect(sentence).toContain('it would be ...ijabcdefghijRIGHT"');
  });

  it('stays short for long keys and values', () => {
    const long = 'x'.repeat(10_000);
    expect(explain(long, [`y${long}`, `z${long}`], long).length).toBeLessThan(700);
  });

  it('shows the state itself if the model cannot compute the expected result', () => {
    const get: Operation<KvInput, KvValue> = {
      client: 0,
      input: { type: 'get', key: 'x' },
      output: 'a',
      called: 0,
      returned: 1,
      outcome: 'done',
    };
    const model = { initial: kv.initial, step: () => false as const };
    const stuck = { index: 0, key: undefined, orderLength: 0, total: 1, states: ['b'] };
    expect(explanationOf([get], model, stuck)).toContain('the state is "b"');
  });
});
