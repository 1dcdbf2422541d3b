/** Divides the commands of a transaction among their groups, and puts the results back in order. */
import type { TransactionPart } from '../../transactions/transactionCommand.js';
import type { RoutingTable } from './routingTable.js';

export class GroupSplit<C> {
  readonly #commands: readonly C[];
  readonly #shards: readonly number[];
  readonly #routingTable: RoutingTable;
  /** The group of each command, as of the latest call of `parts`. */
  #groups: readonly string[] = [];

  constructor(commands: readonly C[], shardOf: (command: C) => number, routingTable: RoutingTable) {
    this.#commands = commands;
    this.#shards = commands.map((command) => shardOf(command));
    this.#routingTable = routingTable;
  }

  parts(): readonly TransactionPart<C>[] {
    this.#groups = this.#shards.map((shard) => this.#routingTable.groupOf(shard));
    const byGroup = new Map<string, C[]>();
    for (const [index, group] of this.#groups.entries()) {
      const commands = byGroup.get(group) ?? [];
      byGroup.set(group, commands);
      commands.push(this.#commands[index]!);
    }
    return [...byGroup].map(([group, commands]) => ({ group, commands }));
  }

  /** Returns one result for each command, given the results of each part of the latest split. */
  merge<T>(resultsOf: (group: string) => readonly T[]): readonly T[] {
    const usedCounts = new Map<string, number>();
    return this.#groups.map((group) => {
      const index = usedCounts.get(group) ?? 0;
      usedCounts.set(group, index + 1);
      return resultsOf(group)[index]!;
    });
  }
}
