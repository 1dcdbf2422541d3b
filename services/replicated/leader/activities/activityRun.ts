/**
 * Runs one claimed activity, on the leader or a worker. The events that it sends (its reports)
 * are proposed to the log in order, followed by its outcome. Each proposal is retried until it has
 * taken effect.
 */

import type { AnyActorLogic, EventObject } from 'xstate';
import { supports } from '../../../../actors/capabilities.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { withLazyFields } from '../../../../actors/wire/lazyFields.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import { isPromiseLogic } from '../../../../machines/xstate/xstateInternals.js';
import type { ErrorDescription } from '../../../platform/operations/admin/actorAdmin.js';
import { type InvokedActivity, idempotencyKeyOf } from '../../log/applying/activityClaims.js';
import { type AbortCode, abortMessages } from '../../model/abortReason.js';
import { limits } from '../../model/limits.js';
import {
  copyJson,
  type Extension,
  type Packed,
  packJson,
  unpack,
} from '../../model/packing/pack.js';
import { plainDataExtension, withErrors } from '../../model/packing/packExtensions.js';
import { packError } from '../../model/packing/packedState.js';
import { withErrorClasses, withoutLargeFields } from '../../model/packing/storedErrors.js';
import { type Activity, parseAddress } from '../../model/state/instance.js';
import { type Delivery, unpackActivityInput } from '../../model/stepResult.js';
import type {
  ActivityReport,
  LogicReport,
  ProgressReport,
  SettleCommand,
  SystemCommand,
} from '../../model/systemCommand.js';
import { isTracing, type OpenSpan, type SpanError, startSpan } from '../../model/tracing.js';
import { errorLengthMax } from '../../reads/listing/instanceSummary.js';
import { runDetached } from '../../sandbox/nodeActivityScope.js';
import {
  type ActivityCall,
  type ActivityDefinition,
  activityDefinitionOf,
  type InstanceCall,
  type InvokingInstance,
  logicNameOf,
  pauseMsOf,
  retryDelayMs,
  withInstance,
} from '../../step/activity.js';
import { endedError, type Progress, progressFunctions, withProgress } from '../../step/progress.js';
import { isInDoubt } from './doubt.js';
import { runLogic } from './runLogic.js';
import { storablePartsOf } from './storableParts.js';

export type ActivityOutcome = { readonly output: unknown } | { readonly error: unknown };

export interface EndedAttempt {
  readonly address: string;
  /** The name of the activity's logic. */
  readonly activity: string;
  readonly attempt: number;
  readonly durationMs: number;
  readonly failure:
    | { readonly thrown: unknown; readonly message: string; readonly retryInMs: number | undefined }
    | undefined;
}

export interface RunOptions {
  readonly onAttemptEnded: (attempt: EndedAttempt) => void;
  /** Receives the errors of `retry.when`. */
  readonly onActionError?: ((error: unknown, address: string) => void) | undefined;
  /** Returns the instance at an address, as the code names it. Default: its stored name. */
  readonly instanceAt?: (address: string) => InvokingInstance;
  readonly clock: Clock;
  /** Returns the log's version of the step semantics. */
  readonly getSemanticsLevel: () => number;
  /** Returns the latest known record of an activity, unless it has ended. */
  readonly findActivity: (number: number) => Activity | undefined;
  /** Proposes an outcome or a report, and calls `onSettled` once it is applied or lost. */
  readonly propose: (command: SystemCommand, onSettled: () => void) => void;
  /** Set by a search. Returns whether it takes over the attempt, which otherwise runs as usual. */
  readonly intercept?: ((attempt: OfferedAttempt) => boolean) | undefined;
}

export interface OfferedAttempt {
  readonly pending: InvokedActivity;
  readonly logic: AnyActorLogic;
  readonly call: InstanceCall;
  readonly done: (outcome: ActivityOutcome) => void;
  /** The clock of the server or the worker. */
  readonly clock: Clock;
}

/** Why an attempt has ended, if its function has neither returned nor thrown. */
type Limit = 'key' | 'interruptionsMax' | 'timeoutMs';

interface QueuedReport {
  report: ActivityReport;
  /** Set for progress: the caller's promise, and the functions that settle it. */
  stored?: Promise<void>;
  resolve?: () => void;
  reject?: (reason: unknown) => void;
}

/** An activity fails once this many of the events that it has sent are waiting to enter the log. */
const waitingReportsMax = 10_000;
/** How many fields are tried of a thrown object that cannot be stored as a whole. */
const thrownFieldsMax = 64;
const reportsPerCommandMax = 64;
const reportsLengthMax = 1024 * 1024;

export class ActivityRun {
  readonly token: number;
  /** Replaced if the run outlives the leadership of its server. */
  propose: RunOptions['propose'];
  readonly #options: RunOptions;
  readonly #pending: InvokedActivity;
  readonly #logic: AnyActorLogic | undefined;
  readonly #definition: ActivityDefinition | undefined;
  /** Aborts the current attempt. Undefined while no attempt is running. */
  #abortController: AbortController | undefined;
  #cancelTimer: Cancel | undefined;
  #attemptStartMs = 0;
  #progressMs = 0;
  #span: OpenSpan | undefined;
  #sendToLogic: ((event: EventObject) => void) | undefined;
  readonly #reports: QueuedReport[] = [];
  #appliedReportCount = 0;
  #outcome: SettleCommand | undefined;
  #isProposing = false;
  #isStopped = false;
  #stopReason: Error | undefined;

  /**
   * `logic` is undefined if this version of the machine lacks the activity. With a `refusal`, the
   * activity fails for good, and its function is not called.
   */
  constructor(
    options: RunOptions,
    pending: InvokedActivity,
    logic: AnyActorLogic | undefined,
    refusal?: Error,
  ) {
    this.#options = options;
    this.propose = options.propose;
    // The whole instance would keep its state on the heap for as long as the activity runs.
    this.#pending = { ...pending, instance: { address: pending.instance.address } };
    this.#logic = logic;
    this.#definition = activityDefinitionOf(logic);
    this.token = pending.activity.claim!.token;
    options.clock.defer(() => this.#runAttempt(refusal));
  }

  /** Passes an event to the `receive` listener of a `fromCallback` actor. */
  send(event: EventObject): void {
    this.#options.clock.defer(
      () => this.#abortController && this.#runUserCode(() => this.#sendToLogic?.(event)),
    );
  }

  /** The activity as it was when the run began. */
  get invoked(): InvokedActivity {
    return this.#pending;
  }

  stop(code: AbortCode, message: string = abortMessages[code]): void {
    const controller = this.#abortController;
    this.#isStopped = true;
    this.#abortController = undefined;
    this.#cancelTimer?.();
    this.#endSpan({ name: 'Error', code, message });
    if (controller === undefined && this.#reports.length === 0) return;
    const reason = Object.assign(new Error(message), { code });
    this.#stopReason = reason;
    this.#options.clock.defer(() => {
      this.#runUserCode(() => controller?.abort(reason));
      for (const { reject } of this.#reports.splice(0)) reject?.(reason);
    });
  }

  /** Notes that the log has applied this many of the run's reports. */
  confirm(reportCount: number): void {
    const count = Math.max(0, reportCount - this.#appliedReportCount);
    this.#appliedReportCount += count;
    if (count > 0) this.#progressMs = this.#options.clock.monotonicMs();
    for (const { resolve } of this.#reports.splice(0, count)) resolve?.();
  }

  /**
   * Whether this is XState's own logic, such as `fromPromise`, rather than an `activity()`. Version
   * 0.2.0 of this package rejects machines that use such logic.
   */
  get #isPlainLogic(): boolean {
    return this.#logic !== undefined && this.#definition === undefined;
  }

  get #displayName(): string {
    return `activity ${this.#pending.activity.id} of ${this.#pending.instance.address}`;
  }

  #runUserCode<T>(run: () => T): T {
    const span = this.#span;
    return runDetached(span === undefined ? run : () => span.activate(run), this.#displayName);
  }

  #startSpan({ id, attempt }: ActivityCall): void {
    const { activity, instance } = this.#pending;
    const name = `activity ${logicNameOf(activity.source)}`;
    const attributes = { ...parseAddress(instance.address), id, attempt };
    this.#span = runDetached(() => startSpan(name, activity.trace, attributes));
  }

  #endSpan(error: SpanError | undefined): void {
    this.#span?.end(error);
    this.#span = undefined;
  }

  #runAttempt(refusal?: Error): void {
    if (this.#isStopped) return;
    const { clock, instanceAt = parseAddress } = this.#options;
    const { activity, instance } = this.#pending;
    const controller = new AbortController();
    this.#abortController = controller;
    this.#attemptStartMs = this.#progressMs = clock.monotonicMs();
    const done = (outcome: ActivityOutcome) =>
      this.#abortController === controller && this.#finish(outcome);
    if (this.#logic === undefined) {
      return void done({ error: new Error(`${this.#displayName} is not defined in this version`) });
    }
    if (refusal !== undefined) return this.#finish({ error: refusal }, 'key');
    const { interruptions = 0, number, checkpoint } = activity;
    if (interruptions >= (this.#definition?.interruptionsMax ?? limits.interruptionsMax)) {
      const [lost, crashed] = activity.claim!.worker ? ['process', 'worker'] : ['leader', 'server'];
      const reason = `was interrupted ${interruptions} times by the loss of its ${lost}`;
      const error = new Error(`${this.#displayName} ${reason}; it may be crashing the ${crashed}`);
      const fields = { name: 'InterruptedError', code: 'ACTIVITY_INTERRUPTED', outcome: 'unknown' };
      return this.#finish({ error: Object.assign(error, fields) }, 'interruptionsMax');
    }
    // The user's code calls this, and the server must not go on in that code's async context.
    const report = (kind: LogicReport['kind'], value: unknown) =>
      this.#abortController === controller &&
      runDetached(() => this.#report(() => this.#packReport(kind, value)));
    const relay = (delivery: Delivery) => report('delivery', delivery);
    const progress = progressFunctions((read) => {
      const queued =
        this.#abortController === controller &&
        runDetached(() => this.#report(() => this.#packProgress(read())));
      return queued
        ? queued.stored!
        : Promise.reject(this.#stopReason ?? endedError(controller.signal));
    });
    let input: unknown;
    let saved: unknown;
    try {
      // Pass copies, so that the activity cannot mutate the replicated state.
      if (activity.input !== undefined)
        input = unpackActivityInput(copyJson(activity.input), relay);
      saved = checkpoint && unpack(copyJson(checkpoint.value), 'checkpoint', withErrorClasses);
    } catch (error) {
      return void done({ error });
    }
    const callFields: Omit<ActivityCall, 'signal'> = {
      input,
      token: this.token,
      id: idempotencyKeyOf(activity, instance),
      attempt: activity.attempt ?? 1,
    };
    withProgress(callFields, progress, saved);
    withInstance(callFields, instanceAt(instance.address));
    // Node creates the signal when it is first read, which costs as much as the rest of an attempt.
    const call = withLazyFields<InstanceCall>(callFields, ['signal'], () => controller.signal);
    const [pending, logic] = [this.#pending, this.#logic];
    if (isTracing()) this.#startSpan(call);
    const isTakenOver = () =>
      this.#options.intercept?.({ pending, logic, call, done, clock }) === true;
    if (this.#definition === undefined) {
      // A callback or an observable may outlive many leaders without harming any.
      if (interruptions > 0) {
        this.#cancelTimer = clock.schedule(limits.stableAttemptMs, () =>
          this.propose({ kind: 'stable', number, token: this.token }, () => {}),
        );
      }
      if (isTakenOver()) return;
      this.#sendToLogic = this.#runUserCode(() =>
        runLogic(logic, call, {
          onReport: report,
          onDone: (output) => runDetached(() => done({ output })),
          onError: (error) => runDetached(() => done({ error })),
        }),
      );
      return;
    }
    const { work, timeoutMs } = this.#definition;
    if (timeoutMs === undefined) this.#watchProgress(limits.attemptSilenceMsMax);
    else if (timeoutMs !== Infinity) {
      this.#cancelTimer = clock.schedule(timeoutMs, () =>
        this.#timeOut(`timed out after ${timeoutMs} ms`, 'timeoutMs'),
      );
    }
    if (isTakenOver()) return;
    // Call `work` inside a promise, so that a synchronous throw is reported like a rejection.
    this.#runUserCode(() => new Promise((resolve) => resolve(work(call)))).then(
      (output) => done({ output }),
      (error: unknown) => done({ error }),
    );
  }

  /** An attempt whose reports wait for the log is not to blame for its silence. */
  #watchProgress(delayMs: number): void {
    const [{ clock }, { attemptSilenceMsMax }] = [this.#options, limits];
    const checkedMs = this.#progressMs;
    this.#cancelTimer = clock.schedule(delayMs, () => {
      if (this.#reports.length > 0) this.#progressMs = clock.monotonicMs();
      if (this.#progressMs === checkedMs)
        this.#timeOut(`reported no progress for ${attemptSilenceMsMax} ms, and has no timeoutMs`);
      else
        this.#watchProgress(
          Math.max(0, this.#progressMs + attemptSilenceMsMax - clock.monotonicMs()),
        );
    });
  }

  #timeOut(problem: string, limit?: Limit): void {
    const fields = { name: 'TimeoutError', code: 'ACTIVITY_TIMEOUT', outcome: 'unknown' };
    const error = Object.assign(new Error(`${this.#displayName} ${problem}`), fields);
    this.#failAttempt(error, error, limit);
  }

  /** Fails the current attempt, although the activity's function is still running. */
  #failAttempt(error: unknown, reason: unknown, limit?: Limit): void {
    const controller = this.#abortController;
    this.#finish({ error }, limit);
    this.#runUserCode(() => controller?.abort(reason));
  }

  /** Queues a report, or fails the attempt. */
  #report(create: () => ActivityReport): QueuedReport | undefined {
    let report: ActivityReport;
    try {
      if (this.#reports.length >= waitingReportsMax) {
        throw new Error(
          `${this.#displayName} has sent ${waitingReportsMax} events that wait for the log`,
        );
      }
      report = create();
    } catch (error) {
      const reason = new Error(describeThrown(error).message, { cause: error });
      this.#failAttempt(error, Object.assign(reason, { code: 'ACTIVITY_OUTPUT' }));
      return undefined;
    }
    // A checkpoint replaces the one before it, if no command can have carried that yet.
    const last = this.#reports.length > reportsPerCommandMax ? this.#reports.at(-1) : undefined;
    if (last && isOnlyCheckpoint(last.report) && isOnlyCheckpoint(report))
      return Object.assign(last, { report });
    const queued: QueuedReport = { report };
    if (report.kind === 'progress')
      queued.stored = new Promise(
        (resolve, reject) => void Object.assign(queued, { resolve, reject }),
      );
    this.#reports.push(queued);
    this.#proposeNext();
    return queued;
  }

  #packReport(kind: LogicReport['kind'], value: unknown): LogicReport {
    // A value of kind `delivery` is already encoded as JSON, so it only needs to be copied.
    if (kind === 'delivery') return { kind, value: copyJson(value as Packed) };
    const path = `an event from ${this.#displayName}`;
    return { kind, value: packCopy(value, path, this.#errors) };
  }

  #packProgress(progress: Progress): ProgressReport {
    const event = progress.event && { event: this.#packReport('event', progress.event).value };
    if (!('checkpoint' in progress)) return { kind: 'progress', ...event };
    const path = `the checkpoint of ${this.#displayName}`;
    const json = packJson(progress.checkpoint, path, 'checkpointBytesMax', this.#errors);
    const bytes = encoder.encode(json).length;
    if (bytes > limits.checkpointBytesMax)
      throw new Error(`${path} has ${bytes} bytes; the limit is ${limits.checkpointBytesMax}`);
    return { kind: 'progress', ...event, checkpoint: JSON.parse(json) as Packed };
  }

  #finish(outcome: ActivityOutcome, limit?: Limit): void {
    this.#abortController = undefined;
    this.#cancelTimer?.();
    const { number, source, claim, attempt = 1, failures = 0 } = this.#pending.activity;
    const isUnknown = 'error' in outcome && this.#isInDoubt(outcome.error, limit);
    const isHeld = isUnknown && !this.#hasOwnLimit(limit);
    const delayMs =
      'error' in outcome && limit !== 'key' && limit !== 'interruptionsMax'
        ? retryDelayMs(
            isHeld ? { attempts: limits.attemptsInDoubtMax } : this.#definition?.retry,
            failures + 1,
            outcome.error,
            (thrown) => this.#reportWhenError(thrown),
            idempotencyKeyOf(this.#pending.activity, this.#pending.instance),
          )
        : undefined;
    const thrown = 'error' in outcome ? outcome.error : undefined;
    const lastError: ErrorDescription | undefined =
      'error' in outcome
        ? { ...describeThrown(thrown), ...(isUnknown && { outcome: 'unknown' }) }
        : undefined;
    this.#endSpan(lastError);
    this.#options.onAttemptEnded({
      address: this.#pending.instance.address,
      activity: source,
      attempt,
      durationMs: this.#options.clock.monotonicMs() - this.#attemptStartMs,
      failure: lastError && { thrown, message: lastError.message, retryInMs: delayMs },
    });
    const fields =
      delayMs === undefined
        ? { ...this.#packOutcome(outcome, isUnknown), ...(isHeld && { doubt: lastError!.message }) }
        : { retryInMs: delayMs, lastError: lastError! };
    this.#outcome = { kind: 'settle', number, token: this.token, ...fields };
    const pauseMs = claim!.rate && pauseMsOf(this.#definition?.rate, thrown);
    if (pauseMs) this.#outcome = { ...this.#outcome, pauseMs };
    this.#proposeNext();
  }

  /**
   * XState's own logic has no id under which it could be repeated, so its own errors keep XState's
   * meaning. A callback or an observable has no outcome to doubt.
   */
  #isInDoubt(error: unknown, limit: Limit | undefined): boolean {
    if (this.#isPlainLogic) return limit === 'interruptionsMax' && isPromiseLogic(this.#logic);
    return isInDoubt(this.#pending.activity, error);
  }

  /** Whether the chart's author has said when this kind of failure goes to `onError`. */
  #hasOwnLimit(limit: Limit | undefined): boolean {
    const { retry, interruptionsMax } = this.#definition ?? {};
    if (limit === 'interruptionsMax') return interruptionsMax !== undefined;
    return limit === 'timeoutMs' || retry !== undefined;
  }

  #reportWhenError(cause: unknown): void {
    const problem = `retry.when of ${this.#displayName} threw, so the attempt is retried`;
    const error = new Error(`${problem}: ${describeThrown(cause).message}`, { cause });
    const { clock, onActionError } = this.#options;
    clock.defer(() => onActionError?.(error, this.#pending.instance.address));
  }

  get #keepsErrorClasses(): boolean {
    return supports(this.#options.getSemanticsLevel(), 'errorClasses');
  }

  get #errors(): Extension {
    return this.#keepsErrorClasses ? withErrorClasses : withErrors;
  }

  #packError(thrown: unknown): Packed {
    if (this.#keepsErrorClasses) return packThrown(thrown, withoutLargeFields);
    return packThrown(thrown, this.#isPlainLogic ? withErrors : plainDataExtension);
  }

  #packOutcome(
    outcome: ActivityOutcome,
    isUnknown: boolean,
  ): Pick<SettleCommand, 'output' | 'error' | 'unstorable'> {
    if ('error' in outcome) {
      const error = this.#packError(outcome.error);
      if (!isUnknown || this.#isPlainLogic) return { error };
      const { $error } = Object(error) as { readonly $error?: object };
      if ($error !== undefined) return { error: { $error: { ...$error, outcome: 'unknown' } } };
      const fields = isPackedRecord(error) ? error : (packError(outcome.error) as object);
      return { error: { ...fields, outcome: 'unknown' } };
    }
    if (outcome.output === undefined) return {};
    try {
      return {
        output: packCopy(
          outcome.output,
          `the output of ${this.#displayName}`,
          this.#isPlainLogic || this.#keepsErrorClasses ? this.#errors : undefined,
        ),
      };
    } catch (error) {
      // The work has succeeded, so the machine must not see an error. A log below feature level 6
      // cannot fail the instance, and delivers the storable parts at once.
      const output = storablePartsOf(outcome.output);
      return { ...(output !== undefined && { output }), unstorable: describeThrown(error).message };
    }
  }

  #proposeNext(): void {
    const command = this.#isProposing || this.#isStopped ? undefined : this.#nextCommand();
    if (command === undefined) return;
    const { clock, findActivity } = this.#options;
    const countBefore = this.#appliedReportCount;
    this.#isProposing = true;
    this.propose(command, () => {
      if (this.#isStopped) return;
      // Read the store to see whether the command took effect. The activity is not found there
      // while its shard is migrating.
      const claim = findActivity(this.#pending.activity.number)?.claim;
      if (claim?.token === this.token) this.confirm(claim.reports ?? 0);
      const resume = () => {
        this.#isProposing = false;
        this.#proposeNext();
      };
      if (this.#appliedReportCount > countBefore) clock.defer(resume);
      else scheduleRetry(clock, 'proposal', resume);
    });
  }

  #nextCommand(): SystemCommand | undefined {
    if (this.#reports.length === 0) return this.#outcome;
    const reports: ActivityReport[] = [];
    let length = 0;
    for (const { report } of this.#reports.slice(0, reportsPerCommandMax)) {
      reports.push(report);
      length += JSON.stringify(report).length;
      if (length >= reportsLengthMax) break;
    }
    const { number } = this.#pending.activity;
    return { kind: 'report', number, token: this.token, after: this.#appliedReportCount, reports };
  }
}

function isOnlyCheckpoint(report: ActivityReport): boolean {
  return report.kind === 'progress' && report.event === undefined;
}

/** Returns a copy, because the activity may change the value before the command is encoded. */
function packCopy(value: unknown, path: string, extension?: Extension): Packed {
  return JSON.parse(packJson(value, path, 'stateLengthMax', extension)) as Packed;
}

/** Encodes a thrown value. Fields that are not data, such as sockets, are left out. */
function packThrown(thrown: unknown, extension: Extension): Packed {
  const packValue = (value: unknown) => packCopy(value, 'error', extension);
  const isSerializable = (value: unknown) => tryPack(() => packValue(value)) !== undefined;
  const whole = tryPack(() => packValue(thrown));
  if (whole !== undefined) return whole;
  const fields = packError(thrown) as { readonly message: unknown };
  const description = { ...fields, message: startOf(String(fields.message)) };
  if (typeof thrown !== 'object' || thrown === null) return description;
  if (thrown instanceof Error) {
    const bare = Object.create(Object.getPrototypeOf(thrown)) as object;
    return tryPack(() => packValue(Object.assign(bare, description))) ?? description;
  }
  const parts = () =>
    Object.entries(thrown)
      .slice(0, thrownFieldsMax)
      .filter(([, value]) => isSerializable(value));
  return tryPack(() => packValue(Object.fromEntries(parts()))) ?? description;
}

/** Whether a packed value can take a further field. An array, a `Map` or a text cannot. */
function isPackedRecord(value: Packed): value is Record<string, Packed> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  return !Object.keys(value).some((name) => name.startsWith('$'));
}

/** Describes any thrown value in a few short texts. */
export function describeThrown(thrown: unknown): ErrorDescription {
  const textOf = (value: unknown) => (typeof value === 'string' ? startOf(value) : undefined);
  try {
    const { name, message, code } = Object(thrown) as Partial<ErrorDescription>;
    return {
      name: textOf(name) ?? 'Error',
      message: textOf(message) ?? textOf(thrown) ?? textOf(jsonOf(thrown)) ?? 'unknown',
      ...(typeof code === 'string' && { code: textOf(code)! }),
    };
  } catch {
    return { name: 'Error', message: 'unknown' };
  }
}

/** Returns a copy, since a slice would keep the whole text in memory. */
function startOf(text: string): string {
  return copyJson(text.slice(0, errorLengthMax));
}

function jsonOf(thrown: unknown): string | undefined {
  return JSON.stringify(Object(thrown) === thrown ? storablePartsOf(thrown) : thrown);
}

function tryPack(run: () => Packed): Packed | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
