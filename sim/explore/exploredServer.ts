/**
 * One server in the model: the production statechart, its durable state, its pending writes, and
 * the messages that wait for them. It models `actors/serverActor.ts` and the durability gate as an
 * immutable value.
 *
 * Time is abstracted away. Vote requests arrive at `lateMs`, after every election timeout, and all
 * other events at time 0, so a recent leader contact never blocks a vote. This misses no behaviour,
 * since a blocked vote looks like a lost message to the candidate. It adds behaviours that no clock
 * allows. These must be safe too, because only leases depend on time, and leases are not explored.
 */

import { pushAll } from '../../machines/basics/arrays.js';
import type { ServerSnapshot, server } from '../../machines/server.js';
import { noSnapshot, type ServerEvent, type Snapshot } from '../../machines/state/context.js';
import type { Effect, Persist, Send } from '../../machines/state/effects.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import { Log } from '../../machines/state/log.js';
import type { Settings } from '../../machines/state/settings.js';
import { createStepper, type Stepper } from '../../machines/stepper.js';

/** A time, in ms, by which every election timeout that started at time 0 has expired. */
export const lateMs = 1_000_000_000;

/** A server's persistent state, as in Figure 2 of the Raft paper. It survives a crash. */
export interface DurableState {
  readonly currentTerm: number;
  readonly votedFor: ServerId | undefined;
  readonly log: Log;
  readonly snapshot: Snapshot;
}

export interface ExploredServer {
  readonly snapshot: ServerSnapshot;
  readonly durable: DurableState;
  /** The sequence number of the latest durable write. */
  readonly durableWrite: number;
  /** The pending writes, in order. */
  readonly pendingWrites: readonly Persist[];
  /** The outgoing messages that are held back until a pending write is durable. */
  readonly heldSends: readonly Send[];
}

/** A server's state after a step, and the messages that it sent in the step. */
export interface ServerStepResult {
  readonly server: ExploredServer;
  readonly sends: readonly Send[];
}

/**
 * Determines when a write becomes durable. With `instant`, a write is durable in the step that
 * issues it, as in raft.tla. With `slow`, a separate action makes the write durable, and a crash
 * loses the pending writes.
 */
export type DiskSpeed = 'instant' | 'slow';

export class ServerStepper {
  readonly #machine: typeof server;
  readonly #settings: Settings;
  readonly #diskSpeed: DiskSpeed;
  #stepper: Stepper | undefined;

  constructor(machine: typeof server, settings: Settings, disk: DiskSpeed) {
    this.#machine = machine;
    this.#settings = settings;
    this.#diskSpeed = disk;
  }

  /** Models the Restart action of raft.tla: keeps the durable state, and resets everything else. */
  restart(id: ServerId, durable: DurableState): ExploredServer {
    const { currentTerm, votedFor, log, snapshot } = durable;
    const { stepper } = createStepper(
      {
        id,
        settings: this.#settings,
        currentTerm,
        votedFor,
        base: log.base,
        entries: log.slice(log.firstIndex, log.length),
        snapshot,
        nowMs: 0,
      },
      this.#machine,
    );
    this.#stepper ??= stepper;
    return {
      snapshot: stepper.snapshot,
      durable,
      durableWrite: 0,
      pendingWrites: [],
      heldSends: [],
    };
  }

  /** Imports the state of a running server into the model, treating all its writes as durable. */
  resume(from: ServerSnapshot): ServerStepResult {
    const { value, context } = from;
    const { id, currentTerm, votedFor, log, snapshot, writeNumber } = context;
    const durable = { currentTerm, votedFor, log, snapshot };
    this.#stepper ??= createStepper(
      { ...durable, id, settings: this.#settings, base: log.base, entries: [], nowMs: 0 },
      this.#machine,
    ).stepper;
    const resolved = this.#machine.resolveState({ value, context } as never) as ServerSnapshot;
    const diskState = { durable, durableWrite: writeNumber, pendingWrites: [], heldSends: [] };
    // Report the latest write as durable, in case the server does not know that yet. Reporting it
    // twice is harmless.
    const { lastIndex } = log;
    return this.step(
      { ...diskState, snapshot: resolved },
      { type: 'persisted', number: writeNumber, lastIndex, atMs: 0 },
    );
  }

  /** Processes an event. A failed assertion of the statechart propagates to the caller. */
  step(before: ExploredServer, event: ServerEvent): ServerStepResult {
    const result = this.#transition(before, event);
    if (this.#diskSpeed === 'slow') return result;
    let { server: nextServer } = result;
    const sends = [...result.sends];
    while (nextServer.pendingWrites.length > 0) {
      const next = this.completeOldestWrite(nextServer);
      pushAll(sends, next.sends);
      nextServer = next.server;
    }
    return { server: nextServer, sends };
  }

  /** Makes the oldest pending write durable, and releases the messages that waited for it. */
  completeOldestWrite(before: ExploredServer): ServerStepResult {
    const [write, ...writes] = before.pendingWrites;
    const { number, lastIndex } = write!;
    const durable = applyWrite(before.durable, write!);
    const { server: nextServer, sends } = this.#transition(
      { ...before, durable, durableWrite: number, pendingWrites: writes },
      { type: 'persisted', number, lastIndex, atMs: 0 },
    );
    const isReleased = (send: Send) => send.awaits <= number;
    const heldSends = nextServer.heldSends.filter((send) => !isReleased(send));
    return {
      server: { ...nextServer, heldSends },
      sends: [...sends, ...nextServer.heldSends.filter(isReleased)],
    };
  }

  #transition(before: ExploredServer, event: ServerEvent): ServerStepResult {
    const stepper = this.#stepper!;
    stepper.resume(before.snapshot);
    const effects = stepper.step(event);
    const { snapshot } = stepper;
    return performEffects({ ...before, snapshot }, effects);
  }
}

export function bootstrappedState(bootstrapEntry: Entry): DurableState {
  const log = Log.empty().append([bootstrapEntry]);
  return { currentTerm: bootstrapEntry.term, votedFor: undefined, log, snapshot: noSnapshot };
}

/** Performs the writes and sends in `effects`. Timers are ignored, as the search fires them. */
function performEffects(server: ExploredServer, effects: readonly Effect[]): ServerStepResult {
  const writes = [...server.pendingWrites];
  const heldSends = [...server.heldSends];
  const sends: Send[] = [];
  for (const effect of effects) {
    if (effect.type === 'persist') writes.push(effect);
    if (effect.type !== 'send') continue;
    if (effect.awaits <= server.durableWrite) sends.push(effect);
    else heldSends.push(effect);
  }
  return { server: { ...server, pendingWrites: writes, heldSends }, sends };
}

function applyWrite(before: DurableState, write: Persist): DurableState {
  const { currentTerm, votedFor, entries, base } = write;
  let log = base === undefined ? before.log : Log.empty(base);
  if (entries.length > 0) log = log.truncate(entries[0]!.index).append(entries);
  return { ...before, currentTerm, votedFor, log };
}
