/**
 * Commands whose keys are in several groups, as transactions. What cannot be one is refused, as
 * Redis Cluster refuses all of them.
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
  /** The group that has a slot, as far as is known now. */
  readonly groupOf: GroupOf;
  /** A slot is in another group than was thought. */
  readonly moved: (objection: ShardObjection) => void;
  readonly clock: Clock;
  /** How long to try, ms. */
  readonly timeoutMs: number;
}

/** The first entry of a transaction has all of it, and a little besides. */
const bytesMax = defaultRedisLimits.commandBytesMax - 64 * 1024;
const tooLong = errorReply(
  `ERR a command over several groups takes at most ${bytesMax} bytes; this was not done`,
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

  /** Carries out a command or a query whose keys are in several groups, or refuses it. */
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
    // No log has an index for it; reads behind it may have been answered from an older state.
    const own = { log: `transaction ${++this.#count}`, hasMoved: true };
    const answer = (outcome: Transacted<Reply>) => done({ ...outcomeOf(outcome, split), ...own });
    if (mayJoin(command)) this.#joint.transact(options, answer);
    else transact(options, answer);
  }
}

/** Whether a command does what it does whatever the keys hold, and its answer is short. */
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

/** Of a command that was not done. */
const answered = (value: Reply): PortOutcome => ({ type: 'done', index: 0, value });
