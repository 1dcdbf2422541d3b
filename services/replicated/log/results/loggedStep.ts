/**
 * The form in which the log records the result of a step: a draft as its difference from the
 * instance before the step or from the input of a start, a JSON value, or an error.
 */

import type { EventObject } from 'xstate';
import type { RejectionReason, SchemaIssue } from '../../../../actors/raftError.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import { isSameList } from '../../../../machines/basics/arrays.js';
import { limits } from '../../model/limits.js';
import { packErrorData, withErrorData } from '../../model/packing/errorData.js';
import { type Packed, pack, unpack } from '../../model/packing/pack.js';
import { PackedInput } from '../../model/packing/packedInput.js';
import { applyPatch, createPatch, type TextPatch } from '../../model/packing/textPatch.js';
import { Rejection, SchemaRejection, UnhandledActivityError } from '../../model/rejection.js';
import { type Activity, emptyList, type Timer } from '../../model/state/instance.js';
import {
  patchSettings,
  patchText,
  type StateText,
  textIn,
  withText,
} from '../../model/state/patchedText.js';
import { headOf } from '../../model/state/stateText.js';
import type { Draft } from '../../model/stepResult.js';
import {
  Backpressure,
  type MachineStep,
  MissingState,
  type Step,
  StepTimeout,
} from '../../step/stepRunner.js';

/** `tag` is the check number of the step times 4, plus 2 if it changed and 1 if it was handled. */
export type LoggedStep = readonly [tag: number, patch: TextPatch, details?: Details];

/** Each field is absent if the step has left it as it was. */
interface Details extends Pick<Draft, 'failure' | 'reason'> {
  /** A number stands for the unchanged timer or activity with that number. */
  timers?: readonly (Timer | number)[];
  activities?: readonly (Activity | number)[];
  lastNumber?: number;
  emitted?: readonly Packed[];
  replyJson?: string;
  outcomeCount?: number;
  value?: unknown;
  error?: LoggedError;
  /** The ranges of the patch are those of the JSON of the start's input. */
  usesInput?: true;
  /** The step uses up the budget of its entry. */
  isLast?: true;
}

/** The classes of errors on which the bookkeeping acts. The keys are stored. */
const errorClasses = {
  wait: Backpressure,
  timeout: StepTimeout,
  missingState: MissingState,
  activity: UnhandledActivityError,
  type: TypeError,
  other: Error,
} as const;

interface LoggedError {
  readonly kind: keyof typeof errorClasses;
  readonly name: string;
  readonly message: string;
  readonly code?: string;
  readonly cause?: LoggedError;
  /** Set for an error of the library. */
  readonly reason?: RejectionReason;
  readonly issues?: readonly SchemaIssue[];
  /** The data fields of a machine's error. */
  readonly dataJson?: string;
}

/** What a step has returned or thrown. */
export interface StepOutcome {
  readonly hasThrown: boolean;
  readonly value: unknown;
}

export function resultOf({ hasThrown, value }: StepOutcome): unknown {
  if (hasThrown) throw value;
  return value;
}

/** The error of a step whose result the log does not have. Its cause tries again later. */
export function missingResult(): Backpressure {
  return new Backpressure('the log entry has no room for this step; try again later');
}

/** The leader's outcome of a step, which equals what the other servers decode from `logged`. */
export interface RecordedStep extends StepOutcome {
  readonly logged: LoggedStep;
  /** The size of `logged` in the log, or an upper bound for a short one. */
  readonly bytes: number;
}

/** Returns the step with the leader's decision that the rest of its batch must be sent again. */
export function asLastStep(recorded: RecordedStep): RecordedStep {
  const [tag, patch, details] = recorded.logged;
  return { ...recorded, logged: [tag, patch, { ...details, isLast: true }] };
}

/** Carries out the decision of {@link asLastStep}. */
export function chargeStep(store: { work: number }, logged: LoggedStep): void {
  if (logged[2]?.isLast === true) store.work += limits.workPerEntryMax;
}

const nonAscii = /[^ -~]/u;
/** A result that is certainly no larger than this is not encoded to measure it. */
const estimatedBytesMax = 512;
const checkCount = 2 ** 11;
const messageLengthMax = 16 * 1024;

const tagOf = ({ seed }: Step): number => 4 * (seed % checkCount);

/** Whether a logged result was computed for this step. */
export function belongsTo([tag]: LoggedStep, step: Step): boolean {
  return (tag & ~3) === tagOf(step);
}

/** Encodes the outcome of a step. A result that is too large for the log becomes an error. */
export function recordStep(step: Step, { hasThrown, value }: StepOutcome): RecordedStep {
  const draft = hasThrown || step.base === undefined ? undefined : (value as Draft);
  let logged: LoggedStep;
  let bytes: number;
  try {
    const other = hasThrown ? { error: encodeError(value) } : { value };
    logged = draft === undefined ? [tagOf(step), emptyList, other] : encodeDraft(step, draft);
    bytes = logged.length > 2 ? Infinity : bytesMaxOf(logged[1]);
    if (bytes <= Math.min(estimatedBytesMax, limits.resultBytesMax))
      return { hasThrown, value: decodeStep(step, logged, draft).value, logged, bytes };
    const [tag, patch, details] = logged;
    const detailsJson = details && JSON.stringify(details);
    bytes = byteLengthOf(JSON.stringify([tag, patch]));
    if (detailsJson !== undefined) bytes += 1 + byteLengthOf(detailsJson);
    if (bytes > limits.resultBytesMax)
      throw new Rejection(
        'tooLarge',
        `a step produced ${bytes} bytes; the limit is ${limits.resultBytesMax}`,
      );
    // The machine may still change the objects that it has passed to a timer or an activity.
    if (detailsJson !== undefined) logged = [tag, patch, JSON.parse(detailsJson) as Details];
  } catch (error) {
    return recordStep(step, { hasThrown: true, value: error });
  }
  const decoded = decodeStep(step, logged, draft).value;
  if (hasThrown) (decoded as Error).stack = textOf(value, 'stack') ?? '';
  return { hasThrown, value: decoded, logged, bytes };
}

function byteLengthOf(json: string): number {
  return nonAscii.test(json) ? encoder.encode(json).length : json.length;
}

/** A patch's texts are parts of JSON, so a character takes at most three bytes. */
function bytesMaxOf(patch: TextPatch): number {
  let bytes = 10;
  for (const part of patch) bytes += typeof part === 'string' ? 3 * part.length + 3 : 8;
  return bytes;
}

function encodeDraft(step: Step, draft: Draft): LoggedStep {
  const { isChanged, handled, timers, activities, lastNumber, emitted, failure, reason } = draft;
  const base = step.base!;
  const tag = tagOf(step) + 2 * Number(isChanged) + Number(handled);
  const { replyJson } = draft;
  if (!isChanged)
    return replyJson === undefined ? [tag, emptyList] : [tag, emptyList, { replyJson }];
  let details: Details | undefined = failure && { failure, reason };
  if (!isSameList(timers, base.timers)) (details ??= {}).timers = encodeList(timers, base.timers);
  if (!isSameList(activities, base.activities))
    (details ??= {}).activities = encodeList(activities, base.activities);
  if (lastNumber !== step.lastNumber) (details ??= {}).lastNumber = lastNumber;
  if (emitted.length > 0) (details ??= {}).emitted = emitted.map((event) => pack(event, 'event'));
  if (replyJson !== undefined) (details ??= {}).replyJson = replyJson;
  if (draft.outcomeCount !== undefined) (details ??= {}).outcomeCount = draft.outcomeCount;
  const { edit } = draft;
  const isKnown = edit?.after === textIn(draft) && edit.before === textIn(base);
  const fromInput = isKnown ? undefined : patchOfInput(step, draft);
  if (fromInput !== undefined) return [tag, fromInput, { ...details, usesInput: true }];
  const patch = isKnown ? edit.patch : createPatch(base.text, draft.text);
  return details === undefined ? [tag, patch] : [tag, patch, details];
}

/** Below feature level 10, and for a child, a start has no such input. */
function packedInputOf(step: Step): PackedInput | undefined {
  const { input } = step as MachineStep;
  return input instanceof PackedInput ? input : undefined;
}

/** Describes a long first state by its input, which the log has already, if that saves half. */
function patchOfInput(step: Step, draft: Draft): TextPatch | undefined {
  const input = packedInputOf(step);
  if (input === undefined || draft.text.length < patchSettings.lengthMin) return undefined;
  const patch = createPatch(input.jsonText(), draft.text);
  // Both sides count three bytes for each character.
  return bytesMaxOf(patch) < (3 * draft.text.length) / 2 ? patch : undefined;
}

const noDetails: Details = {};

/** `own` is the draft on the server that computed it. Only that server has its side effects. */
export function decodeStep(step: Step, logged: LoggedStep, own?: Draft): StepOutcome {
  const [tag, patch, details = noDetails] = logged;
  const { base } = step;
  if (details.error !== undefined) return { hasThrown: true, value: decodeError(details.error) };
  if (base === undefined) return { hasThrown: false, value: details.value };
  const isChanged = (tag & 2) !== 0;
  const before = textIn(base);
  const usesInput = details.usesInput === true;
  let text = before;
  if (usesInput) text = own?.text ?? applyPatch(packedInputOf(step)!.jsonText(), patch);
  else if (isChanged) text = textAfter(before, patch, own);
  const draft: Omit<Draft, 'text'> = {
    address: base.address,
    timers: decodeList(details.timers, base.timers),
    activities: decodeList(details.activities, base.activities),
    release: base.release,
    failure: details.failure,
    reason: details.reason,
    state: headOf(text),
    lastNumber: details.lastNumber ?? step.lastNumber,
    isChanged,
    handled: (tag & 1) !== 0,
    replyJson: details.replyJson,
    outcomeCount: details.outcomeCount,
    emitted: details.emitted?.map((event) => unpack(event, 'event') as EventObject) ?? emptyList,
    effects: own?.effects ?? emptyList,
    activityEvents: own?.activityEvents ?? emptyList,
    speculated: undefined,
    edit: isChanged && !usesInput ? { before, after: text, patch } : undefined,
  };
  return { hasThrown: false, value: withText(draft, text) };
}

function textAfter(before: StateText, patch: TextPatch, own: Draft | undefined): StateText {
  if (own === undefined) return patchText(before, patch);
  const text = textIn(own);
  const isReady = typeof text !== 'string' || before.length < patchSettings.lengthMin;
  return isReady ? text : patchText(before, patch);
}

function encodeList<T extends Timer | Activity>(items: readonly T[], before: readonly T[]) {
  return items.map((item): T | number => {
    const old = before.find(({ number }) => number === item.number);
    const isSame = old === item || (old && JSON.stringify(old) === JSON.stringify(item));
    return isSame === true ? item.number : item;
  });
}

function decodeList<T extends Timer | Activity>(
  items: readonly (T | number)[] | undefined,
  before: readonly T[],
): readonly T[] {
  if ((items ?? before).length === 0) return emptyList;
  const decode = (item: T | number): T =>
    typeof item === 'number' ? before.find(({ number }) => number === item)! : item;
  return items?.map(decode) ?? before;
}

function encodeError(thrown: unknown): LoggedError {
  const kinds = Object.keys(errorClasses) as LoggedError['kind'][];
  const kind = kinds.find((name) => thrown instanceof errorClasses[name]) ?? 'other';
  const code = textOf(thrown, 'code');
  const isObject = Object(thrown) === thrown;
  return {
    kind,
    name: textOf(thrown, 'name') ?? 'Error',
    message: isObject
      ? (textOf(thrown, 'message') ?? 'the machine threw an object')
      : shorten(String(thrown)),
    ...(code !== undefined && { code }),
    ...detailsOf(thrown),
  };
}

function detailsOf(thrown: unknown): Pick<LoggedError, 'cause' | 'reason' | 'issues' | 'dataJson'> {
  if (thrown instanceof SchemaRejection) return { issues: thrown.issues };
  if (thrown instanceof UnhandledActivityError) return { cause: encodeError(thrown.cause) };
  return thrown instanceof Rejection ? { reason: thrown.reason } : packErrorData(thrown);
}

/** Reads a field of a thrown value, which may be anything. */
function textOf(thrown: unknown, name: string): string | undefined {
  try {
    const text: unknown = Reflect.get(Object(thrown), name);
    return typeof text === 'string' ? shorten(text) : undefined;
  } catch {
    return undefined;
  }
}

/** Keeps the end of a long text too, because it has the remedy or the stack frames. */
function shorten(text: string): string {
  const half = messageLengthMax / 2;
  return text.length <= messageLengthMax ? text : `${text.slice(0, half)}…${text.slice(-half)}`;
}

function decodeError(logged: LoggedError): Error {
  const { name, message, code, dataJson } = logged;
  const fields = { name, ...(code !== undefined && { code }), stack: `${name}: ${message}` };
  return withErrorData(Object.assign(createError(logged), fields), dataJson);
}

function createError({ kind, message, cause, reason, issues }: LoggedError): Error {
  if (issues !== undefined) return new SchemaRejection(message, issues);
  if (kind === 'wait') return new Backpressure(message, reason);
  if (kind === 'timeout') return new StepTimeout(message);
  if (kind === 'other' && reason !== undefined) return new Rejection(reason, message);
  return new errorClasses[kind](message, cause && { cause: decodeError(cause) });
}
