/**
 * The coordinator of one transaction. It sends the commands that its statechart calls for, and
 * feeds the responses back as events. It may start or stop at any point, and other coordinators may
 * run the same transaction concurrently.
 */

import { type Actor, createActor, type SnapshotFrom } from 'xstate';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { backoffMs } from '../../../../actors/time/retry.js';
import { invariant } from '../../../../machines/basics/invariant.js';
import { getActorOwner, setActorOwner } from '../shardable/actorOwner.js';
import { type CoordinatorEvent, coordinatorMachine } from './coordinatorMachine.js';
import type {
  AbortReason,
  ParticipantResponse,
  ResultsByGroup,
  TransactionCommand,
  TransactionRecord,
} from './transactionCommand.js';

/** Sends a protocol command to a group. Calls `onResponse` once, asynchronously. */
export type SendCommand<C, R> = (
  group: string,
  command: TransactionCommand<C, R>,
  onResponse: (response: ParticipantResponse<R>) => void,
) => void;

export interface CoordinatorResult<R> {
  /** Whether the transaction committed. Undefined if its outcome has been forgotten. */
  readonly isCommitted: boolean | undefined;
  readonly answers: ResultsByGroup<R>;
  readonly abortReason: AbortReason<R> | undefined;
}

export interface CoordinatorOptions<C, R> {
  readonly transaction: TransactionRecord<C>;
  /** Returns the low watermark: all transactions with lower ids have finished. */
  readonly lowWatermark: () => number;
  readonly send: SendCommand<C, R>;
  readonly clock: Clock;
  /**
   * True for a recovery coordinator, which has taken over from the original coordinator. A recovery
   * coordinator stores the results so that the original coordinator can fetch them.
   */
  readonly isRecovery: boolean;
  /** How long an undecided transaction may stay blocked before it aborts, in ms. Default: 2,000. */
  readonly lockTimeoutMs?: number | undefined;
  readonly onBlocked?: (() => void) | undefined;
  /** Called when the commit decision becomes known. Not called for an abort. */
  readonly onCommitted?: () => void;
  readonly onFinished: (result: CoordinatorResult<R>) => void;
}

interface CoordinatorEffects {
  sendCommands(): void;
  backOff(): void;
}

const sendCommands = ({ self }: { readonly self: object }) =>
  (getActorOwner(self) as CoordinatorEffects).sendCommands();
const backOff = ({ self }: { readonly self: object }) =>
  (getActorOwner(self) as CoordinatorEffects).backOff();

/** All coordinators share this statechart, because `provide` is slower than a whole transaction. */
const machine = coordinatorMachine.provide({
  actions: {
    hold: sendCommands,
    askToDecide: sendCommands,
    end: sendCommands,
    close: sendCommands,
    rest: backOff,
  },
});

export class Coordinator<C, R> {
  readonly #options: CoordinatorOptions<C, R>;
  readonly #actor: Actor<typeof coordinatorMachine>;
  readonly #startMs: number;
  #results: ResultsByGroup<R> = {};
  #abortReason: AbortReason<R> | undefined;
  #isCommitted: boolean | undefined;
  /** The number of the current round of requests. Responses to earlier rounds are ignored. */
  #round = 0;
  #backoffCount = 0;
  #cancelBackoff: Cancel | undefined;
  #isStopped = false;

  constructor(options: CoordinatorOptions<C, R>) {
    this.#options = options;
    this.#startMs = options.clock.monotonicMs();
    const input = { between: middleParticipants(options.transaction) };
    this.#actor = createActor(machine, { input });
    const effects: CoordinatorEffects = {
      sendCommands: () => this.#defer(() => this.#sendCommands()),
      backOff: () => this.#backOff(),
    };
    setActorOwner(this.#actor, effects);
    this.#actor.start();
  }

  /** Stops this coordinator. A recovery coordinator takes over an unfinished transaction. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelBackoff?.();
    this.#actor.stop();
  }

  /** Defers `run`, so that nothing is sent while a log entry or a statechart step is running. */
  #defer(run: () => void): void {
    const round = ++this.#round;
    this.#options.clock.defer(() => {
      if (!this.#isStopped && round === this.#round) run();
    });
  }

  #sendCommands(): void {
    const { transaction, lowWatermark, send, isRecovery } = this.#options;
    const round = this.#round;
    for (const [group, command] of commandsToSend<C, R>(
      this.#actor.getSnapshot(),
      transaction,
      lowWatermark(),
    )) {
      const storesResults = command.order === 'close' && isRecovery;
      send(group, storesResults ? { ...command, answers: this.#results } : command, (response) =>
        this.#onResponse(round, group, response),
      );
    }
  }

  #onResponse(round: number, group: string, response: ParticipantResponse<R>): void {
    if (this.#isStopped) return;
    this.#recordResponse(group, response);
    const event = eventForResponse(group, response);
    // A participant's commit or abort is final, so accept that response even if it is from an
    // earlier round.
    if (round === this.#round || event.type === 'ended') this.#sendEvent(event);
  }

  #recordResponse(group: string, response: ParticipantResponse<R>): void {
    if (response.verdict === 'refused') this.#abortReason ??= response.why;
    if (response.verdict === 'decided' || response.verdict === 'ended') {
      if (response.answers !== undefined) {
        this.#results = { ...this.#results, [group]: response.answers };
      }
    }
    if (response.verdict === 'decided') {
      this.#abortReason ??= response.why;
      const isNewlyCommitted = this.#isCommitted === undefined && response.isDone;
      this.#isCommitted = response.isDone;
      if (isNewlyCommitted) this.#options.onCommitted?.();
    }
    if (response.verdict === 'closed') {
      this.#results = { ...this.#results, ...response.answers };
      this.#isCommitted ??= response.isDone;
    }
  }

  #backOff(): void {
    const { clock, lockTimeoutMs = 2_000 } = this.#options;
    this.#round++;
    this.#cancelBackoff?.();
    const delayMs = backoffMs('participant', this.#backoffCount++);
    this.#cancelBackoff = clock.schedule(delayMs, () => {
      const isTimedOut = clock.monotonicMs() - this.#startMs > lockTimeoutMs;
      if (isTimedOut) this.#sendEvent({ type: 'late' });
      this.#sendEvent({ type: 'wake' });
    });
  }

  #sendEvent(event: CoordinatorEvent): void {
    if (this.#isStopped) return;
    const backoffCount = this.#backoffCount;
    this.#actor.send(event);
    // Call `onBlocked` here, not in an action: XState rethrows an action's exception from a timer.
    if (this.#backoffCount > backoffCount) this.#options.onBlocked?.();
    if (this.#actor.getSnapshot().status !== 'done') return;
    this.stop();
    this.#options.onFinished({
      isCommitted: this.#isCommitted,
      answers: this.#results,
      abortReason: this.#abortReason,
    });
  }
}

export type CommandsByGroup<C, R> = readonly (readonly [
  group: string,
  order: TransactionCommand<C, R>,
])[];

export function middleParticipants<C>({ parts }: TransactionRecord<C>): readonly string[] {
  return parts.slice(1, -1).map(({ group }) => group);
}

/** Returns the commands that a coordinator sends in a state. `floor` is the low watermark. */
export function commandsToSend<C, R>(
  { value, context }: Pick<SnapshotFrom<typeof coordinatorMachine>, 'value' | 'context'>,
  { transaction, life: incarnation, parts }: TransactionRecord<C>,
  floor: number,
): CommandsByGroup<C, R> {
  const from = parts[0]!.group;
  const identity = { from, transaction, life: incarnation, floor };
  const isDone = context.isCommitted === true;
  switch (value) {
    case 'holding': {
      const [group] = context.toPrepare;
      invariant(
        context.toPrepare.every((later) => from < later && group! <= later),
        'LocksInGroupOrder',
      );
      const { commands } = parts.find((part) => part.group === group)!;
      return [[group!, { order: 'hold', ...identity, commands }]];
    }
    case 'deciding': {
      const { group, commands } = parts.at(-1)!;
      const isReady = !context.mustAbort;
      invariant(!isReady || context.toPrepare.length === 0, 'CommitNeedsAllVotes');
      // A request to abort does not need to carry the participant's commands.
      return [
        [group, { order: 'decide', ...identity, commands: isReady ? commands : [], isReady }],
      ];
    }
    case 'ending':
      return context.toResolve.map((group) => [group, { order: 'end', ...identity, isDone }]);
    case 'closing':
      return [[from, { order: 'close', transaction, isDone }]];
    default:
      return [];
  }
}

export function eventForResponse(
  group: string,
  response: ParticipantResponse<unknown>,
): CoordinatorEvent {
  switch (response.verdict) {
    case 'decided':
      return { type: 'decided', isDone: response.isDone };
    case 'ended':
      return { type: 'ended', group };
    case 'held':
    case 'refused':
    case 'busy':
    case 'closed':
    case 'over':
      return { type: response.verdict };
    default:
      return { type: 'lost' };
  }
}
