import { serialize } from 'node:v8';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import { rawJson } from '../../../../actors/wire/rawJson.js';
import { createInstance } from '../../model/state/instance.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { stepDraft } from './instanceDraft.js';
import { changes, compareSteps, lineOf, otherTypes } from './lazySteps.fuzz.js';
import { LazySteps, lazySettings } from './lazySteps.js';

/** Returns a function that steps a list of about 40 kB, and returns how much the step parsed. */
function stepperOf(change: (context: any) => object | undefined): () => number {
  const lines = () => Array.from({ length: 600 }, (_, id) => lineOf(id % 100));
  const machine = createMachine({
    context: () => ({ lines: lines(), cart: { lines: lines() } }),
    on: { go: { actions: assign(({ context }) => change(context) ?? {}) } },
  });
  const instance = new DraftedInstance(versionCodeOf(machine));
  const options = { ...instance.options(), lazySteps: new LazySteps() };
  return () => {
    const parse = vi.spyOn(JSON, 'parse');
    try {
      stepDraft(instance.versionCode, instance.stored, { event: { type: 'go' } }, options);
      return parse.mock.calls.reduce((sum, [json]) => sum + json.length, 0);
    } finally {
      parse.mockRestore();
    }
  };
}

describe('a lazy step', () => {
  const discarded = ['tooLarge', 'cycle', 'hole', 'getter', 'clone', 'cloneQuietly', 'throws'];

  it.each(Object.keys(changes))('has the result of an eager one: %s', (name) => {
    for (const type of ['change', ...otherTypes]) {
      const event = { type, name, n: 5 };
      compareSteps([event, { type: 'change', name: 'compare', n: 0 }, event]);
    }
    const lazyCount = compareSteps([{ type: 'change', name, n: 5 }]);
    expect(lazyCount).toBe(discarded.includes(name) ? 0 : 1);
  });

  it.each(['count', 'replace', 'append', 'remove', 'select', 'push', 'write', 'writeDeep'])(
    'parses little of a list with dates: %s',
    (name) => expect(stepperOf((context) => changes[name]!(context, 7))()).toBeLessThan(300),
  );

  it('is not tried again for a while if it has gained nothing', () => {
    let readsAll = true;
    const step = stepperOf((context) => ({ seen: readsAll && JSON.stringify(context).length }));
    step();
    readsAll = false;
    const areLazy = Array.from({ length: 40 }, () => step() < 300);
    expect(areLazy.indexOf(true)).toBe(lazySettings.eagerStepsAfterLoss);
  });

  it('does not pass the error of a proxy to the onError of a child', () => {
    const src = createMachine({
      context: ({ input }: any) => ({ lines: input }),
      entry: assign({ lines: ({ context }: any) => serialize(context.lines).length }),
    });
    const invoke = { src, input: ({ context }: any) => context.lines, onError: 'rejected' };
    const machine = createMachine({
      context: () => ({ lines: Array.from({ length: 100 }, (_, id) => lineOf(id)) }),
      initial: 'open',
      states: { open: { on: { go: 'checking' } }, checking: { invoke }, rejected: {} },
    } as never);
    const instance = new DraftedInstance(versionCodeOf(machine));
    const options = { ...instance.options(), lazySteps: new LazySteps() };
    const { state } = stepDraft(
      instance.versionCode,
      instance.stored,
      { event: { type: 'go' } },
      options,
    );
    expect(state.value).toBe('checking');
  });

  it('stays lazy if it clones another value', () => {
    expect(stepperOf(() => ({ seen: structuredClone([1]) }))()).toBeLessThan(300);
  });

  it('lets console.dir print the real value, once', () => {
    const dir = vi.spyOn(console, 'dir').mockImplementation(() => {});
    onTestFinished(() => dir.mockRestore());
    stepperOf(({ lines }) => {
      console.dir(lines);
      return undefined;
    })();
    expect(structuredClone(dir.mock.calls)).toMatchObject([[{ length: 600 }]]);
  });

  it('stores a value that the machine has kept from the step of another state', () => {
    let kept: unknown;
    const machine = createMachine({
      context: () => ({ lines: Array.from({ length: 60 }, (_, id) => lineOf(id)) }),
      on: { go: { actions: assign(({ context }) => ({ lines: [(kept ??= context.lines[59])] })) } },
    } as any);
    const instance = new DraftedInstance(versionCodeOf(machine));
    const texts = [instance.send({ type: 'go' }).text, instance.send({ type: 'go' }).text];
    expect(texts.map((text) => JSON.parse(text).context.lines)).toEqual([
      [lineOf(59)],
      [lineOf(59)],
    ]);
  });
});

describe('a large state', () => {
  it('has a digest that depends on every character, and the old one in an old log', () => {
    const fields = { address: 'm/k', version: 1, timers: [], activities: [], release: 1 };
    const digestOf = (text: string) => JSON.stringify(createInstance({ ...fields, text }).digest);
    const large = versionCodeOf(createMachine({ context: { text: 'x'.repeat(20_000) } }));
    const { text } = new DraftedInstance(large).stored;
    const positions = [0, 1, 2, 3, 16_383, 16_384, text.length - 2];
    const edited = positions.map((at) => `${text.slice(0, at)}é${text.slice(at + 1)}`);
    expect(new Set([text, ...edited].map(digestOf)).size).toBe(positions.length + 1);
    expect(new DraftedInstance(large, 4).stored.text).toBe(text.trimEnd());
  });

  it('is encoded in a result as if it had been parsed', () => {
    const raw = rawJson('{"a":[1],"b":2}', ['a', 'b'], {});
    for (const text of ['text', '\u0000raw']) {
      const expected = [{ a: [1], b: 2 }, text, { a: [1], b: 2 }];
      expect(jsonCodec.decode(jsonCodec.encode([raw, text, raw]))).toEqual(expected);
    }
  });
});
