/**
 * Random values, errors and texts must survive every encoding as they pass through the log, in the
 * current form and in the earlier ones. A value with one part that is not data must be refused.
 */

import { thrownBy } from '../../../../properties/evidence/searches/components/checks.js';
import {
  around,
  times,
  withLimits,
} from '../../../../properties/evidence/searches/components/draws.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { legacyEncodingOf } from '../../log/legacy/legacyEntries.js';
import { decodeStep, recordStep } from '../../log/results/loggedStep.js';
import { clipEvent } from '../../reads/listing/instanceSummary.js';
import { Backpressure, MissingState, StepTimeout } from '../../step/stepRunner.js';
import { stateJson } from '../../testSupport/stores.fixture.js';
import { Rejection, UnhandledActivityError } from '../rejection.js';
import { packErrorData, withErrorData } from './errorData.js';
import {
  copierOf,
  copyJson,
  copyPacked,
  currentEncoding,
  depthMax,
  pack,
  setEncoding,
  unpack,
} from './pack.js';
import { plainDataExtension, withErrors } from './packExtensions.js';
import { packError, unpackError } from './packedState.js';
import { withBarePaths, withBareTags, withBufferPaths, withBuffers } from './tagPaths.js';
import { applyPatch, createPatch } from './textPatch.js';

/** Returns a value, and what the semantics `rules` make of it. */
function drawValue(dice: Dice, level: number, depth: number): [any, any] {
  if (depth === 0 || dice.oneIn(4)) {
    const bytes = Uint8Array.from(dice.list(0, 4, () => dice.between(0, 255)));
    if (dice.oneIn(5)) return [Buffer.from(bytes), level < 5 ? bytes : Buffer.from(bytes)];
    const leaf = dice.pick([
      null,
      undefined,
      true,
      0,
      -0,
      1.5,
      Number.NaN,
      -Infinity,
      '',
      'é\ud800',
      -99n,
      new Date(bytes[0] ?? 0),
      bytes,
    ]);
    return [leaf, leaf];
  }
  const names = dice.subset(0, 3, ['a', '0', '$map', '$buffer', '$bytes', '$object']);
  const [parts, shape] = [names.map(() => drawValue(dice, level, depth - 1)), dice.between(0, 4)];
  const keepsBare = level >= 7 && !(names.length === 1 && names[0]!.startsWith('$'));
  const build = (side: number): unknown => {
    const [items, pairs] = [
      parts.map((it) => it[side]),
      names.map((name, n) => [name, parts[n]![side]] as const),
    ];
    const record = Object.fromEntries(pairs);
    return (
      [items, new Set(items), new Map(pairs), record][shape] ??
      (side === 0 || keepsBare ? Object.setPrototypeOf(record, null) : record)
    );
  };
  return [build(0), build(1)];
}

function checkRoundTrip(dice: Dice): void {
  const level = dice.pick([4, 6, 7, 7]);
  const [value, expected] = drawValue(dice, level, 3);
  const packed = pack(
    Object.assign(dice.pick([{}, Object.create(null)]), { type: 'e', value }),
    'event',
  );
  const [json, copier] = [JSON.stringify(packed), copierOf(value, 'value', withErrors)];
  let command = copyJson(withBufferPaths(withBarePaths({ event: packed })));
  if (level >= 5) command = withBuffers(command);
  if (level < 7)
    checkEqual('an event for other programs', unpack(command.event, 'event'), {
      type: 'e',
      value: expected,
    });
  if (level >= 7) command = withBareTags(command);
  setEncoding(level < 7 ? legacyEncodingOf(level) : currentEncoding);
  try {
    checkEqual(`the event ${json}`, unpack(command.event, 'event'), { type: 'e', value: expected });
    checkEqual('a copy', copier(), expected);
  } finally {
    setEncoding(currentEncoding);
  }
  checkEqual('an event after its encoding', JSON.stringify(copyPacked(packed)), json);
  const lengthMax = dice.pick([0, 9, around(dice, json.length)]);
  checkEqual(
    'a clipped event',
    clipEvent(packed, lengthMax),
    json.length <= lengthMax ? packed : { type: 'e' },
  );
}

function checkRefusals(dice: Dice): void {
  const bury = (value: unknown, depth = dice.between(0, 3)): unknown =>
    depth === 0 ? value : bury(dice.oneIn(2) ? [1, value] : { value }, depth - 1);
  const [ownProto, Base] = [
    JSON.parse('{"__proto__":1}'),
    dice.pick<any>([Object, Array, Map, Set, Date, Uint8Array]),
  ];
  const alien = dice.pick([
    () => {},
    Symbol('s'),
    { [Symbol('s')]: 1 },
    Object.assign([], { 1: 1 }),
    ownProto,
    1_000n,
    new (class extends Base {})(),
  ]);
  checkEqual(
    'the error for no data',
    thrownBy(() => pack(bury(alien), 'value', plainDataExtension))?.name,
    'NotPackable',
  );
  const tag = dice.pick([
    '$map',
    '$set',
    '$date',
    '$bytes',
    '$buffer',
    '$bigint',
    '$number',
    '$object',
    '$other',
  ]);
  const malformed = dice.pick([
    { [tag]: true },
    { [tag]: '?' },
    { $map: [[1]] },
    { $bigint: '1000' },
    ownProto,
    JSON.parse('['.repeat(401) + ']'.repeat(401)),
  ]);
  checkEqual(
    'the error for malformed data',
    thrownBy(() => unpack(bury(malformed), 'value', withErrors))?.name,
    'NotPackable',
  );
  const depth = around(dice, depthMax);
  checkEqual(
    'whether a deep value is accepted',
    !thrownBy(() => pack(bury(0, depth), 'value')),
    depth <= depthMax,
  );
}

const step = { address: 'm/k', event: null, seed: 0, base: undefined, lastNumber: 0 };

function checkErrors(dice: Dice): void {
  const fields = Object.fromEntries(
    dice
      .subset(0, 3, ['code', 'cause', 'errors', 'detail'])
      .map((name) => [name, dice.oneIn(3) ? 'text' : drawValue(dice, 7, 1)[1]]),
  );
  const error = Object.assign(
    new (dice.pick([Error, TypeError]))('no'),
    fields,
    dice.oneIn(2) && { name: 'Own' },
    { run: () => {} },
  );
  const essenceOf = ({ name, message, code, cause, errors, detail }: any): unknown => [
    name,
    message,
    code,
    cause,
    errors,
    detail,
  ];
  const logged = (value: unknown): any =>
    decodeStep(step, copyJson(recordStep(step, { hasThrown: true, value }).logged)).value;
  if (dice.oneIn(3)) error['self'] = error;
  const copies = [
    unpackError(copyJson(pack(error, 'error', withErrors))),
    unpackError({ ...(packError(error) as object), ...packErrorData(error) }),
    unpack(pack(error, 'error', plainDataExtension), 'error'),
    logged(error),
    logged(new UnhandledActivityError('', { cause: error })).cause,
  ];
  checkEqual(
    'the copies of an error',
    copies.map(essenceOf),
    copies.map(() => essenceOf(error)),
  );
  if (error.name !== 'Own')
    check(copies[0] instanceof error.constructor, 'an error loses its class');
  const own: any = dice.pick([
    new Backpressure('no', 'unfit'),
    new StepTimeout('no'),
    new MissingState('no'),
    new Rejection('tooLarge', 'no'),
    error,
  ]);
  checkEqual(
    'the class of an error',
    [logged(own).constructor, logged(own).reason],
    [own.constructor, own.reason],
  );
  const text = `no ${dice.between(0, 9)}`;
  checkEqual(
    'a thrown text',
    [logged(text), unpackError(text), unpackError(packError(text))].map((it) => it.message),
    [text, text, text],
  );
  const data = { a: 'x'.repeat(2_040), b: 'x'.repeat(around(dice, 2_040)) };
  checkEqual(
    'the fields within 4,096 characters',
    Object.keys(withErrorData(new Error(), packErrorData(data).dataJson)),
    data.b.length > 2_040 ? ['a'] : ['a', 'b'],
  );
}

function checkPatch(dice: Dice): void {
  const word = (): string =>
    `${dice.between(0, 1e9)}${dice.pick(['😀', '😁', '🈀', 'x'.repeat(30)])}`;
  const words = dice.list(0, dice.pick([3, 300]), word);
  const [before, editCount] = [stateJson(words), dice.between(0, 3)];
  for (const at of times(editCount, () => dice.between(0, words.length)))
    words.splice(
      at,
      dice.between(0, 2),
      dice.oneIn(2) ? word() : (words[at] ?? '').replace(/[😁🈀]/u, '😀'),
    );
  const [after, base] = [
    stateJson(words),
    { address: 'm/k', text: before, timers: [], activities: [], release: 1 },
  ];
  const patch = createPatch(before, after).map((it) =>
    typeof it === 'string' ? Buffer.from(it).toString() : it,
  );
  checkEqual('a patched text', applyPatch(before, patch), after);
  check(editCount > 1 || JSON.stringify(patch).length < 200, 'a small change has a large patch');
  const value = {
    ...base,
    text: after,
    isChanged: true,
    handled: true,
    lastNumber: 0,
    emitted: [],
  };
  const record = () => recordStep({ ...step, base }, { hasThrown: false, value });
  const bytes = Buffer.byteLength(JSON.stringify(record().logged));
  const resultBytesMax = Math.max(150, around(dice, bytes));
  withLimits({ resultBytesMax }, () =>
    checkEqual('whether a result is too large', record().hasThrown, bytes > resultBytesMax),
  );
}

export function playValues(dice: Dice): void {
  withLimits({ bigintDigitsMax: 3 }, () => {
    times(5, () => checkRoundTrip(dice));
    for (const play of [checkRefusals, checkErrors, checkPatch]) play(dice);
  });
}
