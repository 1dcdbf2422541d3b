/**
 * Records what the servers have applied, by lab index, which counts only commands. It is also an
 * invariant: all servers apply the same entries, in order and without gaps.
 */

import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import type { Applied, ServerStep } from '../../../actors/serverActor.js';
import type { Entry, ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../law.js';

export class AppliedCommands implements Watch {
  readonly law: Law = {
    name: 'Applied In Order',
    sentence: 'All servers apply the same entry at the same index, in order and without gaps.',
    watch: () => this,
  };
  readonly sometimes = {};
  /** Whether the state machine returns its command count, which is then checked. */
  readonly #isCounting: boolean;
  /** Called after a server has applied its `count`th command. */
  readonly #onCommand: (server: ServerId, count: number) => void;
  readonly #entries: Entry[] = [];
  /** The number of commands up to each log index. */
  readonly #counts: number[] = [0];
  /** The applied commands in order. The first has lab index 1. */
  readonly #commands: Entry[] = [];
  readonly #lastIndex = new Map<ServerId, number>();
  #snapshotCount = 0;

  constructor(isCounting: boolean, onCommand: (server: ServerId, count: number) => void) {
    this.#isCounting = isCounting;
    this.#onCommand = onCommand;
  }

  /** Returns how many servers have applied this lab index, possibly through a snapshot. */
  serversAt(index: number): number {
    return [...this.#lastIndex.keys()].filter((id) => this.appliedBy(id) >= index).length;
  }

  appliedBy(server: ServerId): number {
    return this.countAt(this.#lastIndex.get(server) ?? 0);
  }

  /** Returns the number of commands up to a log index, which must have been applied. */
  countAt(logIndex: number): number {
    return this.#counts[logIndex] ?? 0;
  }

  /** Returns the command at this lab index; undefined if no server has applied it. */
  commandAt(index: number): unknown {
    const entry = this.#commands[index - 1];
    return entry === undefined ? undefined : jsonCodec.decode(entry.bytes);
  }

  get commands(): readonly unknown[] {
    return this.#commands.map(({ bytes }) => jsonCodec.decode(bytes));
  }

  get count(): number {
    return this.#commands.length;
  }

  /** The number of snapshots that servers have taken or received. */
  get snapshots(): number {
    return this.#snapshotCount;
  }

  started(server: ServerId, { after }: ServerStep): string | undefined {
    return this.#resetTo(server, after.context.snapshot.base.index);
  }

  step(server: ServerId, { effects }: ServerStep): string | undefined {
    for (const effect of effects) {
      if (effect.type === 'restore') return this.#resetTo(server, effect.base.index);
    }
    return undefined;
  }

  snapshotPlaced(): undefined {
    this.#snapshotCount++;
  }

  applied(server: ServerId, { entry, outcome }: Applied): string | undefined {
    const { index, kind } = entry;
    const last = this.#lastIndex.get(server) ?? 0;
    if (index !== last + 1) return `${server} applied entry ${index} after entry ${last}`;
    const expected = this.#entries[index] ?? this.#record(entry);
    if (!isSameEntry(expected, entry))
      return `${server} applied a different entry at ${index} than other servers`;
    this.#lastIndex.set(server, index);
    if (kind !== 'command') return undefined;
    const count = this.countAt(index);
    const value = outcome.type === 'done' ? outcome.value : undefined;
    if (this.#isCounting && value !== count) {
      return `the state of ${server} has had ${String(value)} commands, not ${count}, at ${index}`;
    }
    this.#onCommand(server, count);
    return undefined;
  }

  #resetTo(server: ServerId, index: number): string | undefined {
    if (index > 0 && this.#entries[index] === undefined) {
      return `${server} has a snapshot of entry ${index}, which no server has applied`;
    }
    this.#lastIndex.set(server, index);
    return undefined;
  }

  #record(entry: Entry): Entry {
    const isCommand = entry.kind === 'command';
    this.#entries[entry.index] = entry;
    this.#counts[entry.index] = this.countAt(entry.index - 1) + (isCommand ? 1 : 0);
    if (isCommand) this.#commands.push(entry);
    return entry;
  }
}

function isSameEntry(first: Entry, second: Entry): boolean {
  if (first === second) return true;
  const hasSameShape = first.kind === second.kind && first.bytes.length === second.bytes.length;
  return hasSameShape && first.bytes.every((byte, offset) => byte === second.bytes[offset]);
}
