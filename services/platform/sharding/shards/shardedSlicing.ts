/**
 * Lets a sharded machine apply long log entries in time slices (`actors/applying/slicing.ts`). It
 * predicts whether an entry will make the inner machine run a command, commit part of a
 * transaction, or install a move's chunks. The inner machine must tolerate a wrong prediction.
 */
import type { Slicing, Steps } from '../../../../actors/applying/slicing.js';
import type { ShardSlicing } from '../shardable/shardSlicing.js';
import type { PackedTransactions } from '../transactions/participant.js';
import type { TransactionCommand } from '../transactions/transactionCommand.js';
import type { ShardOrderOf } from './controlCommands.js';
import type { PackedArrivals } from './moves/incomingMoves.js';
import type { ShardCodec } from './shardCodec.js';

export interface ShardedSlicingOptions<C, R> {
  readonly machine: ShardSlicing<C, R>;
  readonly codec: ShardCodec<C, R>;
  readonly isRedirected: (request: C, isQuery: boolean) => boolean;
  readonly tick: (at: number, index: number) => void;
  readonly arrivals: () => readonly PackedArrivals[];
  readonly hasLocks: () => boolean;
  readonly transactions: () => PackedTransactions<C, R> | undefined;
}

export class ShardedSlicing<C, R> implements Slicing<C, R> {
  readonly #options: ShardedSlicingOptions<C, R>;
  /** Whether a large transaction may hold locks here. Its small commit entry is slow to apply. */
  #mayHoldLargeTransaction = false;

  constructor(options: ShardedSlicingOptions<C, R>) {
    this.#options = options;
  }

  prepare(command: C | undefined, index: number, at: number): Steps<void> | undefined {
    const { machine, codec, isRedirected } = this.#options;
    if (command === undefined) return machine.prepare([], index, at);
    const controlCommand = codec.readOrder(command);
    if (controlCommand !== undefined) {
      const chunks = controlCommand.order === 'decide' ? this.#chunksOf(controlCommand) : [];
      if (chunks.length > 1) return machine.prepareTake(chunks, index, at);
      return machine.prepare([], index, at);
    }
    const commandsToCommit = this.#largeTransactionCommands(command);
    if (commandsToCommit !== undefined) return machine.prepare(commandsToCommit, index, at);
    const steps = machine.prepare(machine.isLongRead(command) ? [] : [command], index, at);
    if (steps === undefined || codec.transactions?.readOrder(command) !== undefined) return steps;
    // A command that will be redirected needs no preparation: it does not even advance log time.
    return isRedirected(command, false) ? undefined : steps;
  }

  read(request: C, entry?: { readonly index: number; readonly at: number }): Steps<R> | undefined {
    const { machine, isRedirected, tick } = this.#options;
    if (!machine.isLongRead(request) || isRedirected(request, entry === undefined))
      return undefined;
    if (entry !== undefined) tick(entry.at, entry.index);
    return machine.read(request);
  }

  /** Returns the chunks that a `decide` command would install, or none if any is missing. */
  #chunksOf({ from, move, attempt, pieces, bytes }: ShardOrderOf<'decide'>): readonly Uint8Array[] {
    if (pieces === 1) return [bytes];
    const source = this.#options.arrivals().find(({ group }) => group === from);
    const staged = source?.staged.find((other) => other.move === move && other.attempt === attempt);
    if (staged?.pieces.length !== pieces - 1) return [];
    return [...staged.pieces.map(([, chunk]) => chunk), bytes];
  }

  /**
   * Returns the commands that a transaction's log entry runs, if they may be large. Entries of
   * small transactions are not decoded here, because that would slow down every transaction.
   */
  #largeTransactionCommands(command: C): readonly C[] | undefined {
    const { machine, codec, hasLocks } = this.#options;
    this.#mayHoldLargeTransaction &&= hasLocks();
    if (!this.#mayHoldLargeTransaction && !machine.isLarge(command)) return undefined;
    const protocolCommand = codec.transactions?.readOrder(command);
    if (protocolCommand === undefined) return undefined;
    this.#mayHoldLargeTransaction ||= ['begin', 'hold'].includes(protocolCommand.order);
    return this.#commandsRunBy(protocolCommand) ?? [];
  }

  #commandsRunBy(command: TransactionCommand<C, R>): readonly C[] | undefined {
    if (command.order === 'run') return command.commands;
    if (command.order === 'decide') return command.isReady ? command.commands : undefined;
    if (command.order === 'begin' || command.order === 'hold') {
      const commands = command.order === 'hold' ? command.commands : command.parts[0]?.commands;
      return commands?.some((part) => this.#options.machine.votesByRunning?.(part))
        ? commands
        : undefined;
    }
    if (!command.isDone) return undefined;
    const { open = [], sources = [] } = this.#options.transactions() ?? {};
    if (command.order === 'close')
      return open.find(({ transaction }) => transaction === command.transaction)?.parts[0]!
        .commands;
    const { known = [] } = sources.find(({ group }) => group === command.from) ?? {};
    const [, record] = known.find(([transaction]) => transaction === command.transaction) ?? [];
    return record?.state === 'held' ? record.commands : undefined;
  }
}
