import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { withVirtualGlobals } from '../../../properties/protocols/virtualGlobals.js';
import { MigrationTimeout, withinTimeLimit } from '../step/timeLimit.js';
import { patchesFor } from './patches.js';
import { enterSandbox, inSandbox, patchSandbox, saveSandbox } from './sandbox.js';
import { now } from './stepContext.js';

function methodsOf(holder: object): unknown[] {
  return ['now', 'getRandomValues', 'randomUUID'].map((name) => Reflect.get(holder, name));
}

describe('with log time', () => {
  const at = Date.UTC(2030, 0, 2, 3, 4, 5);
  const inStep = <T>(run: () => T, seed = 1, salt = '') => inSandbox({ at, seed }, salt, run);

  it('every clock stands at the time of the entry', () => {
    const clocks = () => [
      Date.now(),
      new Date().getTime(),
      Date.parse(Date()),
      performance.now(),
      process.uptime() * 1_000,
      process.hrtime()[0] * 1_000,
      Number(process.hrtime.bigint() / 1_000_000n),
    ];
    expect(new Set(inStep(clocks))).toEqual(new Set([at]));
    expect(clocks()).not.toContain(at);
  });

  it.each([
    [false, [at]],
    [true, [at, at, at, at, at]],
  ])(
    'a step that runs once has real monotonic clocks, unless simulated: %s',
    (isSimulated, expected) => {
      const times = inSandbox({ at, seed: 1, runsOnce: true, isSimulated }, '', () => [
        Date.now(),
        performance.now(),
        process.uptime() * 1_000,
        process.hrtime()[0] * 1_000,
        Number(process.hrtime.bigint() / 1_000_000n),
      ]);
      expect(times.filter((it) => it === at)).toEqual(expected);
    },
  );

  it('the constructor of a date is found in the collections of a module', () => {
    const [map, set] = [new Map<unknown, number>([[Date, 1]]), new Set<unknown>([Date])];
    const find = (type: unknown) => [map.get(type), map.has(type), set.has(type)];
    expect(inStep(() => find(new Date().constructor))).toEqual([1, true, true]);
  });

  it('a global that was frozen after the import is left alone', () => {
    const holder = { value: 1 };
    const patches = patchesFor(holder, { value: 2 });
    Object.freeze(holder);
    expect(() => inStep(() => patchSandbox(patches))).not.toThrow();
  });

  it('random values follow from the seed and the salt', () => {
    const draw = () => [
      Math.random(),
      crypto.randomUUID(),
      crypto.getRandomValues(new Uint32Array(2)).join(),
    ];
    expect(inStep(draw)).toEqual(inStep(draw));
    const draws = [inStep(draw), inStep(draw, 2), inStep(draw, 1, 'other'), draw()];
    expect(new Set(draws.flat()).size).toBe(12);
    expect(draws[0]![1]).toMatch(
      /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/u,
    );
    const numbers = inStep(() => Array.from({ length: 2_000 }, Math.random));
    expect(new Set(numbers.map((number) => Math.floor(number * 10))).size).toBe(10);
    expect(numbers.every((number) => number >= 0 && number < 1)).toBe(true);
  });

  it('a formatter uses it, with UTC and en-US', () => {
    expect(inStep(() => new Intl.DateTimeFormat().format())).toBe('1/2/2030');
  });

  it('the platform is restored afterwards, even after an error or a nested step', () => {
    const platform = () => [
      Date,
      Reflect.get(Date.prototype, 'getHours'),
      Math.random,
      Intl.DateTimeFormat,
      process.hrtime,
      ...[performance, crypto].flatMap(methodsOf),
    ];
    const before = platform();
    const failing = () => {
      inStep(() => new Date());
      throw new Error(`${new Date().getHours()}`);
    };
    expect(() => inStep(failing)).toThrow('3');
    expect(platform()).toEqual(before);
  });
});

const clocks = { wallMs: () => 7, monotonicMs: () => 0, random: () => 0 };

it.each<[string, (run: () => unknown) => unknown]>([
  ['a step', (run) => inSandbox({ at: 7, seed: 1 }, '', run)],
  ['a test of a chart', (run) => withVirtualGlobals(clocks, run)],
])('in %s, libraries recognize a date by its constructor', (_, within) => {
  const [constant, kinds] = [new Date(0), new Map<unknown, string>([[Date, 'date']])];
  const recognize = (date: Date) => [date.constructor === Date, kinds.get(date.constructor)];
  for (const create of [() => constant, () => new Date()])
    expect(within(() => recognize(create()))).toEqual([true, 'date']);
  expect(recognize(within(() => new Date()) as Date)).toEqual([true, 'date']);
  const subclass = () => {
    class Day extends Date {}
    return [new Day().constructor === Day, new Day().getTime(), Date.parse(Date())];
  };
  expect(within(subclass)).toEqual([true, 7, 0]);
});

it('random bytes are the same, whether they are drawn singly or together', () => {
  const draw = (...lengths: number[]) =>
    inSandbox({ at: 7, seed: 1 }, '', () =>
      lengths.flatMap((length) => [...crypto.getRandomValues(new Uint8Array(length))]),
    );
  expect(draw(1, 1, 1)).toEqual(draw(3));
});

it('a patch leaves no own property in place of an inherited one, and needs no holder', () => {
  const holder = Object.create({ value: 1 });
  inSandbox({ at: 7, seed: 1 }, '', () => {
    patchSandbox([holder, undefined].flatMap((each) => patchesFor(each, { value: 2 })));
    expect(holder.value).toBe(2);
  });
  expect([holder.value, Object.keys(holder)]).toEqual([1, []]);
});

it('a promise gets a handler in a step, and not after it', () => {
  // Each call of `then` reads the species. A spy on `then` would call itself without end.
  let handlerCount = 0;
  class Counted extends Promise<void> {
    static override get [Symbol.species]() {
      handlerCount++;
      return Promise;
    }
  }
  void inSandbox({ at: 7, seed: 1 }, '', () => Counted.resolve());
  expect(handlerCount).toBe(1);
  void Counted.resolve();
  expect(handlerCount).toBe(1);
});

it('a call with a time limit ends its step, and leaves the sandbox if it is interrupted', () => {
  onTestFinished(saveSandbox());
  const run = (work: () => void): boolean => {
    work();
    return false;
  };
  const interrupter = { run, beginStep: vi.fn(), endStep: vi.fn(), nowMs: () => 0 };
  const call = () => withinTimeLimit(interrupter, 5, () => enterSandbox({ at: 7, seed: 1 }, ''));
  expect(call).toThrow(MigrationTimeout);
  expect([now(), Date.now()]).not.toContain(7);
  expect([interrupter.beginStep.mock.calls, interrupter.endStep.mock.calls]).toEqual([[[5]], [[]]]);
});
