/**
 * Runs commands on keys of several groups as distributed transactions. A command that cannot be
 * split fails with CROSSSLOT, as every such command does in Redis Cluster.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { ShardObjection } from '../../shards/shardable.js';
import { type JoiningOptions, JointTransactions } from '../../transactions/jointTransactions.js';
import { SignsOfLife } from '../../transactions/signsOfLife.js';
import { type Transacted, transact } from '../../transactions/transact.js';
import type { AskGroup } from '../../transactions/transactionDriver.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { crossSlot } from '../redis/errors.js';
import { defaultRedisLimits } from '../redis/limits.js';
import { errorReply, type Reply } from '../redis/reply.js';
import { mayHaveLongReply } from '../redis/replyWindow.js';
import { CommandReader, firstQueryOpcode, mergeCommands, operation } from '../store/kvCommand.js';
import { latin1 } from '../store/latin1.js';
import { slotCodec } from '../store/slots.js';
import type { GroupAccess } from './hostedGroup.js';
import { type GroupOf, type SplitCommand, splitCommand } from './splitCommand.js';

export interface KeyTransactionsOptions {
  readonly access: (group: string) => GroupAccess;
  /** Returns the group that is believed to own a slot. */
  readonly groupOf: GroupOf;
  /** Called when a group redirects a request. */
  readonly moved: (objection: ShardObjection) => void;
  readonly clock: Clock;
  /** Timeout for a transaction, including retries, in ms. */
  readonly timeoutMs: number;
}

/** The first entry of a transaction holds the whole command; 64 KiB is left for overhead. */
const bytesMax = defaultRedisLimits.commandBytesMax - 64 * 1024;
const tooLong = errorReply(
  `ERR a command over several groups takes at most ${bytesMax} bytes; it was not run`,
);

const { transactions } = slotCodec;

export class KeyTransactions {
  readonly #options: KeyTransactionsOptions;
  readonly #signs: SignsOfLife<Uint8Array, Reply>;
  readonly #joint = new JointTransactions<Uint8Array, Reply>();
  #count = 0;

  constructor(options: KeyTransactionsOptions) {
    this.#options = options;
    const ask: AskGroup<Uint8Array, Reply> = (group, order, heard) =>
      options.access(group).execute(transactions!.order(order), (outcome) => {
        if (outcome.type !== 'done')
          return heard({ verdict: outcome.type, reason: outcome.reason });
        const reason = latin1(outcome.value);
        heard(transactions!.readAnswer(outcome.value) ?? { verdict: 'unknown', reason });
      });
    this.#signs = new SignsOfLife(ask, options.clock);
  }

  /** Runs a command or query whose keys are in several groups, or rejects it. */
  run(command: Uint8Array, done: (outcome: PortOutcome) => void): void {
    const { groupOf, moved, clock, timeoutMs } = this.#options;
    const first = splitCommand(command, groupOf);
    if (first === undefined) return done(answered(crossSlot));
    if (command.length > bytesMax) return done(answered(tooLong));
    let split = first;
    let isKnown = true;
    const options: JoiningOptions<Uint8Array, Reply> = {
      parts: () => {
        if (!isKnown) split = splitCommand(command, groupOf)!;
        isKnown = false;
        return [...split.parts].map(([group, commands]) => ({ group, commands }));
      },
      moved,
      signs: this.#signs,
      clock,
      timeoutMs,
      isDecisionEnough: first.isAnswered,
      groups: [...first.parts.keys()],
      size: command.length,
      ...(first.isAnswered && { merge: (all) => [mergeCommands(all)] }),
    };
    // No single log index applies, and later reads may have seen an older state.
    const own = { log: `transaction ${++this.#count}`, hasMoved: true };
    const answer = (outcome: Transacted<Reply>) => done({ ...outcomeOf(outcome, split), ...own });
    if (mayJoin(command)) this.#joint.transact(options, answer);
    else transact(options, answer);
  }
}

/** Whether a command may be batched with others: it is unconditional and has a short reply. */
function mayJoin(command: Uint8Array): boolean {
  const [code] = command;
  if (code !== operation.transaction) return code === operation.setAll || code === operation.remove;
  const reader = new CommandReader(command);
  if (reader.varint() > 0) return false;
  while (reader.hasMore) {
    const one = reader.field();
    if (one[0]! >= firstQueryOpcode || mayHaveLongReply(one)) return false;
  }
  return true;
}

function outcomeOf(outcome: Transacted<Reply>, split: SplitCommand): PortOutcome {
  if (outcome.type === 'refused') return answered(outcome.refusal);
  if (outcome.type === 'invalid') return answered(errorReply(`ERR ${outcome.reason}`));
  const { type } = outcome;
  if (type !== 'done') return { type, reason: outcome.reason };
  const replies = Object.entries(outcome.answers).map(([group, answers]) => {
    const own = answers.map((one) =>
      'result' in one ? one.result : errorReply(`ERR ${one.error}`),
    );
    return [group, own] as const;
  });
  return answered(split.join(new Map(replies)));
}

/** Wraps a reply that no single log entry produced. */
const answered = (value: Reply): PortOutcome => ({ type: 'done', index: 0, value });
