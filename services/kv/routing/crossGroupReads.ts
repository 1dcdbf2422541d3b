/**
 * Runs read-only commands whose keys are in several groups. Such a command sees a consistent
 * snapshot without writing a log entry. The keys are first read optimistically, from local replicas
 * where possible. Each group then confirms that the slots read from it have not changed.
 */
import type { Clock } from '../../../actors/time/clock.js';
import { TimeSlicer } from '../../../actors/time/timeSlicer.js';
import type { OnOutcome, PortOutcome, ReadState } from '../../platform/redis/commandPort.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { ShardObjection } from '../../platform/sharding/shardable/shardable.js';
import {
  type PartReadResult,
  type ReadPart,
  type ReadTransactionOptions,
  readTransaction,
} from '../../platform/sharding/transactions/readTransaction.js';
import { ReadValidationBatcher } from '../../platform/sharding/transactions/readValidationBatcher.js';
import type { ShardReading } from '../../platform/sharding/transactions/shardChanges.js';
import { decodeRedirect, slotsOf } from '../store/slots.js';
import type { RoutingEnvironment } from './routingSupervisor.js';
import { type SlotOwnerLookup, type SplitCommand, splitCommand } from './splitCommand.js';

/** What both reads and writes across groups need. */
export interface CrossGroupOptions extends RoutingEnvironment {
  /** Returns the group that is believed to own a slot. */
  readonly groupOf: SlotOwnerLookup;
  readonly onRedirect: (redirect: ShardObjection) => void;
}

export interface CrossGroupReadsOptions extends CrossGroupOptions {
  /** The fallback if the optimistic read fails: runs the read as a two-phase commit transaction. */
  readonly transact: (command: Uint8Array, done: OnOutcome) => void;
}

/**
 * The largest query to run on a local replica. Larger ones are sent to the group, which splits the
 * work over several ticks.
 */
const peekBytesMax = 64 * 1024;

const { readings: codec } = slotCodec;

export class CrossGroupReads {
  readonly #options: CrossGroupReadsOptions;
  readonly #validationBatcher: ReadValidationBatcher;
  readonly #timeSlicer: TimeSlicer;

  constructor(options: CrossGroupReadsOptions) {
    this.#options = options;
    this.#timeSlicer = new TimeSlicer(options.clock);
    this.#validationBatcher = new ReadValidationBatcher((group, readings, onResponse) => {
      options.access(group).query(codec!.query(readings), (outcome) => {
        if (outcome.type !== 'done') onResponse(undefined);
        else onResponse(codec!.readAnswer(outcome.value) ?? [], outcome.index);
      });
    }, options.clock);
  }

  run(command: Uint8Array, done: OnOutcome): void {
    const split = splitCommand(command, this.#options.groupOf);
    if (split === undefined) return this.#options.transact(command, done);
    this.#timeSlicer.run(() => {
      const read = new CrossGroupRead(command, split, this.#options, this.#validationBatcher);
      readTransaction(read, (outcome) => {
        if (outcome.type === 'changing') return this.#options.transact(command, done);
        if (outcome.type === 'silent')
          return done({ type: 'notDone', reason: `group ${outcome.group} does not answer` });
        done({ type: 'done', index: 0, value: outcome.whole, readStates: read.states });
      });
      return read.bytes;
    });
  }
}

/** One attempt to run a read-only command whose keys are in several groups. */
class CrossGroupRead implements ReadTransactionOptions<Uint8Array, Reply, Reply> {
  /** Size of the results so far, in bytes. */
  bytes = 0;
  /** For each group, the range of log indexes over which the data that was read is unchanged. */
  states: ReadState[] = [];
  readonly #command: Uint8Array;
  readonly #options: CrossGroupReadsOptions;
  readonly #validationBatcher: ReadValidationBatcher;
  /**
   * The command, split by group. Many reads can be pending, so this field is cleared after use to
   * save memory.
   */
  #split: SplitCommand | undefined;

  constructor(
    command: Uint8Array,
    split: SplitCommand,
    options: CrossGroupReadsOptions,
    readings: ReadValidationBatcher,
  ) {
    this.#command = command;
    this.#split = split;
    this.#options = options;
    this.#validationBatcher = readings;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  parts(): readonly ReadPart<Uint8Array>[] | undefined {
    this.states = [];
    this.#split ??= splitCommand(this.#command, this.#options.groupOf);
    if (this.#split === undefined) return undefined;
    const parts: ReadPart<Uint8Array>[] = [];
    for (const [group, queries] of this.#split.parts) {
      const query = queries[0]!;
      parts.push({ group, query, shards: slotsOf(query) as readonly number[] });
    }
    return parts;
  }

  readPart(
    { group, query }: ReadPart<Uint8Array>,
    isFirst: boolean,
    onResult: (result: PartReadResult<Reply>) => void,
  ): void {
    const access = this.#options.access(group);
    const onOutcome = (outcome: PortOutcome) => onResult(this.#toReadResult(outcome));
    const mayPeek = isFirst && query.length <= peekBytesMax;
    if (mayPeek && access.peek !== undefined) onOutcome(access.peek(query));
    else access.query(query, onOutcome);
  }

  #toReadResult(outcome: PortOutcome): PartReadResult<Reply> {
    if (outcome.type !== 'done') return 'silent';
    const { index, value: result } = outcome;
    this.bytes += result.length;
    const redirect = decodeRedirect(result);
    if (redirect === undefined) return { index, answer: result };
    this.#split = undefined;
    this.#options.onRedirect(redirect);
    return 'elsewhere';
  }

  join(results: readonly Reply[]): Reply {
    const split = this.#split!;
    this.#split = undefined;
    const replies = new Map<string, readonly Reply[]>();
    for (const group of split.parts.keys()) replies.set(group, [results[replies.size]!]);
    return split.mergeReplies(replies);
  }

  validate(
    group: string,
    reading: ShardReading,
    onResponse: (isUnchanged: boolean | undefined) => void,
  ): void {
    this.#validationBatcher.validate(group, reading, (isUnchanged, lastIndex = 0) => {
      this.states.push({ logName: group, firstIndex: reading.index, lastIndex });
      onResponse(isUnchanged);
    });
  }
}
