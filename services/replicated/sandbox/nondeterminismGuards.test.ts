import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  areTrapsEnabled,
  createDate,
  NotDeterministic,
  withLogTime,
  withTraps,
} from './nondeterminismGuards.js';

describe('while a machine steps', () => {
  it.each<[string, () => unknown, string]>([
    ['new Date()', () => new Date(), 'now'],
    ['Date()', () => Date(), 'now'],
    ['Date.now()', () => Date.now(), 'now'],
    ['performance.now()', () => performance.now(), 'now'],
    ['process.hrtime()', () => process.hrtime(), 'now'],
    ['process.hrtime.bigint()', () => process.hrtime.bigint(), 'now'],
    ['process.uptime()', () => process.uptime(), 'now'],
    ['Math.random()', () => Math.random(), 'random'],
    ['crypto.randomUUID()', () => crypto.randomUUID(), 'random'],
    ['crypto.getRandomValues()', () => crypto.getRandomValues(new Uint8Array(1)), 'random'],
  ])('%s throws and names its replacement', (name, call, replacement) => {
    expect(() => withTraps(call)).toThrow(NotDeterministic);
    expect(() => withTraps(call)).toThrow(`${name} in a replicated machine`);
    expect(() => withTraps(call)).toThrow(`use ${replacement}()`);
    expect(call()).toBeDefined();
  });

  it('dates with an explicit time work as usual', () => {
    const texts = ['2020-01-01', '2020-01-01T10:00+02:00', 'Wed, 01 Jan 2020 08:00:00 GMT'];
    const dates = withTraps(() => [new Date(7), ...texts.map((text) => new Date(text))] as const);
    expect(dates.every((date) => date instanceof Date && date.constructor === Date)).toBe(true);
    expect(dates[0].getTime()).toBe(7);
    expect(withTraps(() => Date.UTC(1970, 0, 1, 0, 0, 1))).toBe(1_000);
    expect(withTraps(() => new Date(7) instanceof Date)).toBe(true);
    class Day extends Date {}
    expect(withTraps(() => new Day(7))).toBeInstanceOf(Day);
  });

  it.each<[string, () => unknown, string]>([
    ['new Date(year, month)', () => new Date(2020, 1), 'Date.UTC()'],
    ['2020-01-01T10:00', () => new Date('2020-01-01T10:00'), 'a time that ends in Z'],
    ['1 Jan 2020', () => Date.parse('1 Jan 2020'), 'a time that ends in Z'],
    ['getHours()', () => new Date(7).getHours(), 'UTC methods'],
    ['toString()', () => String(new Date(7)), 'UTC methods'],
  ])('%s throws because it depends on the time zone', (name, call, replacement) => {
    expect(() => withTraps(call)).toThrow(NotDeterministic);
    for (const fragment of [name, replacement]) expect(() => withTraps(call)).toThrow(fragment);
    expect(call()).toBeDefined();
  });

  it('a date from the context is trapped too', () => {
    const methods = () => Object.getOwnPropertyDescriptors(Date.prototype);
    const before = methods();
    const date = createDate(7);
    expect(() => withTraps(() => date.getHours())).toThrow('UTC methods');
    withTraps(() => {
      expect(() => withTraps(() => new Date(7).getHours())).toThrow('UTC methods');
    });
    expect(date.getHours()).toBe(new Date(7).getHours());
    expect(methods()).toEqual(before);
  });

  it('the platform is restored afterwards, even after an error or a nested step', () => {
    const platform = () => [Date, Math.random, ...[performance, crypto].flatMap(methodsOf)];
    const before = platform();
    expect(() =>
      withTraps(() => {
        withTraps(() => 1);
        Date.now();
      }),
    ).toThrow(NotDeterministic);
    expect(platform()).toEqual(before);
    expect(Object.hasOwn(performance, 'now')).toBe(false);
  });
});

function methodsOf(holder: object): unknown[] {
  return ['now', 'getRandomValues', 'randomUUID'].map((name) => Reflect.get(holder, name));
}

describe('whether traps are enabled', () => {
  it.each([
    { asked: undefined, isSimulated: false, isDeveloped: true, areSet: true },
    { asked: undefined, isSimulated: false, isDeveloped: false, areSet: false },
    { asked: undefined, isSimulated: true, isDeveloped: false, areSet: true },
    { asked: false, isSimulated: true, isDeveloped: true, areSet: false },
    { asked: true, isSimulated: false, isDeveloped: false, areSet: true },
  ])('$asked, simulated $isSimulated, developed $isDeveloped: $areSet', (row) => {
    const { asked, isSimulated, isDeveloped, areSet } = row;
    expect(areTrapsEnabled(asked, isSimulated, isDeveloped)).toBe(areSet);
  });
});

describe('with log time', () => {
  const at = Date.UTC(2030, 0, 2, 3, 4, 5);
  const inStep = <T>(run: () => T, seed = 1, salt = '') =>
    withLogTime({ at, seed, salt }, true, run);
  afterEach(() => vi.unstubAllEnvs());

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

  it('dates behave as on a server whose time zone is UTC', () => {
    const describeDates = () => {
      const date = new Date(at);
      return [
        date.getHours(),
        date.getDay(),
        date.getTimezoneOffset(),
        String(date),
        date.toDateString(),
        date.toLocaleString('en-US'),
        new Intl.DateTimeFormat('en-US').format(date),
        new Date(2020, 1, 1).getTime(),
        new Date('2020-01-01T10:00').getTime(),
        Date.parse('1 Jan 2020'),
        Date.parse('1 Jan 2020 10:00 EST'),
        date.setHours(0),
      ];
    };
    vi.stubEnv('TZ', 'UTC');
    const expected = describeDates();
    vi.stubEnv('TZ', 'America/Los_Angeles');
    expect(inStep(describeDates)).toEqual(expected);
    expect(inStep(() => createDate(at).getHours())).toBe(3);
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

it('under log time, subclasses of Date, invalid dates and local dates keep their meaning', () => {
  const source = { at: 7, seed: 1, salt: '' };
  const results = withLogTime(source, true, () => {
    class Day extends Date {}
    const [day, invalid] = [new Day(), new Date(Number.NaN)];
    return [day instanceof Day, day.getTime(), invalid.getTimezoneOffset(), String(invalid)];
  });
  expect(results).toEqual([true, 7, Number.NaN, 'Invalid Date']);
  expect(withLogTime(source, false, () => new Date(2020, 1))).toEqual(new Date(2020, 1));
});
