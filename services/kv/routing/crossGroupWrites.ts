/**
 * Runs commands whose keys are in several groups as distributed transactions. If a command cannot
 * be split by group, it fails with CROSSSLOT. Redis Cluster gives the same error for any command
 * that spans slots.
 */
import type { OnOutcome, PortOutcome } from '../../platform/redis/commandPort.js';
import { defaultRedisLimits } from '../../platform/redis/limits.js';
import {
  CommandReader,
  firstQueryOpcode,
  mergeCommands,
} from '../../platform/redis/protocol/commandEncoding.js';
import { crossSlot } from '../../platform/redis/protocol/errors.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { errorReply, ok, type Reply } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { SendCommand } from '../../platform/sharding/transactions/coordinator.js';
import { LivenessProbe } from '../../platform/sharding/transactions/livenessProbe.js';
import {
  type TransactionOutcome,
  transact,
} from '../../platform/sharding/transactions/transact.js';
import {
  type BatchableOptions,
  TransactionBatcher,
} from '../../platform/sharding/transactions/transactionBatcher.js';
import { isOpenEnded, mayHaveLongReply } from '../store/commands/commandTraits.js';
import { operation } from '../store/kvCommand.js';
import type { CrossGroupOptions } from './crossGroupReads.js';
import { outcomeWithReply } from './slotRouter.js';
import { type SplitCommand, separatedSlots, splitCommand } from './splitCommand.js';

export interface CrossGroupWritesOptions extends CrossGroupOptions {
  /** Asks the groups which of them owns a slot, and updates the routing table if they respond. */
  readonly refreshOwner: (slot: number, done: () => void) => void;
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

/** The most times that a command is split again because the routing table was stale. */
const attemptsMax = 100;

const { transactions } = slotCodec;

export class CrossGroupWrites {
  readonly #options: CrossGroupWritesOptions;
  readonly #livenessProbe: LivenessProbe<Uint8Array, Reply>;
  readonly #batcher = new TransactionBatcher<Uint8Array, Reply>();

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
  run(command: Uint8Array, done: OnOutcome, attempt = 1): void {
    const { groupOf, onRedirect, clock, timeoutMs } = this.#options;
    const initialSplit = splitCommand(command, groupOf);
    if (initialSplit === undefined) return this.#confirmCrossSlot(command, attempt, done);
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
    const onOutcome = (outcome: TransactionOutcome<Reply>) => {
      if (split === undefined) return this.#confirmCrossSlot(command, attempt, done);
      // Mark it as redirected, since a transaction has no log index by which to order reads.
      const result = outcomeOf(outcome, split);
      done(result.type === 'done' ? { ...result, wasRedirected: true } : result);
    };
    if (mayBatch(command)) this.#batcher.transact(options, onOutcome);
    else transact(options, onOutcome);
  }

  /**
   * Refreshes the routing table for a command that cannot be split, and then retries the command or
   * rejects it with CROSSSLOT. The table may wrongly place two slots in different groups, because a
   * redirect names only one of the slots that moved together.
   */
  #confirmCrossSlot(command: Uint8Array, attempt: number, done: OnOutcome): void {
    const { groupOf, refreshOwner } = this.#options;
    const slots = separatedSlots(command, groupOf);
    if (slots === undefined || attempt > attemptsMax) return done(outcomeWithReply(crossSlot));
    let pendingCount = slots.length;
    for (const slot of slots) {
      refreshOwner(slot, () => {
        if (--pendingCount > 0) return;
        if (groupOf(slots[0]) === groupOf(slots[1])) this.run(command, done, attempt + 1);
        else done(outcomeWithReply(crossSlot));
      });
    }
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
  // A transaction that exceeds a limit would abort the others.
  if (reader.varint() > 0 || isOpenEnded(command)) return false;
  while (reader.hasMore) {
    const queuedCommand = reader.field();
    if (queuedCommand[0]! >= firstQueryOpcode || mayHaveLongReply(queuedCommand)) return false;
  }
  return true;
}

function outcomeOf(outcome: TransactionOutcome<Reply>, split: SplitCommand): PortOutcome {
  if (outcome.type === 'refused') return outcomeWithReply(outcome.refusal);
  if (outcome.type === 'invalid') return outcomeWithReply(errorReply(`ERR ${outcome.reason}`));
  const { type } = outcome;
  if (type !== 'done') return { type, reason: outcome.reason };
  // A command that was merged into a batch gets no reply of its own, so reply with OK.
  if (split.hasConstantReply) return outcomeWithReply(ok);
  const replies = Object.entries(outcome.answers).map(([group, results]) => {
    const groupReplies = results.map((result) =>
      'result' in result ? result.result : errorReply(`ERR ${result.error}`),
    );
    return [group, groupReplies] as const;
  });
  return outcomeWithReply(split.mergeReplies(new Map(replies)));
}
