/**
 * Finds the outcomes of forwarded commands in this server's own log.
 *
 * The router tags a command with a number in its `sequence` field, which a command without a
 * session does not use. When this server applies an entry with that tag, it keeps the result until
 * the leader's response arrives. That serves two purposes:
 *
 * - For a large result, the leader returns only the entry's index. Large values then do not cross
 *   the network, or pile up as copies for a slow client.
 * - If the leader's response is lost, the log decides. A leader appends a forwarded command only in
 *   the term that the request names, and terms never decrease along a log. So once this server has
 *   applied an entry of a later term, it has either applied the command or never will. The command
 *   then has its real result, or can be sent to the next leader without being applied twice.
 *   A server that lags reads its committed entries instead, because later requests wait meanwhile.
 *
 * Unlike a session, this needs no replicated state, and works with leaders of every release.
 */
import type { Subscription } from 'rxjs';
import type { Entry } from '../../machines/state/entry.js';
import { DeferredResult } from '../applying/slicing.js';
import type { EntryOutcome } from '../outcome.js';
import { SequenceMap } from '../pending/sequenceMap.js';
import { errorMessageOf } from '../raftError.js';
import type { Applied, ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { type QueryEvaluator, type Respond, whenAppliedLocally } from './queryEvaluator.js';
import { encodeResult, isCommand } from './requestHandler.js';

export interface ForwardedCommandsOptions {
  readonly actor: ServerActor;
  readonly clock: Clock;
  readonly encodeValue: (value: unknown) => Uint8Array;
  readonly queries: QueryEvaluator;
  /**
   * Returns a random number in [0, 1). It picks the first tag (52 bits), so that tags differ from
   * those of other servers and of this server's earlier runs. If it is omitted, a tag does not
   * identify an entry, and a lost response cannot be recovered.
   */
  readonly random?: (() => number) | undefined;
}

/** The result of an applied entry that has the tag of a command. */
interface CapturedResult {
  readonly index: number;
  readonly response: ForwardAnswer | DeferredResult;
  /** The result of an earlier entry with the same tag, if tags are not unique. */
  readonly earlier: CapturedResult | undefined;
}

interface ForwardedCommand {
  readonly id: number;
  /** The only term in which the leader may append the command. */
  readonly term: number;
  /** The value of `#gapCount` when the command was sent. */
  readonly gapCount: number;
  result: CapturedResult | undefined;
  /** Receives the outcome from the log. Set once the leader's response is lost. */
  onRecovered: Respond | undefined;
}

/** While a lost response is being recovered, the leader is checked at this interval, in ms. */
const leaderCheckMs = 300;

/** Random tags start above this number, which the tags of earlier releases never reach. */
const randomTagMin = 2 ** 48;

export class ForwardedCommands {
  readonly #options: ForwardedCommandsOptions;
  /** A command's tag is its id plus this number. */
  readonly #tagBase: number;
  readonly #commands = new SequenceMap<ForwardedCommand>();
  /** The subscription to applied entries. It exists while a forwarded command is pending. */
  #subscription: Subscription | undefined;
  #appliedIndex = 0;
  #appliedTerm = 0;
  /** How many times this server has skipped entries, for example by installing a snapshot. */
  #gapCount = 0;
  #cancelLeaderCheck: Cancel | undefined;

  constructor(options: ForwardedCommandsOptions) {
    const { random } = options;
    this.#options = options;
    this.#tagBase = random === undefined ? 0 : randomTagMin + Math.floor(random() * 2 ** 52);
    options.actor.events$.subscribe((event) => {
      if (event.type === 'snapshotInstalled') this.#onSnapshotInstalled(event.index);
    });
  }

  /** Returns the request for the leader of `term`. A command gets a tag unless it has a session. */
  tag(id: number, request: ForwardRequest, term: number, timeoutMs: number): ForwardRequest {
    const { kind, sessionId, sequence, firstUnacknowledged, bytes } = request;
    if (!isCommand(request)) return request;
    if (sessionId !== 0)
      return { kind, sessionId, sequence, firstUnacknowledged, bytes, timeoutMs };
    if (this.#subscription === undefined) {
      const { actor } = this.#options;
      this.#appliedIndex = actor.lastApplied;
      this.#subscription = actor.applied$.subscribe((applied) => this.#onApplied(applied));
    }
    const gapCount = this.#gapCount;
    this.#commands.set(id, { id, term, gapCount, result: undefined, onRecovered: undefined });
    return { kind, sessionId, sequence: this.#tagBase + id, firstUnacknowledged, bytes, timeoutMs };
  }

  forget(id: number): void {
    this.#commands.take(id);
  }

  /** Responds with the result of the entry at `index`, once that entry is applied locally. */
  respondWhenApplied(index: number, id: number, deadlineMs: number, done: Respond): void {
    const { actor } = this.#options;
    const waitOptions = { actor, clock: actor.requestClock, deadlineMs };
    whenAppliedLocally(index, waitOptions, (reason = 'its result came with a snapshot') => {
      let result = this.#commands.take(id)?.result;
      while (result !== undefined && result.index !== index) result = result.earlier;
      if (result !== undefined) this.#respondWith(result, done);
      else done({ type: 'unknown', reason: `applied at ${index}, but ${reason}` });
    });
  }

  isRecoverable(id: number): boolean {
    return this.#tagBase !== 0 && this.#commands.get(id) !== undefined;
  }

  /**
   * Finds the outcome of a command whose response was lost. `done` receives the command's result,
   * `notDone` if the command will never be applied, or `unknown`. It is not called after `forget`.
   * If this server has yet to apply the entry, the result is left out: call `respondWhenApplied`.
   */
  recover(id: number, done: Respond): void {
    const command = this.#commands.get(id)!;
    command.onRecovered = done;
    // A running check may have seen an earlier leader, and would take this one for alive.
    this.#cancelLeaderCheck?.();
    this.#scheduleLeaderCheck(undefined);
    this.#settleIfDecided(command);
  }

  /** Stops recovering lost responses, and reports each of those commands as `unknown`. */
  abandonRecoveries(reason: string): void {
    this.#cancelLeaderCheck?.();
    this.#cancelLeaderCheck = undefined;
    for (const { id, onRecovered } of this.#recoveries()) {
      if (this.#commands.take(id) !== undefined) onRecovered!({ type: 'unknown', reason });
    }
  }

  #recoveries(): ForwardedCommand[] {
    return this.#commands.all().filter(({ onRecovered }) => onRecovered !== undefined);
  }

  /**
   * Abandons the recoveries if the leader is alive and only the connection failed. The term then
   * continues, so a command that never arrived would stay undecided and delay all later requests.
   */
  #scheduleLeaderCheck(previousContactMs: number | undefined): void {
    const { actor, clock } = this.#options;
    this.#cancelLeaderCheck = clock.schedule(leaderCheckMs, () => {
      this.#settleFromCommittedEntries();
      this.#cancelLeaderCheck = undefined;
      const [oldest] = this.#recoveries();
      if (oldest === undefined) return;
      const isSameLeader = actor.leaderId !== undefined && actor.term === oldest.term;
      const contactMs = isSameLeader ? actor.snapshot?.context.leaderContactMs : undefined;
      if (contactMs !== undefined && contactMs > (previousContactMs ?? contactMs))
        this.abandonRecoveries('the connection to the leader ended');
      else this.#scheduleLeaderCheck(contactMs);
    });
  }

  /** Decides the recoveries of earlier terms without waiting for a replay or a long entry. */
  #settleFromCommittedEntries(): void {
    const { snapshot, lastApplied } = this.#options.actor;
    if (snapshot === undefined || snapshot.context.commitIndex <= lastApplied) return;
    const { log, commitIndex } = snapshot.context;
    const decided = this.#recoveries().filter(({ term }) => term < (log.termAt(commitIndex) ?? 0));
    if (decided.length === 0) return;
    const indexes = new Map<ForwardedCommand | undefined, number>();
    let hasGap = log.base.index > lastApplied;
    for (let index = Math.max(lastApplied, log.base.index) + 1; index <= commitIndex; index++) {
      const entry = log.entryAt(index)!;
      hasGap ||= entry.kind === 'recovery';
      indexes.set(this.#commandOf(entry), index);
    }
    for (const command of decided) {
      const { id, gapCount, onRecovered } = command;
      if (this.#commands.get(id) !== command) continue;
      const index = indexes.get(command);
      command.onRecovered = undefined;
      if (index !== undefined) onRecovered!(omittedResultAt(index));
      else {
        this.forget(id);
        onRecovered!(outcomeWithoutEntry(hasGap || gapCount !== this.#gapCount));
      }
    }
  }

  #commandOf({ term, sessionId, sequence }: Entry): ForwardedCommand | undefined {
    const isTagged = sessionId === 0 && sequence > this.#tagBase;
    const command = isTagged ? this.#commands.get(sequence - this.#tagBase) : undefined;
    return command?.term === term ? command : undefined;
  }

  #onApplied({ entry, outcome }: Applied): void {
    if (this.#commands.size === 0) {
      this.#subscription?.unsubscribe();
      this.#subscription = undefined;
      return;
    }
    const { index, term, kind } = entry;
    const isNewTerm = term > this.#appliedTerm;
    if (index > this.#appliedIndex + 1 || kind === 'recovery') this.#gapCount++;
    this.#appliedIndex = index;
    this.#appliedTerm = term;
    const command = this.#commandOf(entry);
    if (command !== undefined) {
      command.result = { index, response: this.#encode(index, outcome), earlier: command.result };
      this.#settleIfDecided(command);
    }
    if (isNewTerm) for (const recovery of this.#recoveries()) this.#settleIfDecided(recovery);
  }

  /** In an idle group, no entry may follow a snapshot that has brought a later term. */
  #onSnapshotInstalled(index: number): void {
    this.#gapCount++;
    this.#appliedIndex = index;
    this.#appliedTerm =
      this.#options.actor.snapshot?.context.log.termAt(index) ?? this.#appliedTerm;
    for (const recovery of this.#recoveries()) this.#settleIfDecided(recovery);
  }

  #settleIfDecided({ id, term, gapCount, result, onRecovered }: ForwardedCommand): void {
    if (onRecovered === undefined || (result === undefined && this.#appliedTerm <= term)) return;
    if (this.#commands.take(id) === undefined) return;
    if (result !== undefined) this.#respondWith(result, onRecovered);
    else onRecovered(outcomeWithoutEntry(gapCount !== this.#gapCount));
  }

  #encode(index: number, outcome: EntryOutcome): CapturedResult['response'] {
    if (outcome.type === 'threw') return { type: 'threw', message: errorMessageOf(outcome.error) };
    const { value } = outcome as Extract<EntryOutcome, { type: 'done' }>;
    return value instanceof DeferredResult
      ? value
      : encodeResult(index, value, this.#options.encodeValue);
  }

  #respondWith({ index, response }: CapturedResult, done: Respond): void {
    if (!(response instanceof DeferredResult)) return done(response);
    this.#options.queries.computeInSlices(response.steps, index, done);
  }
}

/** The outcome of a command that has no entry before the first one of a later term. */
function outcomeWithoutEntry(hasSkippedEntries: boolean): ForwardAnswer {
  return hasSkippedEntries
    ? { type: 'unknown', reason: 'a snapshot may have covered its entry' }
    : { type: 'notDone', reason: 'the leader changed before it was committed' };
}
