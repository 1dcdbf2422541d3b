import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { kvHistory } from '../testSupport/kvHistory.js';
import { checkLinearizable, explanationOf } from './checkLinearizable.js';
import { type KvInput, type KvValue, kv } from './kv.js';
import type { Model } from './model.js';
import { isDone, type Operation } from './operation.js';
import { type RegisterInput, type RegisterOutput, register } from './register.js';
import { runningSum } from './runningSum.js';

/** Whether `first` returned before `second` was called, and so must precede it. */
function isBefore(first: Operation, second: Operation): boolean {
  return isDone(first) && first.returned! < second.called;
}

/** In these models, a result of undefined means the same as null. */
function stepOf<S, I, O>(model: Model<S, I, O>, state: S, operation: Operation<I, O>): S | false {
  const isKnown =
    isDone(operation) && (operation.output !== undefined || operation.returnedUndefined);
  return model.step(
    state,
    operation.input,
    isKnown ? ((operation.output ?? null) as O) : undefined,
  );
}

/** Decides linearizability by trying every order. */
function bruteForce<S, I, O>(history: readonly Operation<I, O>[], model: Model<S, I, O>): boolean {
  const effective = history.filter(({ outcome }) => outcome !== 'notDone');
  function canComplete(state: S, remaining: readonly Operation<I, O>[]): boolean {
    if (!remaining.some(isDone)) return true;
    return remaining.some((operation) => {
      const rest = remaining.filter((other) => other !== operation);
      if (rest.some((other) => isBefore(other, operation))) return false;
      const next = stepOf(model, state, operation);
      return next !== false && canComplete(next, rest);
    });
  }
  const parts = new Map<string | undefined, Operation<I, O>[]>();
  const isUnpartitioned = effective.some(({ input }) => model.key?.(input) === undefined);
  for (const operation of effective) {
    const key = isUnpartitioned ? undefined : model.key?.(operation.input);
    parts.set(key, [...(parts.get(key) ?? []), operation]);
  }
  return [...parts.values()].every((part) => canComplete(model.initial, part));
}

/** Whether `order` is a valid linearization that includes every completed operation. */
function isCompleteOrder<S, I, O>(
  order: readonly number[],
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
): boolean {
  const done = [...history.keys()].filter((index) => isDone(history[index]!));
  return done.every((index) => order.includes(index)) && isValidOrder(order, history, model);
}

/** Whether `order` has no duplicates, respects real time, and yields every observed result. */
function isValidOrder<S, I, O>(
  order: readonly number[],
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
): boolean {
  const states = new Map<string | undefined, S>();
  const isUnpartitioned = history.some(
    ({ input, outcome }) => outcome !== 'notDone' && model.key?.(input) === undefined,
  );
  const resultsMatch = order.every((index) => {
    const operation = history[index]!;
    const key = isUnpartitioned ? undefined : model.key?.(operation.input);
    const state = states.has(key) ? states.get(key)! : model.initial;
    const next = stepOf(model, state, operation);
    if (next !== false) states.set(key, next);
    return next !== false && operation.outcome !== 'notDone';
  });
  const respectsRealTime = order.every((index, i) =>
    order.slice(0, i).every((earlier) => !isBefore(history[index]!, history[earlier]!)),
  );
  return resultsMatch && respectsRealTime && new Set(order).size === order.length;
}

/** Generates short histories with many equal times and many wrong results. */
function histories<I, O>(
  input: fc.Arbitrary<I>,
  output: fc.Arbitrary<O>,
): fc.Arbitrary<Operation<I, O>[]> {
  const operation = fc
    .record({
      client: fc.nat(3),
      input,
      output,
      called: fc.nat(8),
      took: fc.nat(5),
      outcome: fc.constantFrom('done', 'done', 'done', 'unknown', 'notDone' as const),
      ends: fc.constantFrom('returns', 'returns', 'returns', 'is open' as const),
    })
    .map(({ took: durationMs, ends, outcome, called, ...fields }): Operation<I, O> => {
      const returned = ends === 'returns' ? { returned: called + durationMs } : {};
      return { ...fields, called, ...returned, outcome: outcome as Operation['outcome'] };
    });
  return fc.array(operation, { minLength: 1, maxLength: 6 });
}

/** Checks the verdicts against brute force, and that both verdicts occur often. */
async function expectAgreement<S, I, O>(
  name: string,
  model: Model<S, I, O>,
  input: fc.Arbitrary<I>,
  output: fc.Arbitrary<O>,
  numRuns = 1000,
) {
  const counts = { linearizable: 0, violated: 0, undecided: 0 };
  const property = fc.property(histories(input, output), (history) => {
    const result = checkLinearizable(history, model);
    counts[result.verdict]++;
    const { verdict } = result;
    if (verdict !== (bruteForce(history, model) ? 'linearizable' : 'violated')) return false;
    if (verdict === 'linearizable') return isCompleteOrder(result.order, history, model);
    const isStuck = result.verdict === 'violated' && result.stuckAt.length > 0;
    return isStuck && isValidOrder(result.longest, history, model);
  });
  await fc.assert(property, { seed: 1, numRuns });
  expect(Math.min(counts.linearizable, counts.violated), name).toBeGreaterThan(numRuns / 10);
}

const value = fc.constantFrom('a', 'b');
const key = fc.constantFrom('x', 'y');
const registerInput: fc.Arbitrary<RegisterInput> = fc.oneof(
  fc.record({ type: fc.constant('read' as const), key }),
  fc.record({ type: fc.constant('write' as const), key, value }),
  fc.record({ type: fc.constant('cas' as const), key, expected: value, value }),
);
const registerOutput: fc.Arbitrary<RegisterOutput> = fc.constantFrom('a', 'b', null, true, false);
const kvInput: fc.Arbitrary<KvInput> = fc.oneof(
  fc.record({ type: fc.constant('get' as const), key }),
  fc.record({ type: fc.constant('put' as const), key, value }),
  fc.record({ type: fc.constant('append' as const), key, value }),
);
const kvOutput: fc.Arbitrary<KvValue> = fc.constantFrom('a', 'b', 'ab', 'ba', 'aa', null);

describe('the checker agrees with brute force', () => {
  it('on registers', slow, async () => {
    const output = fc.oneof(registerOutput, fc.constant(undefined));
    const singleKeyInput = registerInput.map((input) => ({ ...input, key: 'x' }));
    await expectAgreement('one', register, singleKeyInput, output as fc.Arbitrary<RegisterOutput>);
    await expectAgreement('many', register, registerInput, output as fc.Arbitrary<RegisterOutput>);
  });

  it('on a key-value store', slow, async () => {
    await expectAgreement(
      'one',
      kv,
      kvInput.map((input) => ({ ...input, key: 'x' })),
      kvOutput,
    );
    await expectAgreement('many', kv, kvInput, kvOutput);
  });

  it('on a running sum that can also decrease', slow, async () => {
    const input = fc.option(fc.integer({ min: -2, max: 3 }), { nil: undefined });
    await expectAgreement('sum', runningSum, input, fc.integer({ min: -1, max: 4 }));
  });

  it('on an unpartitioned object whose states are records', slow, async () => {
    const input = fc.oneof(
      fc.record({ type: fc.constant('set' as const), key, value }),
      fc.record({ type: fc.constant('swap' as const) }),
      fc.record({ type: fc.constant('both' as const) }),
    );
    const output = fc.constantFrom('ab', 'ba', 'aa', '-a', '-b', 'b-', '--');
    await expectAgreement('by their content', pair, input, output);
    const plain: typeof pair = {
      initial: pair.initial,
      step: (state, input, output) => pair.step(state, input, output),
    };
    await expectAgreement('each by itself', plain, input, output, 500);
    await expectAgreement('in parts where it can', { ...pair, key: pairKey }, input, output, 500);
  });

  it('on correct and defective stores with lost responses', slow, () => {
    let violated = 0;
    for (let seed = 0; seed < 300; seed++) {
      const defect = ([undefined, 'staleRead', 'lostAppend', 'duplicatedAppend'] as const)[
        seed % 4
      ];
      const size = { clients: 4, operations: 8, keys: 1, unknownPercent: 30 };
      const history = kvHistory({ seed, ...size, ...(defect && { defect }) });
      const { verdict } = checkLinearizable(history, kv);
      expect(verdict, `${seed}`).toBe(bruteForce(history, kv) ? 'linearizable' : 'violated');
      if (defect === undefined) expect(verdict).toBe('linearizable');
      if (verdict === 'violated') violated++;
    }
    expect(violated).toBeGreaterThan(20);
  });
});

interface Pair {
  readonly x: string;
  readonly y: string;
}

type PairInput =
  | { readonly type: 'set'; readonly key: string; readonly value: string }
  | { readonly type: 'swap' | 'both' };

/** Two registers that can be swapped, and read both at once. */
const pair: Model<Pair, PairInput, string> = {
  initial: { x: '-', y: '-' },
  step(state, input, output) {
    if (input.type === 'set') return { ...state, [input.key]: input.value };
    if (input.type === 'swap') return { x: state.y, y: state.x };
    return output === undefined || output === state.x + state.y ? state : false;
  },
  canonical: ({ x, y }) => x + y,
};

function pairKey(input: PairInput): string | undefined {
  return input.type === 'set' ? input.key : undefined;
}

describe('a history of 50 clients and 1,700 operations', () => {
  const size = { clients: 50, operations: 1_700, keys: 10 };

  it.each([0, 5, 20])(
    'is decided with %i percent of its operations unknown',
    slow,
    (unknownPercent) => {
      const history = kvHistory({ seed: 1, ...size, unknownPercent });
      const result = checkLinearizable(history, kv);
      expect(result.verdict).toBe('linearizable');
      if (result.verdict === 'linearizable')
        expect(isCompleteOrder(result.order, history, kv)).toBe(true);
    },
  );

  it.each(['staleRead', 'lostAppend', 'duplicatedAppend'] as const)(
    'is violated by a %s',
    (defect) => {
      for (const unknownPercent of [0, 5]) {
        const history = kvHistory({ seed: 2, ...size, unknownPercent, defect });
        expect(checkLinearizable(history, kv).verdict, `${unknownPercent}`).toBe('violated');
      }
    },
  );

  it('stays cheap with unknown writes that no read observes', () => {
    const input = { type: 'put', key: 'x', value: '' } as const;
    const unseen = Array.from({ length: 40 }, (_, i): Operation<KvInput, KvValue> => {
      return { client: i, input: { ...input, value: `${i}!` }, called: i, outcome: 'unknown' };
    });
    const done = Array.from({ length: 40 }, (_, i): Operation<KvInput, KvValue> => {
      const times = { client: i, called: i, returned: i + 3, outcome: 'done' } as const;
      return { ...times, input: { type: 'append', key: 'x', value: `${i};` } };
    });
    const last = { client: 0, called: 99, returned: 99, outcome: 'done' } as const;
    const get = { ...last, input: { type: 'get', key: 'x' } as const, output: '0;' };
    const result = checkLinearizable([...unseen, ...done, get], kv, { states: 10_000 });
    expect(result.verdict).toBe('violated');
  });
});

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

  it('names the remedy for a model whose state can be false', () => {
    const model: Model<boolean | null, boolean, string> = { initial: null, step: (_, to) => to };
    const write = { client: 0, input: false, called: 0, returned: 1, outcome: 'done' } as const;
    expect(checkLinearizable([write], model)).toMatchObject({
      explanation: expect.stringContaining('wrap the state in an object'),
    });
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
