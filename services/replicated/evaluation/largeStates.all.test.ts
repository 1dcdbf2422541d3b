import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, createMachine, emit, raise } from 'xstate';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { rawJson } from '../../../actors/wire/rawJson.js';
import { encodeTree, materialize } from '../packing/sharedState.js';
import { createInstance } from '../state/instance.js';
import type { Draft } from '../stepResult.js';
import { DraftedInstance, releaseOf } from '../testSupport/drafts.fixture.js';
import { stepDraft } from './instanceDraft.js';
import { LargeStates } from './largeStates.js';

const lineOf = (id: number) => ({ id, note: 'x'.repeat(100), tags: [id % 2] });
const lines = Array.from({ length: 260 }, (_, id) => lineOf(id));

function nested(value: unknown, depth: number): unknown {
  return depth === 0 ? value : [nested(value, depth - 1)];
}

/** Changes of a context, in the styles that programs use. `n` is a position in `lines`. */
const changes: Record<string, (context: any, n: number) => object> = {
  count: (c) => ({ count: c.count + 1 }),
  replace: (c, n) => ({ lines: c.lines.with(n, { ...c.lines[n], id: -n }) }),
  append: (c, n) => ({ lines: [...c.lines, lineOf(n)] }),
  shorten: (c) => ({ lines: c.lines.slice(0, -3) }),
  remove: (c, n) => ({ lines: c.lines.toSpliced(n, 1) }),
  duplicate: (c, n) => ({ lines: c.lines.with(n + 1, c.lines[n]) }),
  select: (c, n) => ({ selected: c.lines[n] }),
  alias: (c) => ({ selected: c.lines }),
  compare: (c) => ({
    count: new Set([c.selected, ...c.lines]).size + c.lines.indexOf(c.selected[0]),
  }),
  tag: (c, n) => ({ lines: c.lines.with(n, { ...c.lines[n], at: new Date(n), $x: undefined }) }),
  byId: (c, n) => ({ selected: Object.fromEntries(c.lines.slice(n).map((l: any) => [l.id, l])) }),
  numbers: (c, n) => ({ numbers: c.numbers.with(n, n % 2 === 0 ? -0 : n) }),
  push: (c, n) => ({ count: c.lines.push(lineOf(n)) }),
  mutate: (c, n) => ({ count: c.lines[n].tags.push(n) }),
  mutateQuietly: (c, n) => {
    try {
      c.lines[n].id++;
    } catch {
      // A machine may catch errors.
    }
    return {};
  },
  clone: (c, n) => {
    try {
      return { selected: structuredClone(c.lines[n]) };
    } catch {
      return {};
    }
  },
  freeze: (c, n) => ({ selected: Object.freeze(c.lines[n]) }),
  tooDeep: (c) => ({ selected: nested(c.lines, 97) }),
  throws: (c) => c.lines.pop().missing.field,
};

const ledger = createMachine({
  context: () => ({
    count: 0,
    lines: structuredClone(lines),
    selected: [],
    numbers: Array(1_100).fill(0),
  }),
  on: {
    change: {
      actions: assign(({ context, event }: any) => changes[event.name]!(context, event.n)),
    },
    tell: {
      actions: [
        emit(({ context }: any) => ({ type: 'line', line: context.lines[0] })),
        raise(({ context }: any) => ({ type: 'later', line: context.lines[1] }), { delay: 5 }),
      ],
    },
  },
} as any);
const release = releaseOf(ledger);

function outcomeOf(step: () => Draft) {
  try {
    const draft = step();
    const { text, state, emitted, timers, isChanged } = draft;
    // Cloning fails for a shared value.
    return { draft, seen: structuredClone({ text, state, emitted, timers, isChanged }) };
  } catch (error) {
    return { draft: undefined, seen: String(error) };
  }
}

describe('a large state', () => {
  it('has the same results with the cache as without it', () => {
    const change = fc.record({
      type: fc.constantFrom('change', 'change', 'change', 'change', 'tell', 'unknown'),
      name: fc.constantFrom(...Object.keys(changes)),
      n: fc.nat(200),
    });
    const start = new DraftedInstance(release);
    const warmUp = { type: 'change', name: 'count', n: 0 };
    const property = fc.property(fc.array(change, { minLength: 4, maxLength: 4 }), (events) => {
      const largeStates = new LargeStates();
      let base = start.stored;
      for (const event of [warmUp, ...events]) {
        const options = start.options();
        const plain = outcomeOf(() => stepDraft(release, base, { event }, options));
        const cached = outcomeOf(() =>
          stepDraft(release, base, { event }, { ...options, largeStates }),
        );
        expect(JSON.stringify(cached.seen)).toBe(JSON.stringify(plain.seen));
        base = cached.draft ?? base;
      }
    });
    const examples = Object.keys(changes).map((name) => [
      [name, 'compare', name, 'compare'].map((item) => ({ ...warmUp, name: item, n: 2 })),
    ]);
    fc.assert(property, { seed: 1, numRuns: examples.length + 8, examples: examples as never });
  });

  it('is shared between steps, which encode only what they change', () => {
    const { tree } = encodeTree({ count: 0, lines, selected: [] });
    const encodedLengthOf = (name: string) => {
      const context = materialize(tree, []) as object;
      return encodeTree({ ...context, ...changes[name]!(context, 7) }, tree).encodedLength;
    };
    for (const name of ['count', 'replace', 'append', 'remove', 'select'])
      expect(encodedLengthOf(name), name).toBeLessThan(200);
    const instance = new DraftedInstance(release);
    const options = { ...instance.options(), largeStates: new LargeStates() };
    const step = () => stepDraft(release, instance.stored, { event: { type: 'tell' } }, options);
    expect([step(), step()].map(({ state }) => 'toJSON' in state)).toEqual([false, true]);
  });

  it('has a digest that depends on every character, and the old one in an old log', () => {
    const fields = { address: 'm/k', version: 1, timers: [], activities: [], release: 1 };
    const digestOf = (text: string) => JSON.stringify(createInstance({ ...fields, text }).digest);
    const { text } = new DraftedInstance(release).stored;
    const positions = [0, 1, 2, 3, 16_383, 16_384, text.length - 2];
    const edited = positions.map((at) => `${text.slice(0, at)}é${text.slice(at + 1)}`);
    expect(new Set([text, ...edited].map(digestOf)).size).toBe(positions.length + 1);
    expect(new DraftedInstance(release, 4).stored.text).toBe(text.trimEnd());
  });

  it('is encoded in a result as if it had been parsed', () => {
    const raw = rawJson('{"a":[1],"b":2}', ['a', 'b'], {});
    for (const text of ['text', '\u0000raw']) {
      const expected = [{ a: [1], b: 2 }, text, { a: [1], b: 2 }];
      expect(jsonCodec.decode(jsonCodec.encode([raw, text, raw]))).toEqual(expected);
    }
  });
});
