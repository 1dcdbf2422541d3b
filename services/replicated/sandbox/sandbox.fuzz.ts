/**
 * Code reads clocks, random sources and dates in each sandbox of a step, in a random time zone. It
 * must see log time, reproducible values and what plain Node gives in UTC, or be stopped by a trap
 * of the earliest semantics. Afterwards the platform must be as it was.
 */

import { thrownBy } from '../../../properties/evidence/searches/components/checks.js';
import { times } from '../../../properties/evidence/searches/components/draws.js';
import { Dice } from '../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../testSupport/runs/programChecks.js';
import { enterLocalTime, enterTraps, enterUtc } from '../log/legacy/nondeterminismGuards.js';
import { unpack } from '../model/packing/pack.js';
import { enterSandbox, inSandbox } from './sandbox.js';
import { now, random, running } from './stepContext.js';

const oneOf = (dice: Dice, choices: string): string => dice.pick(choices.split('|'));
const methods = Object.getOwnPropertyNames(Date.prototype).filter((it) => it !== 'constructor');

function drawDateText(dice: Dice): string {
  const day = oneOf(
    dice,
    '2030-01-05|2030-03-10|2030-11-03|2030-1-5|2030-01|2030|0001-01-01|+012030-01-05|1/5/2030|' +
      '01-05-2030|5-Jan-2030|Jan 5, 2030|Sat, 05 Jan 2030|Sat Jan 05 1850|2030.01.05|2030-13-01|7|',
  );
  const time = oneOf(dice, '|10:00|02:30:00|01:30:15.5|10:00:00.123456|24:00|1:05 PM|1:05am|25:00');
  const zone =
    oneOf(dice, '| ') +
    oneOf(dice, '|||||Z|z|UT|UTC|GMT|EST|pdt|CET|+01|-08|-5|+0530|-05:00|GMT+5:30|UTC-3|GMT-0500');
  const comment = oneOf(dice, '|||||| | (UTC)| (a (b) +01)| (open');
  const usual = `${day}${oneOf(dice, ' | |T|, ')}${time}${zone}${comment}`;
  return dice.pick([
    day + comment,
    `${time}${zone} ${day}${comment}`,
    `${time} ${day}${zone}`,
    usual,
    usual,
    usual,
  ]);
}

/** Returns an operation on dates, which describes itself and its outcome. */
function drawDateOperation(dice: Dice, isLegacy: boolean): () => string {
  const text = isLegacy
    ? oneOf(dice, '2030-01-05T10:00|1/5/2030 10:00') + oneOf(dice, '||Z|+05:30| EST')
    : drawDateText(dice);
  const numbers = dice.list(0, 6, () => dice.pick([dice.between(-5, 120), 0, 99, 2030]));
  const ms = dice.pick([
    dice.between(-6e6, 6e6) * 999_999,
    Date.UTC(2030, 10, 3, 6, 30),
    Number.NaN,
    -7e13,
    8.64e15,
  ]);
  const name = dice.pick(
    [...methods, ...times(5, () => 'setYear')].filter(
      (it) => !isLegacy || !/seconds|etYear/iu.test(it),
    ),
  );
  // This date exists before the step, like a constant of a module.
  const [early, isUnpacked] = [new Date(ms), dice.oneIn(2)];
  const wrapped: any = isLegacy ? text : dice.pick([[text], { [Symbol.toPrimitive]: () => text }]);
  const call = (): unknown => {
    let date: any = early;
    if (isLegacy) date = isUnpacked ? unpack({ $date: 0 }, 'date') : new Date(0);
    date.setTime(ms);
    return [
      Reflect.apply(date[name], date, name.startsWith('toLocale') ? ['de-DE'] : numbers),
      +new Date(date),
    ];
  };
  const parse = (): unknown => [Date.parse(text), +new Date(text), +new Date(wrapped)];
  const format = (): unknown => new Intl.DateTimeFormat('de-DE', { timeStyle: 'short' }).format(ms);
  const run = dice.oneIn(40)
    ? format
    : dice.pick([call, call, parse, parse, () => +Reflect.construct(Date, [1999, ...numbers])]);
  return () => {
    let result: unknown;
    const error = thrownBy(() => (result = run()));
    return `${text} ${ms} ${name}(${numbers.join()}): ${String(error ?? result)}`;
  };
}

const clocks: readonly (() => number)[] = [
  () => Date.now(),
  () => +new Date(),
  () => +new (class extends Date {})(),
  () => Date.parse(Date()),
  () => process.uptime() * 1_000,
  () => process.hrtime()[0] * 1_000,
  () => Number(process.hrtime.bigint() / 1_000_000n),
];
const randomSources: readonly (() => unknown)[] = [
  () => Math.random(),
  () => crypto.randomUUID(),
  () => crypto.getRandomValues(new Uint8Array(9)).join(),
];
const localReadings: readonly (() => unknown)[] = [
  () => new Date(2030, 1),
  () => new Date('2030-01-05T10:00'),
  () => Date.parse('1/5/2030'),
  () => new Date(0).getHours(),
  () => (unpack({ $date: 0 }, 'date') as Date).getDay(),
];

function checkSources(dice: Dice): void {
  const context = { at: 1_000 * dice.between(1e9, 2e9), seed: dice.between(0, 1e9) };
  const [enter, draw] = [
    dice.pick([enterSandbox, enterUtc, enterLocalTime]),
    dice.pick(randomSources),
  ];
  checkEqual('a repeated random()', inSandbox(context, '', random), inSandbox(context, '', random));
  checkEqual(
    'the time in a step',
    inSandbox(context, '', dice.pick([...clocks, now]), enter),
    context.at,
  );
  const drawn = (change: object, salt = 'a'): unknown[] =>
    inSandbox({ ...context, ...change }, salt, () => times(3, draw), enter);
  checkEqual(
    'the random values of a repeated step',
    drawn({ runsOnce: true, isSimulated: true }),
    drawn({}),
  );
  const values = [
    drawn({}),
    drawn({}, 'b'),
    drawn({ seed: -1 }),
    drawn({ at: 0 }),
    drawn({ runsOnce: true }),
    inSandbox(context, '', () => times(3, random)),
  ].flat();
  checkEqual('the number of distinct random values', new Set(values).size, values.length);
  check(
    /^.{14}4.{4}[89ab]/u.test(inSandbox(context, '', () => crypto.randomUUID())),
    'a UUID is malformed',
  );
  const trapped = thrownBy(() =>
    inSandbox(context, '', dice.pick([...clocks, ...randomSources, ...localReadings]), enterTraps),
  );
  checkEqual('the error of a trap', trapped?.name, 'NotDeterministic');
  const [text, classes] = [
    new Date(context.at).toISOString(),
    new Map<unknown, boolean>([[Date, true]]),
  ];
  checkEqual(
    'dates that no trap stops',
    inSandbox(context, '', () => [Date.parse(text), +new Date(text), +new Date(now())], enterTraps),
    times(3, () => context.at),
  );
  check(
    inSandbox(
      context,
      '',
      () => new Date().constructor === Date && classes.has(Date) && classes.get(Date)!,
    ),
    'a date is not recognized',
  );
}

export function playSandbox(dice: Dice): void {
  const { TZ: zone } = process.env;
  const platform = (): unknown[] => [
    Date,
    Math.random,
    Reflect.get(Date.prototype, 'getHours'),
    running.step,
    Reflect.get(performance, 'now'),
  ];
  const [before, isLegacy] = [platform(), dice.oneIn(3)];
  const operations = times(40, () => drawDateOperation(dice, isLegacy));
  try {
    process.env['TZ'] = 'UTC';
    const expected = operations.map((run) => run());
    process.env['TZ'] = dice.pick(['America/New_York', 'Asia/Kolkata']);
    checkEqual(
      'dates in a step',
      operations.map((run) =>
        inSandbox({ at: 0, seed: 0 }, '', run, isLegacy ? enterUtc : enterSandbox),
      ),
      expected,
    );
    times(3, () => checkSources(dice));
  } finally {
    if (zone === undefined) Reflect.deleteProperty(process.env, 'TZ');
    else process.env['TZ'] = zone;
  }
  checkEqual('the platform after steps', platform(), before);
}
