/**
 * Applies committed entries to the state machine, in order and exactly once (State Machine Safety,
 * Figure 3). A session's command is applied once even if retries put it in the log several times
 * (§8). A long backlog is applied in slices, so that the server keeps processing messages.
 *
 * The applier owns everything that goes into a snapshot: the state, the sessions, the configuration
 * and the log time, as of the last applied entry.
 */

import { invariant } from '../../machines/basics/invariant.js';
import {
  type Configuration,
  decodeConfiguration,
  noConfiguration,
} from '../../machines/state/configuration.js';
import { type Entry, isCommandKind } from '../../machines/state/entry.js';
import { type Log, type LogBase, logStart } from '../../machines/state/log.js';
import { tickLimits } from '../basics/tickLimits.js';
import { acknowledgedOutcome, type EntryOutcome } from '../outcome.js';
import { errorMessageOf } from '../raftError.js';
import { featureLevelOfKind } from '../replayedCapabilities.js';
import { entryHeaderBytes } from '../wire/entryFormat.js';
import { DeferredBytes } from '../wire/rawJson.js';
import { decoder, encoder } from '../wire/utf8.js';
import type { ApplyProgress } from './applyProgress.js';
import type { BytesStateMachine } from './bytesStateMachine.js';
import type { EntryGate } from './logAhead.js';
import { DeferredAnswer, type SessionLimits, SessionTable } from './sessions.js';
import { DeferredResult, type Steps } from './slicing.js';
import type { SnapshotContent, SnapshotHead } from './snapshotContent.js';
import { type AppliedEntry, CannotApply } from './stateMachine.js';

/** Time limit for one call of `apply`, in ms. It is checked between any two entries. */
const sliceMsMax = 4;

/** Approximate memory use of an entry, excluding its payload. */
export const entryOverheadBytes = entryHeaderBytes + 75;

/** An amount of applied log: the number of entries and their approximate size in memory. */
export interface AppliedSize {
  readonly entries: number;
  readonly bytes: number;
}

export interface ApplierOptions {
  readonly stateMachine: BytesStateMachine;
  readonly encodeValue: (value: unknown) => DeferredBytes | Uint8Array;
  readonly onApplied: (entry: Entry, outcome: EntryOutcome) => void;
  readonly sessionLimits?: Partial<SessionLimits> | undefined;
  /** Maximum number of entries applied in one event-loop tick. */
  readonly entriesPerTurnMax?: number | undefined;
  readonly monotonicMs: () => number;
  /** Called while an entry is applied that asks for a purge of the log. */
  readonly onPurge?: ((index: number) => void) | undefined;
  readonly gate?: EntryGate | undefined;
}

export class Applier {
  readonly #options: ApplierOptions;
  #lastApplied: LogBase = logStart;
  #configuration: Configuration = noConfiguration;
  #sessions: SessionTable;
  #entriesSinceSnapshot = 0;
  #bytesSinceSnapshot = 0;
  /** The work of the applied entries, as `BytesStateMachine.workSteps` counts it. */
  workSteps = 0;
  /** Like `workSteps`, but includes an unfinished entry, which no snapshot can cover yet. */
  #startedSteps = 0;
  /** Set during the startup replay: the last recovered entry, and a callback for the end. */
  #replay: { readonly last: LogBase; readonly end: () => void } | undefined;
  /** The unfinished steps that precompute the next entry's effect (see `Slicing.prepare`). */
  #preparationSteps: Steps<void> | undefined;
  #isStopped = false;

  constructor(options: ApplierOptions) {
    this.#options = options;
    this.#sessions = new SessionTable([], options.sessionLimits);
  }

  get lastApplied(): number {
    return this.#lastApplied.index;
  }

  get lastAppliedTerm(): number {
    return this.#lastApplied.term;
  }

  /** Log time: the timestamp of the last applied entry, in ms since 1970. */
  get logTimeMs(): number {
    return this.#lastApplied.stampMs;
  }

  /** Whether the next entry has begun to run in slices, and has not finished. */
  get isInLongEntry(): boolean {
    return this.#preparationSteps !== undefined;
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  get appliedSinceSnapshot(): AppliedSize {
    return { entries: this.#entriesSinceSnapshot, bytes: this.#bytesSinceSnapshot };
  }

  /** Subtracts the entries and bytes that a new snapshot covers from `appliedSinceSnapshot`. */
  onSnapshotStored({ entries, bytes }: AppliedSize): void {
    this.#entriesSinceSnapshot = Math.max(0, this.#entriesSinceSnapshot - entries);
    this.#bytesSinceSnapshot = Math.max(0, this.#bytesSinceSnapshot - bytes);
  }

  /** Tells the state machine that the recovered log will be replayed up to entry `last`. */
  beginReplay(last: LogBase): void {
    const end = this.#options.stateMachine.replay?.();
    if (end !== undefined) this.#replay = { last, end };
  }

  /**
   * Applies entries up to `commitIndex` until time runs out. Returns whether entries remain.
   * `progress` is told of each entry before it runs.
   */
  apply(log: Log, commitIndex: number, progress?: ApplyProgress): boolean {
    const { stateMachine } = this.#options;
    const { lastApplied } = this;
    const stepsBefore = stateMachine.workSteps?.() ?? 0;
    const hasMore = this.#applySlice(log, commitIndex, progress);
    this.#startedSteps += (stateMachine.workSteps?.() ?? 0) - stepsBefore;
    if (this.lastApplied > lastApplied) this.workSteps = this.#startedSteps;
    return hasMore;
  }

  /** Applies no further entry. A callback of the current entry may call this. */
  stop(): void {
    this.#isStopped = true;
  }

  #applySlice(log: Log, commitIndex: number, progress?: ApplyProgress): boolean {
    const first = this.#lastApplied.index + 1;
    const { entriesPerTurnMax = tickLimits.entriesPerTurnMax, monotonicMs } = this.#options;
    const end = Math.min(commitIndex, this.#lastApplied.index + entriesPerTurnMax);
    const deadlineMs = monotonicMs() + sliceMsMax;
    for (let index = first; index <= end && !this.#isStopped; index++) {
      if (index > first && monotonicMs() > deadlineMs) return true;
      const entry = log.entryAt(index);
      invariant(entry !== undefined, 'State Machine Safety', `entry ${index} is not in the log`);
      if (progress?.isRecording) progress.onEntry(entry);
      if (!this.#prepare(entry, deadlineMs)) return true;
      if (this.#options.gate?.(index) === false) return false;
      // The gate may have run later entries, and recorded them.
      if (progress?.isRecording) progress.onEntry(entry);
      if (this.#replay !== undefined) this.#endReplayIfEntryIsNew(entry);
      this.#lastApplied = entry;
      this.#entriesSinceSnapshot++;
      this.#bytesSinceSnapshot += entry.bytes.length + entryOverheadBytes;
      this.#options.onApplied(entry, this.#applyEntry(entry));
    }
    return end < commitIndex;
  }

  /** Returns the command that an entry would pass to `apply` if it were next, if there is one. */
  commandOf(entry: Entry): Uint8Array | undefined {
    if (!isCommandKind(entry.kind)) return undefined;
    return entry.sessionId === 0 || this.#sessions.isFresh(entry) ? entry.bytes : undefined;
  }

  /** Returns a point-in-time view of everything that a snapshot holds. */
  freeze(): SnapshotContent {
    const { index, term, stampMs } = this.#lastApplied;
    return {
      base: { index, term, stampMs },
      configuration: this.#configuration,
      sessions: this.#sessions.freeze(),
      state: this.#options.stateMachine.snapshot(),
    };
  }

  /** Adopts a snapshot's metadata and sessions. The state machine must already be restored. */
  adoptSnapshot({ base, configuration, sessions }: SnapshotHead): void {
    invariant(
      base.index >= this.#lastApplied.index,
      'State Machine Safety',
      'a snapshot is older than the applied state',
    );
    this.#lastApplied = base;
    this.#preparationSteps = undefined;
    this.#configuration = configuration;
    this.#sessions = new SessionTable(sessions, this.#options.sessionLimits);
    this.#entriesSinceSnapshot = 0;
    this.#bytesSinceSnapshot = 0;
  }

  /** Precomputes a slow entry's effect until the deadline. Returns whether that work is done. */
  #prepare(entry: Entry, deadlineMs: number): boolean {
    const { stateMachine, monotonicMs, entriesPerTurnMax } = this.#options;
    if (stateMachine.slicing === undefined) return true;
    try {
      const command = isCommandKind(entry.kind) ? entry.bytes : undefined;
      const steps =
        this.#preparationSteps ?? stateMachine.slicing.prepare(command, entry.index, entry.stampMs);
      if (steps === undefined) return true;
      const isFirstStep = this.#preparationSteps === undefined;
      this.#preparationSteps = steps;
      for (let stepCount = 1; steps.next().done !== true; stepCount++) {
        if (isFirstStep) return false;
        if (stepCount === entriesPerTurnMax || monotonicMs() > deadlineMs) return false;
      }
    } catch {
      // Ignore the error. Applying the entry throws it again, in the same way on every server.
    }
    this.#preparationSteps = undefined;
    return true;
  }

  /** Ends the startup replay if this entry is newer than the last one recovered from disk. */
  #endReplayIfEntryIsNew({ index, term }: Entry): void {
    const { last, end } = this.#replay!;
    if (index <= last.index && term <= last.term) return;
    this.#replay = undefined;
    end();
  }

  #applyEntry(entry: Entry): EntryOutcome {
    switch (entry.kind) {
      case 'command':
      case 'newerCommand':
      case 'level4Command':
      case 'level5Command':
        if (entry.sessionId !== 0 && this.#options.stateMachine.isMisdirected?.(entry.bytes))
          return this.#applyCommand(entry);
        return entry.sessionId === 0 ? this.#applyCommand(entry) : this.#applyDeduplicated(entry);
      case 'openSession':
        this.#sessions.open(entry);
        break;
      case 'closeSession':
        this.#sessions.close(entry);
        break;
      case 'configuration':
        this.#configuration = decodeConfiguration(entry.index, entry.bytes);
        break;
      case 'recovery':
        if (this.#options.stateMachine.recovered === undefined) break;
        this.#options.stateMachine.recovered(decoder.decode(entry.bytes), new EntryView(entry));
        return { type: 'done', index: entry.index, value: undefined };
      default:
    }
    this.#options.stateMachine.tick?.(entry.stampMs, entry.index);
    return { type: 'done', index: entry.index, value: undefined };
  }

  /** Applies a command. An error thrown by the state machine becomes the command's outcome. */
  #applyCommand(entry: Entry): EntryOutcome {
    const { index } = entry;
    try {
      const view = new EntryView(entry, this.#purge);
      // Only a command without a session may defer its result. A session's result is cached in
      // replicated state, so every server must compute it now.
      const steps =
        entry.sessionId === 0
          ? this.#options.stateMachine.slicing?.read(entry.bytes, view)
          : undefined;
      if (steps !== undefined) return { type: 'done', index, value: new DeferredResult(steps) };
      const value = this.#options.stateMachine.apply(entry.bytes, view);
      return { type: 'done', index, value };
    } catch (error) {
      if (error instanceof CannotApply) throw error;
      return { type: 'threw', index, error };
    }
  }

  readonly #purge = (index: number, resultsUntil: number): void => {
    this.#sessions.eraseResults(resultsUntil);
    this.#options.onPurge?.(index);
  };

  /** Applies a session's command the first time; duplicates get the cached result. */
  #applyDeduplicated(entry: Entry): EntryOutcome {
    const decision = this.#sessions.admit(entry);
    if (decision.type !== 'fresh') this.#options.stateMachine.tick?.(entry.stampMs, entry.index);
    switch (decision.type) {
      case 'fresh':
        return this.#applyAndCache(entry);
      case 'answered':
        return decision;
      case 'expired':
        return { type: 'expired', reason: `session ${entry.sessionId} has expired or was closed` };
      case 'forgotten':
        return acknowledgedOutcome;
      default:
        return { type: 'notDone', reason: 'its session has too many requests in flight' };
    }
  }

  #applyAndCache(entry: Entry): EntryOutcome {
    const outcome = this.#encodeOutcome(this.#applyCommand(entry));
    this.#sessions.cacheResult(entry, outcome.answer);
    return outcome;
  }

  /** Encodes an outcome for the session table. If encoding throws, its error is stored instead. */
  #encodeOutcome(outcome: EntryOutcome): Extract<EntryOutcome, { type: 'answered' }> {
    const { index, value } = outcome as Extract<EntryOutcome, { type: 'done' }>;
    let error = outcome.type === 'threw' ? outcome.error : undefined;
    if (outcome.type === 'done') {
      try {
        const bytes = this.#options.encodeValue(value);
        if (bytes instanceof DeferredBytes)
          return { type: 'answered', answer: new DeferredAnswer(index, bytes) };
        return { type: 'answered', answer: { index, threw: false, bytes } };
      } catch (encodingError) {
        error = encodingError;
      }
    }
    return {
      type: 'answered',
      answer: { index, threw: true, bytes: encoder.encode(errorMessageOf(error)) },
    };
  }
}

/** An entry as the state machine sees it. Its random numbers depend only on index and term. */
class EntryView implements AppliedEntry {
  readonly index: number;
  readonly term: number;
  readonly at: number;
  readonly featureLevel: number;
  readonly #purge: AppliedEntry['purge'];
  #randomDrawCount = 0;

  constructor(entry: Entry, purge?: AppliedEntry['purge']) {
    this.#purge = purge;
    this.index = entry.index;
    this.term = entry.term;
    this.at = entry.stampMs;
    this.featureLevel = featureLevelOfKind(entry.kind);
  }

  get purge(): AppliedEntry['purge'] {
    return this.#purge;
  }

  random(): number {
    let x = (Math.imul(this.index, 0x9e3779b1) ^ Math.imul(this.term, 0x85ebca6b)) >>> 0;
    x = (x + Math.imul(++this.#randomDrawCount, 0xc2b2ae35)) >>> 0;
    x = Math.imul(x ^ (x >>> 16), 0x21f0aaad);
    x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
    return ((x ^ (x >>> 15)) >>> 0) / 2 ** 32;
  }
}
