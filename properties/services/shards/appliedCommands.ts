/** Records the order in which the logs apply commands to each shard, as a history's witness. */

import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { decoder } from '../../../actors/wire/utf8.js';
import type { Shardable } from '../../../services/platform/sharding/shardable/shardable.js';
import { jsonShardCodec } from '../../../services/platform/sharding/shards/shardCodec.js';
import type { AppliedInGroup } from '../../../sim/groups/groupsLaw.js';
import type { Change, Witness } from '../../../sim/linearizability/witness.js';
import { CommitRecorder, transactionOf } from './commitRecorder.js';
import type { MachineRequest } from './machineModel.js';

type AnyMachine = Shardable<unknown, unknown, unknown, unknown>;

export class AppliedCommands {
  readonly witness: Witness<unknown, MachineRequest>;
  readonly #machine: AnyMachine;
  readonly #recorder: CommitRecorder;
  readonly #lastIndexes = new Map<string, number>();
  /** The changes of the entry that a server is applying. */
  #changes: Change[] = [];

  constructor(machine: AnyMachine, clock: { readonly nowMs: number }) {
    this.#machine = machine;
    this.#recorder = new CommitRecorder(clock);
    this.witness = {
      commits: this.#recorder.commits,
      partsOf: ({ commands, queries }) =>
        (commands ?? queries!).flatMap((item) => this.#partsOf(item)),
      changesOf: ({ commands = [] }) => commands.flatMap((command) => this.#changesOf(command)),
    };
  }

  /** Patches a server's state machine in place, unless it is frozen. */
  observe(machine: AnyMachine): void {
    const apply = machine.apply.bind(machine);
    const observed: typeof apply = (command, entry) => {
      for (const change of this.#changesOf(command)) this.#changes.push(change);
      return apply(command, entry);
    };
    Reflect.set(machine, 'apply', observed);
  }

  onApplied({ group, index, bytes }: AppliedInGroup): void {
    const changes = this.#changes.splice(0);
    if (changes.length === 0 || index <= (this.#lastIndexes.get(group) ?? 0)) return;
    this.#lastIndexes.set(group, index);
    const order = jsonShardCodec.transactions!.readOrder(jsonCodec.decode(bytes!));
    this.#recorder.add(changes, transactionOf(group, order));
  }

  #partsOf(request: unknown): readonly string[] {
    const shards = this.#machine.shardsOf(request);
    return shards === 'all' ? [] : shards.map(String);
  }

  #changesOf(command: unknown): readonly Change[] {
    const label = decoder.decode(jsonCodec.encode(command));
    return this.#partsOf(command).map((part) => ({ part, label }));
  }
}
