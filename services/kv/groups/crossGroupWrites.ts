/**
 * Runs commands whose keys are in several groups as distributed transactions. If a command cannot
 * be split by group, it fails with CROSSSLOT. Redis Cluster gives the same error for any command
 * that spans slots.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { ShardObjection } from '../../shardable/shardable.js';
import type { SendCommand } from '../../transactions/coordinator.js';
import { LivenessProbe } from '../../transactions/livenessProbe.js';
import { type TransactionOutcome, transact } from '../../transactions/transact.js';
import {
  type BatchableOptions,
  TransactionBatcher,
} from '../../transactions/transactionBatcher.js';
import { crossSlot } from '../protocol/errors.js';
import { latin1 } from '../protocol/latin1.js';
import { errorReply, ok, type Reply } from '../protocol/reply.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { defaultRedisLimits } from '../redis/limits.js';
import { mayHaveLongReply } from '../redis/replyWindow.js';
import { CommandReader, firstQueryOpcode, mergeCommands, operation } from '../store/kvCommand.js';
import { slotCodec } from '../store/slots.js';
import type { GroupAccess } from './hostedGroup.js';
import { outcomeWithReply } from './slotRouter.js';
import { type SlotOwnerLookup, type SplitCommand, splitCommand } from './splitCommand.js';

export interface CrossGroupWritesOptions {
  readonly access: (group: string) => GroupAccess;
  /** Returns the group that is believed to own a slot. */
  readonly groupOf: SlotOwnerLookup;
  /** Called when a group redirects a request. */
  readonly onRedirect: (redirect: ShardObjection) => void;
  readonly clock: Clock;
  /** Timeout for a transaction, including retries, in ms. */
  readonly timeoutMs: number;
}

/**
 * Maximum size of a cross-group command, in bytes. It is 64 KiB below the usual limit, because a
 * transaction's first log entry holds the whole command plus overhead.
 */
const commandBytesMax = defaultRedisLimits.commandBytesMax - 64 * 1024;
const commandTooLong = errorReply(
  `ERR a command over several groups takes at most ${commandBytesMax} bytes; it was not run`,
);

const { transactions } = slotCodec;

export class CrossGroupWrites {
  readonly #options: CrossGroupWritesOptions;
  readonly #livenessProbe: LivenessProbe<Uint8Array, Reply>;
  readonly #batcher = new TransactionBatcher<Uint8Array, Reply>();
  #transactionCount = 0;

  constructor(options: CrossGroupWritesOptions) {
    this.#options = options;
    const sendToGroup: SendCommand<Uint8Array, Reply> = (group, controlCommand, onResponse) =>
      options.access(group).execute(transactions!.order(controlCommand), (outcome) => {
        if (outcome.type !== 'done')
          return onResponse({ verdict: outcome.type, reason: outcome.reason });
        const reason = latin1(outcome.value);
        onResponse(transactions!.readAnswer(outcome.value) ?? { verdict: 'unknown', reason });
      });
    this.#livenessProbe = new LivenessProbe(sendToGroup, options.clock);
  }

  /** Runs a command or query whose keys are in several groups, or rejects it. */
  run(command: Uint8Array, done: (outcome: PortOutcome) => void): void {
    const { groupOf, onRedirect, clock, timeoutMs } = this.#options;
    const initialSplit = splitCommand(command, groupOf);
    if (initialSplit === undefined) return done(outcomeWithReply(crossSlot));
    if (command.length > commandBytesMax) return done(outcomeWithReply(commandTooLong));
    let split: SplitCommand | undefined = initialSplit;
    let isSplitFresh = true;
    const options: BatchableOptions<Uint8Array, Reply> = {
      parts: () => {
        if (!isSplitFresh) split = splitCommand(command, groupOf);
        isSplitFresh = false;
        return split && [...split.parts].map(([group, commands]) => ({ group, commands }));
      },
      onRedirect,
      probe: this.#livenessProbe,
      clock,
      timeoutMs,
      returnsAtCommit: initialSplit.hasConstantReply,
      groups: [...initialSplit.parts.keys()],
      size: command.length,
      ...(initialSplit.hasConstantReply && { merge: (commands) => [mergeCommands(commands)] }),
    };
    // A transaction has no single log index, and reads submitted after it may have seen an older
    // state.
    const orderingInfo = {
      logName: `transaction ${++this.#transactionCount}`,
      wasRedirected: true,
    };
    const onOutcome = (outcome: TransactionOutcome<Reply>) =>
      done({ ...outcomeOf(outcome, split), ...orderingInfo });
    if (mayBatch(command)) this.#batcher.transact(options, onOutcome);
    else transact(options, onOutcome);
  }
}

/**
 * Whether a command may share a transaction with other commands. Only an unconditional write with a
 * short reply may do so.
 */
function mayBatch(command: Uint8Array): boolean {
  const [opcode] = command;
  if (opcode !== operation.transaction)
    return opcode === operation.setAll || opcode === operation.remove;
  const reader = new CommandReader(command);
  if (reader.varint() > 0) return false;
  while (reader.hasMore) {
    const queued = reader.field();
    if (queued[0]! >= firstQueryOpcode || mayHaveLongReply(queued)) return false;
  }
  return true;
}

function outcomeOf(
  outcome: TransactionOutcome<Reply>,
  split: SplitCommand | undefined,
): PortOutcome {
  if (split === undefined) return outcomeWithReply(crossSlot);
  if (outcome.type === 'refused') return outcomeWithReply(outcome.refusal);
  if (outcome.type === 'invalid') return outcomeWithReply(errorReply(`ERR ${outcome.reason}`));
  const { type } = outcome;
  if (type !== 'done') return { type, reason: outcome.reason };
  // Merged commands have no replies of their own.
  if (split.hasConstantReply) return outcomeWithReply(ok);
  const replies = Object.entries(outcome.answers).map(([group, results]) => {
    const groupReplies = results.map((result) =>
      'result' in result ? result.result : errorReply(`ERR ${result.error}`),
    );
    return [group, groupReplies] as const;
  });
  return outcomeWithReply(split.mergeReplies(new Map(replies)));
}
