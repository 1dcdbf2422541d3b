/** Runs on the first participant's leader, and takes over from dead or slow coordinators. */
import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import { SequenceMap } from '../../../../actors/pending/sequenceMap.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { Coordinator } from './coordinator.js';
import type { Participant } from './participant.js';
import type { TransactionCodec } from './transactionCodec.js';
import type {
  ParticipantResponse,
  TransactionCommand,
  TransactionRecord,
} from './transactionCommand.js';

export interface GroupExecutor<C> {
  execute(group: string, command: C): Promise<unknown>;
}

/** Finds out whether a group has left the plan without having committed an open transaction. */
export type ConfirmDrained = (group: string, done: (isDrained: boolean) => void) => void;

export interface RecoveryCoordinatorOptions<C, R> {
  readonly leaderContext: LeaderContext<C>;
  readonly group: string;
  readonly codec: TransactionCodec<C, R>;
  readonly neighbours: GroupExecutor<C>;
  /** Returns the current participant state. Restoring a snapshot replaces that state. */
  readonly participant: () => Participant<C, R>;
  readonly isLost: (group: string) => boolean;
  readonly confirmDrained: ConfirmDrained;
}

/**
 * Bounds on how long a transaction stays open before recovery takes it over, in ms. Within these
 * bounds, the delay is a multiple of the recent average transaction duration, so that a busy
 * machine is not slowed further by needless takeovers.
 */
const takeoverMinMs = 200;
const takeoverMaxMs = 2_000;
const takeoverFactor = 4;

/**
 * How long a transaction waits for a participant that has been drained, in ms. The group may join
 * again, so the wait must outlast the original coordinator's requests to commit: it sends them for
 * 2 s, and each times out after 6 s.
 */
const drainedWaitMs = 8_000;

/** An open transaction. `stop` cancels its takeover timer, or stops its recovery coordinator. */
interface WatchedTransaction {
  readonly id: number;
  readonly startMs: number;
  stop: Cancel;
  isRecovering: boolean;
}

/** Stand-ins for the responses of a lost or drained group, as if it had applied no command. */
const absentGroupResponses: Readonly<
  Record<'hold' | 'decide' | 'end', ParticipantResponse<never>>
> = {
  hold: { verdict: 'refused', why: { objection: { why: 'moved', shard: -1, to: '' } } },
  decide: { verdict: 'decided', isDone: false },
  end: { verdict: 'ended' },
};

export class RecoveryCoordinator<C, R> {
  readonly #options: RecoveryCoordinatorOptions<C, R>;
  readonly #watched = new SequenceMap<WatchedTransaction>();
  /** Moving average of the duration of transactions that needed no recovery, in ms. */
  #averageDurationMs = 0;

  constructor(options: RecoveryCoordinatorOptions<C, R>) {
    this.#options = options;
    // The previous leader may have been coordinating the open transactions: take over at once.
    this.reconcile(0);
  }

  /** Starts or stops watching transactions. Call it after a protocol command or a restore. */
  reconcile(takeoverDelayMs?: number): void {
    const { open } = this.#options.participant();
    const openIds = new Set(open.map(({ transaction }) => transaction));
    for (const watched of this.#watched.all()) {
      if (openIds.has(watched.id)) continue;
      watched.stop();
      this.#watched.take(watched.id);
      if (watched.isRecovering) continue;
      const durationMs = this.#options.leaderContext.clock.monotonicMs() - watched.startMs;
      this.#averageDurationMs += (durationMs - this.#averageDurationMs) / 8;
    }
    for (const record of open)
      if (this.#watched.get(record.transaction) === undefined) this.#watch(record, takeoverDelayMs);
  }

  stop(): void {
    for (const { stop } of this.#watched.takeAll()) stop();
  }

  #watch(transaction: TransactionRecord<C>, takeoverDelayMs = this.#takeoverDelayMs): void {
    const id = transaction.transaction;
    const { clock } = this.#options.leaderContext;
    const stop = clock.schedule(takeoverDelayMs, () => {
      const coordinator = new Coordinator<C, R>({
        transaction,
        lowWatermark: () => this.#options.participant().lowWatermark,
        send: (group, protocolCommand, onResponse) =>
          this.#send(group, protocolCommand, watched, onResponse),
        clock,
        isRecovery: true,
        onFinished: () => {},
      });
      watched.isRecovering = true;
      watched.stop = () => coordinator.stop();
    });
    const watched: WatchedTransaction = {
      id,
      startMs: clock.monotonicMs(),
      stop,
      isRecovering: false,
    };
    this.#watched.set(id, watched);
  }

  get #takeoverDelayMs(): number {
    const delayMs = takeoverFactor * this.#averageDurationMs;
    return Math.max(takeoverMinMs, Math.min(takeoverMaxMs, delayMs));
  }

  #send(
    group: string,
    protocolCommand: TransactionCommand<C, R>,
    { startMs }: WatchedTransaction,
    onResponse: (result: ParticipantResponse<R>) => void,
  ): void {
    const { codec, neighbours, leaderContext, isLost, confirmDrained } = this.#options;
    // A group that was given up leaves its transactions open: the others have abandoned them.
    if (isLost(this.#options.group)) return;
    const onAbsent = () => onResponse(absentGroupResponses[protocolCommand.order as 'hold']);
    if (isLost(group)) return leaderContext.clock.defer(onAbsent);
    const command = codec.order(protocolCommand);
    const onNoResponse = () => onResponse({ verdict: 'unknown', reason: 'no response' });
    if (group === this.#options.group) {
      // The result of this local command is ignored. The participant state records the outcome, and
      // only the original coordinator needs results.
      leaderContext.propose(command, (isApplied) =>
        isApplied ? onResponse({ verdict: 'closed' }) : onNoResponse(),
      );
    } else {
      const onResult = (result: unknown) => {
        const response = codec.readAnswer(result);
        if (response === undefined) onNoResponse();
        else onResponse(response);
      };
      const onFailure = () => {
        if (leaderContext.clock.monotonicMs() - startMs < drainedWaitMs) onNoResponse();
        else confirmDrained(group, (isDrained) => (isDrained ? onAbsent() : onNoResponse()));
      };
      neighbours.execute(group, command).then(onResult, onFailure);
    }
  }
}
