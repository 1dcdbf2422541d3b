/**
 * A keyspace that can compute the effect of a long log entry in advance, in slices. This is
 * speculative execution on copy-on-write data: the changes go into the real keyspace, and readers
 * see a frozen view of the state before them.
 *
 * When the entry is applied, each call that matches the next prepared change only reveals that
 * change. Any other write first reverts the prepared changes. So a wrong prediction costs time, but
 * never changes a state or a result.
 *
 * The view is expensive, and nobody can tell in advance whether a script will be long. So an entry
 * with limits first gets a trial: it runs for a few milliseconds with an undo log and no view. If
 * it ends within that time, applying it keeps the result. Otherwise it is rolled back, and starts
 * again in slices. A trial never starts long work that cannot pause, because the followers must
 * learn of the entry first (`Slicing.prepare`).
 */
import type { Steps } from '../../../actors/applying/slicing.js';
import { ok, type Reply } from '../../platform/redis/protocol/reply.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import { Execution, type ExecutionOptions, type ScriptProgress } from './commands/execution.js';
import type { StoreEvent } from './commands/storeEvent.js';
import { areSameLimits, type EntryLimits } from './entryLimits.js';
import { Keyspace } from './keyspace.js';
import { dropSlots, importSlots } from './slotTransfer.js';
import { UndoLog } from './undoLog.js';

/** A write: a command, or a chunk of keys from another group. */
export interface KeyspaceWrite {
  readonly kind: 'command' | 'chunk';
  readonly bytes: Uint8Array;
  readonly version: number;
  readonly servesAllSlots: boolean;
  readonly limits: EntryLimits | undefined;
}

interface PreparedWrite {
  readonly write: KeyspaceWrite;
  readonly before: Keyspace;
  /** Undefined until the write has been computed. */
  result: Reply | undefined;
  execution?: Execution | undefined;
}

/** A command that has run to its end with an undo log, and has not been applied yet. */
interface Trial {
  readonly write: KeyspaceWrite;
  readonly result: Reply;
  readonly execution: Execution;
  readonly undoLog: UndoLog;
  /** The advance of log time that precedes the command. Undefined once it has been applied. */
  time: { readonly timeMs: number; readonly expired: HashRange[] } | undefined;
  /** The undo log's position after that advance. */
  readonly mark: number;
}

type HashRange = readonly [begin: number, end: number];

interface PreparedTime {
  readonly timeMs: number;
  readonly before: Keyspace;
  /** The hash ranges in which keys expire. Undefined until they have been computed. */
  expired: HashRange[] | undefined;
}

type OnExpired = (begin: number, end: number) => void;

/** How many leaves are cleared of expired keys in one step. */
const leavesPerStep = 4;

export class PreparedKeyspace {
  /** The keyspace with all prepared changes. */
  readonly latest = new Keyspace();
  /** Receives the events of each command when the command takes effect. */
  onEvent: ((event: StoreEvent) => void) | undefined;
  /** Called when a script begins to run in slices. */
  onScript: ((script: ScriptProgress) => void) | undefined;
  /** The latest execution of a write, for the slow log, which unsets it. */
  execution: Execution | undefined;
  readonly #onExpired: OnExpired | undefined;
  /** The advance of log time that is prepared but not yet applied. It precedes `#writes`. */
  #preparedTime: PreparedTime | undefined;
  #writes: PreparedWrite[] = [];
  #trial: Trial | undefined;

  /** `onExpired` receives each hash range in which keys have expired. */
  constructor(onExpired?: OnExpired) {
    this.#onExpired = onExpired;
  }

  /** The state after the entries that have been applied. Callers must not modify it. */
  get visible(): Keyspace {
    if (this.#trial !== undefined) this.#revertTrial();
    if (this.#preparedTime === undefined && this.#writes.length === 0) return this.latest;
    return (this.#preparedTime ?? this.#writes[0]!).before;
  }

  /** Whether `latest` has changes that are not applied yet. */
  get isAhead(): boolean {
    return this.visible !== this.latest;
  }

  /** Prepares the effects of advancing the time to `timeMs`, and then those of the writes. */
  *prepare(timeMs: number, writes: readonly KeyspaceWrite[]): Steps<void> {
    this.#revert();
    const preparedWrites = this.#writes;
    const steps = this.#compute(timeMs, writes);
    // Stop early if a revert or a restore has replaced the list of prepared writes.
    while (this.#writes === preparedWrites && steps.next().done !== true) yield;
  }

  /**
   * Like `prepare`, but first gives the writes a trial of at most `stepsMax` metered steps. If they
   * end within it, the generator ends without a pause.
   */
  *tryOrPrepare(timeMs: number, writes: readonly KeyspaceWrite[], stepsMax: number): Steps<void> {
    this.#revert();
    const { latest } = this;
    const undoLog = new UndoLog(true);
    const expired: HashRange[] = [];
    latest.beginUndo(undoLog);
    latest.advance(timeMs, (begin, end) => expired.push([begin, end]));
    const mark = latest.beginUndo(undoLog);
    let [trial, stepsLeft]: [Trial | undefined, number] = [undefined, stepsMax];
    try {
      for (const write of writes) {
        const execution = new Execution(latest, optionsOf(write), undoLog);
        this.execution = execution;
        const result = execution.runWithin(write.bytes, stepsLeft);
        trial = result && { write, result, execution, undoLog, time: { timeMs, expired }, mark };
        if (trial === undefined) break;
        stepsLeft -= execution.steps;
      }
      // Several writes are short enough to run again when they are applied.
      if (writes.length === 1) this.#trial = trial;
    } finally {
      if (this.#trial === undefined) latest.rollBack(undoLog);
    }
    if (trial === undefined) yield* this.prepare(timeMs, writes);
  }

  advance(timeMs: number): void {
    const trial = this.#trial;
    if (trial !== undefined && timeMs === (trial.time?.timeMs ?? this.latest.now)) {
      for (const [begin, end] of trial.time?.expired ?? []) this.#onExpired?.(begin, end);
      trial.time = undefined;
      return;
    }
    const time = this.#preparedTime;
    if (time?.expired !== undefined && time.timeMs === timeMs) {
      this.#preparedTime = undefined;
      for (const [begin, end] of time.expired) this.#onExpired?.(begin, end);
    } else if (this.visible === this.latest || timeMs > this.visible.now) {
      this.#revert();
      this.latest.advance(timeMs, this.#onExpired);
    }
  }

  run(command: Uint8Array, options: ExecutionOptions): Reply {
    const trial = this.#trial;
    if (trial?.time === undefined && trial !== undefined && isSame(trial.write, command, options)) {
      this.#trial = undefined;
      trial.undoLog.commit();
      return this.#finish(trial.result, trial.execution.events);
    }
    const prepared = this.#takePrepared('command', command, options);
    if (prepared !== undefined) {
      prepared.execution!.isApplied = true;
      return this.#finish(prepared.result!, prepared.execution!.events);
    }
    const execution = new Execution(this.latest, options);
    return this.#finish(execution.run(command), execution.events);
  }

  /** Returns the error that a command would get for exceeding a limit, without applying it. */
  limitErrorOf(command: Uint8Array, options: ExecutionOptions): Reply | undefined {
    const prepared = this.#writes.find(
      ({ write, result }) => result !== undefined && isSame(write, command, options),
    );
    if (prepared !== undefined && this.#preparedTime === undefined)
      return prepared.execution!.isRolledBack ? prepared.result : undefined;
    this.#revert();
    const undoLog = new UndoLog(true);
    const execution = new Execution(this.latest, options, undoLog);
    this.latest.beginUndo(undoLog);
    try {
      const result = execution.run(command);
      return execution.isRolledBack ? result : undefined;
    } finally {
      this.latest.rollBack(undoLog);
    }
  }

  take(chunk: Uint8Array, version: number): void {
    if (this.#takePrepared('chunk', chunk, { version }) === undefined)
      importSlots(this.latest, chunk, version);
  }

  drop(slots: Shards): void {
    this.#revert();
    this.latest.creations?.recordSlots(slots);
    dropSlots(this.latest, slots);
  }

  replaceWith(restored: Keyspace): void {
    this.#trial = undefined;
    this.#forgetPrepared();
    this.latest.replaceWith(restored);
  }

  *#compute(timeMs: number, writes: readonly KeyspaceWrite[]): Steps<void> {
    const { latest } = this;
    const time: PreparedTime = { timeMs, before: latest.view(), expired: undefined };
    this.#preparedTime = time;
    const expired: PreparedTime['expired'] = [];
    while (!latest.advance(timeMs, (begin, end) => expired.push([begin, end]), leavesPerStep))
      yield;
    time.expired = expired;
    for (const write of writes) {
      yield;
      const prepared: PreparedWrite = { write, before: latest.view(), result: undefined };
      this.#writes.push(prepared);
      if (write.kind === 'command') {
        // Copy `creations` explicitly: views share it, and it is not copy-on-write.
        latest.creations = latest.creations?.copy();
        const execution = new Execution(latest, optionsOf(write));
        this.execution = execution;
        execution.onScript = this.onScript;
        const replyOrSteps = execution.start(write.bytes);
        prepared.result = replyOrSteps instanceof Uint8Array ? replyOrSteps : yield* replyOrSteps;
        prepared.execution = execution;
      } else {
        if (!tryImport(latest, write)) return;
        prepared.result = ok;
      }
    }
  }

  #finish(result: Reply, events: readonly StoreEvent[] | undefined): Reply {
    if (events !== undefined) for (const event of events) this.onEvent?.(event);
    return result;
  }

  /** Takes the next prepared write if it is the one being applied. Otherwise reverts them all. */
  #takePrepared(
    kind: KeyspaceWrite['kind'],
    bytes: Uint8Array,
    inputs: WriteInputs,
  ): PreparedWrite | undefined {
    if (this.visible === this.latest) return undefined;
    const next = this.#preparedTime === undefined ? this.#writes[0] : undefined;
    const isPrepared =
      next?.result !== undefined && next.write.kind === kind && isSame(next.write, bytes, inputs);
    if (isPrepared) return this.#writes.shift();
    this.#revert();
    return undefined;
  }

  #revert(): void {
    if (this.visible === this.latest) return;
    this.latest.revertTo(this.visible);
    this.#forgetPrepared();
  }

  #revertTrial(): void {
    const { undoLog, time, mark } = this.#trial!;
    this.#trial = undefined;
    this.latest.rollBack(undoLog, time === undefined ? mark : 0);
    undoLog.commit();
  }

  #forgetPrepared(): void {
    // An abandoned command may have been recording its changes.
    this.latest.undoLog = undefined;
    this.#preparedTime = undefined;
    this.#writes = [];
  }
}

/** Without limits, an unknown opcode only ends the preparation. Applying the entry handles it. */
function optionsOf({ version, servesAllSlots, limits }: KeyspaceWrite): ExecutionOptions {
  return { version, servesAllSlots, limits, toleratesUnknown: limits !== undefined };
}

/** What a write's effect depends on besides its bytes. A chunk depends only on `version`. */
type WriteInputs = Pick<ExecutionOptions, 'version'> & Partial<ExecutionOptions>;

function isSame(write: KeyspaceWrite, bytes: Uint8Array, inputs: WriteInputs): boolean {
  const hasSameOptions =
    write.servesAllSlots === inputs.servesAllSlots && areSameLimits(write.limits, inputs.limits);
  return (
    write.version === inputs.version &&
    (write.kind === 'chunk' || hasSameOptions) &&
    hasSameBytes(write.bytes, bytes)
  );
}

/** Imports a chunk. Returns false if it is malformed; applying its entry reports the error. */
function tryImport(keyspace: Keyspace, { bytes, version }: KeyspaceWrite): boolean {
  try {
    importSlots(keyspace, bytes, version);
    return true;
  } catch {
    return false;
  }
}

function hasSameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  if (a.buffer === b.buffer && a.byteOffset === b.byteOffset) return true;
  for (let offset = 0; offset < a.length; offset++) if (a[offset] !== b[offset]) return false;
  return true;
}
