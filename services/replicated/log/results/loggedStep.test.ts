import { expect, it, onTestFinished } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { PackedInput } from '../../model/packing/packedInput.js';
import { Rejection, UnhandledActivityError } from '../../model/rejection.js';
import type { Step } from '../../step/stepRunner.js';
import { Backpressure, MissingState, StepTimeout } from '../../step/stepRunner.js';
import { stateJson } from '../../testSupport/stores.fixture.js';
import { decodeStep, recordStep } from './loggedStep.js';

const [kept, added] = [1, 2].map((number) => ({ number, event: 'payload' }));
const base = { address: 'm/k', text: stateJson(), timers: [kept], activities: [kept], release: 1 };
const step = { seed: 5, base, lastNumber: 1 } as unknown as Step;

/** Returns what a follower makes of the leader's outcome. */
function viaLog(value: unknown, hasThrown = false): any {
  const { logged } = recordStep(step, { hasThrown, value });
  return decodeStep(step, JSON.parse(JSON.stringify(logged))).value;
}

const draftWith = (fields: object) => ({
  ...base,
  lastNumber: 1,
  isChanged: true,
  handled: true,
  emitted: [],
  ...fields,
});

it.each([
  { isChanged: false, handled: false, edit: undefined },
  { isChanged: false, replyJson: '1' },
  { text: stateJson(1), replyJson: '1' },
  { timers: [], activities: [kept, added], lastNumber: 2 },
  { timers: [{ ...kept, event: 'other' }], activities: [] },
  { emitted: [{ type: 'a', at: new Date(1) }] },
  { failure: { timers: [], activities: [] }, reason: 'no' },
])('a follower gets a draft with %j', (fields) => {
  expect(viaLog(draftWith(fields))).toMatchObject(draftWith(fields));
});

it.each([
  [{}, undefined],
  [{ timers: [{ ...kept }, added] }, { timers: [1, added] }],
])('the log has only what %j has changed', (fields, details) => {
  const { logged } = recordStep(step, { hasThrown: false, value: draftWith(fields) });
  expect(logged.slice(2)).toEqual(details ? [details] : []);
});

it.each([
  new Backpressure('a', 'paused'),
  new StepTimeout('b'),
  new MissingState('c'),
  new UnhandledActivityError('d', { cause: new TypeError('inner') }),
  new Rejection('tooLarge', 'e'),
  Object.assign(new Error('f'), { name: 'Own', code: 'OWN', status: 7 }),
])('a follower gets the class and the fields of %s, and the leader its stack', (error) => {
  const partsOf = (it: any) => [
    it.constructor,
    it.name,
    it.message,
    it.reason,
    it.code,
    it.status,
    String(it.cause),
  ];
  expect(partsOf(viaLog(error, true))).toEqual(partsOf(error));
  expect(recordStep(step, { hasThrown: true, value: error }).value).toHaveProperty(
    'stack',
    error.stack,
  );
});

it('a long message keeps its start and its end', () => {
  const [start, end] = ['a', 'z'].map((letter) => letter.repeat(8 * 1_024));
  expect(['', 'middle'].map((middle) => viaLog(start + middle + end, true).message)).toEqual([
    `${start}${end}`,
    `${start}…${end}`,
  ]);
});

it('a result may have exactly the limit, in bytes of UTF-8', () => {
  const record = (replyJson: string) =>
    recordStep(step, { hasThrown: false, value: draftWith({ replyJson }) });
  onTestFinished(overrideLimits({ resultBytesMax: record('').bytes + 300 }));
  expect([100, 101].map((count) => record('€'.repeat(count)).hasThrown)).toEqual([false, true]);
});

it('the leader keeps a copy of what its machine may still change', () => {
  const timer = { ...added };
  const { value } = recordStep(step, { hasThrown: false, value: draftWith({ timers: [timer] }) });
  timer.event = 'changed';
  expect(value).toMatchObject({ timers: [added] });
});

const lines = Array.from({ length: 1_000 }, (_, n) => ({ article: `"€😀${n}`, n }));

it.each([
  ['a state that holds the input', new PackedInput({ lines }, 1), true],
  ['a state that has little of the input', new PackedInput(lines.slice(0, 9), 1), false],
  ['a start below feature level 10', { value: { lines }, from: 1 }, false],
])('the log repeats only what the command lacks: %s', (_, input, isShort) => {
  const start = { ...step, base: { ...step.base!, text: '' }, input };
  const text = stateJson({ total: 0, lines, note: null });
  const recorded = recordStep(start, { hasThrown: false, value: draftWith({ text }) });
  const decoded = decodeStep(start, JSON.parse(JSON.stringify(recorded.logged)));
  expect([recorded.value, decoded.value]).toMatchObject([{ text }, { text }]);
  expect(recorded.bytes < 200).toBe(isShort);
});

it('the stored ranges of a start count the characters of its packed input', () => {
  const input = new PackedInput(JSON.parse('{"b": "😀\\n", "1": {"$date": 5}}'), 1);
  const start = { ...step, base: { ...step.base!, text: '' }, input };
  const patch = ['{"status":"active","value":"a","context":{"at":', 5, 16, ',"s":', 21, 27, '}}'];
  expect(decodeStep(start, [23, patch, { usesInput: true }]).value).toMatchObject({
    text: '{"status":"active","value":"a","context":{"at":{"$date":5},"s":"😀\\n"}}',
  });
});

it('a step without a change logs nothing but its tag', () => {
  const value = draftWith({ isChanged: false, text: stateJson(1), lastNumber: 2 });
  expect(recordStep(step, { hasThrown: false, value }).logged.slice(1)).toEqual([[]]);
});

it('an unhandled error of an activity keeps the class and the data of a long cause', () => {
  const cause = Object.assign(new TypeError('long'.repeat(20_000)), { status: 7 });
  const decoded = viaLog(new UnhandledActivityError('outer', { cause }), true).cause;
  expect([decoded.constructor, decoded.status]).toEqual([TypeError, 7]);
});

it('instances without timers share one empty list', () => {
  const timersOf = () => viaLog(draftWith({ timers: [] })).timers;
  expect(timersOf()).toBe(timersOf());
});
