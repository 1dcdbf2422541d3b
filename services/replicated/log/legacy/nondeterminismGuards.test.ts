import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { unpack } from '../../model/packing/pack.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { DeterminismCheck, stepKindOf } from './determinismCheck.js';
import {
  areTrapsEnabled,
  enterLocalTime,
  enterTraps,
  enterUtc,
  NotDeterministic,
} from './nondeterminismGuards.js';

const context = { at: 7, seed: 1 };
const withTraps = <T>(step: () => T): T => inSandbox(context, '', step, enterTraps);
const createDate = (ms: number): Date => unpack({ $date: ms }, 'date') as Date;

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

it('an old entry keeps the results that its dates had', () => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.unstubAllEnvs());
  const constant = new Date(0);
  const read = () => [
    constant.getHours(),
    createDate(0).getHours(),
    constant.getHours(),
    new Date('2030-01-05 10:00:00-08').getUTCHours(),
    constant.constructor === Date,
    Date.now(),
  ];
  expect(inSandbox(context, '', read, enterUtc)).toEqual([9, 0, 0, 10, false, 7]);
  expect(inSandbox(context, '', read, enterLocalTime)).toEqual([9, 9, 9, 18, false, 7]);
});

it('only the first step of a kind runs twice, for at most 1,000 kinds', () => {
  const check = new DeterminismCheck();
  const step = () => ({ effects: [], activityEvents: [], emitted: [] }) as never;
  const prepareRepeat = vi.fn(() => step);
  for (const kind of [0, ...Array(1_001).keys()]) check.run(`${kind}`, step, prepareRepeat);
  expect(prepareRepeat).toHaveBeenCalledTimes(1_000);
});

it('a date that was unpacked early sets the traps of the next step only', () => {
  const date = createDate(7);
  const read = () => withTraps(() => date.getHours());
  expect(read).toThrow(NotDeterministic);
  expect(read).not.toThrow();
});

it('a subclass of Date that a step declares keeps its class', () => {
  withTraps(() => {
    class Day extends Date {}
    expect(new Day(7)).toBeInstanceOf(Day);
  });
});

it('a constructor that is kept from an old step uses local time afterwards', () => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.unstubAllEnvs());
  const KeptDate = inSandbox(context, '', () => Date, enterUtc);
  expect(new KeptDate(2030, 0, 1, 9).getUTCHours()).toBe(0);
});

it('traps are on by default outside production', () => {
  expect(areTrapsEnabled(undefined)).toBe(process.env['NODE_ENV'] !== 'production');
});

it('the kind of a step has the state of its receiver, and not the id of an activity', () => {
  const actors = [
    ...['a', 'b'].map((value, n) => ({ number: 1 + n, src: 'child', state: { value } })),
    ...[3, 4].map((number) => ({ number, src: 'work', snapshot: {} })),
  ];
  const kindOf = (to: number, type = `xstate.done.actor.${to}`) =>
    stepKindOf({ state: { value: 'root', actors } } as never, { event: { type }, to }, true);
  expect([kindOf(1, 'go'), kindOf(2, 'go')].map((kind) => kind.at(-1))).toEqual(['a', 'b']);
  expect(kindOf(3)).toBe(kindOf(4));
});
