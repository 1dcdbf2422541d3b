/**
 * A keyspace that can compute the effect of a long log entry in advance, in slices. This is
 * speculative execution on copy-on-write data: the changes go into the real keyspace, and readers
 * see a frozen view of the state before them.
 *
 * When the entry is applied, each call that matches the next prepared change only reveals that
 * change. Any other write first reverts the prepared changes. So a wrong prediction costs time, but
 * never changes a state or a result.
 */
import type { Steps } from '../../../actors/applying/slicing.js';
import type { Shards } from '../../sharding/shardable/shardRanges.js';
import { ok, type Reply } from '../protocol/reply.js';
import { Execution, type ExecutionOptions } from './commands/execution.js';
import type { StoreEvent } from './commands/storeEvent.js';
import { Keyspace } from './keyspace.js';
import { dropSlots, importSlots } from './slotTransfer.js';

/** A write: a command, or a chunk of keys from another group. */
export interface KeyspaceWrite {
  readonly kind: 'command' | 'chunk';
  readonly bytes: Uint8Array;
  readonly version: number;
  readonly servesAllSlots: boolean;
}

interface PreparedWrite {
  readonly write: KeyspaceWrite;
  readonly before: Keyspace;
  /** Undefined until the write has been computed. */
  result: Reply | undefined;
  events?: readonly StoreEvent[] | undefined;
}

interface PreparedTime {
  readonly timeMs: number;
  readonly before: Keyspace;
  /** The hash ranges in which keys expire. Undefined until they have been computed. */
  expired: (readonly [begin: number, end: number])[] | undefined;
}

type OnExpired = (begin: number, end: number) => void;

/** How many leaves are cleared of expired keys in one step. */
const leavesPerStep = 4;

export class PreparedKeyspace {
  /** The keyspace with all prepared changes. */
  readonly latest = new Keyspace();
  /** Receives the events of each command when the command takes effect. */
  onEvent: ((event: StoreEvent) => void) | undefined;
  readonly #onExpired: OnExpired | undefined;
  /** The advance of log time that is prepared but not yet applied. It precedes `#writes`. */
  #preparedTime: PreparedTime | undefined;
  #writes: PreparedWrite[] = [];

  /** `onExpired` receives each hash range in which keys have expired. */
  constructor(onExpired?: OnExpired) {
    this.#onExpired = onExpired;
  }

  /** The state after the entries that have been applied. Callers must not modify it. */
  get visible(): Keyspace {
    if (this.#preparedTime === undefined && this.#writes.length === 0) return this.latest;
    return (this.#preparedTime ?? this.#writes[0]!).before;
  }

  /** Prepares the effects of advancing the time to `timeMs`, and then those of the writes. */
  *prepare(timeMs: number, writes: readonly KeyspaceWrite[]): Steps<void> {
    this.#revert();
    const preparedWrites = this.#writes;
    const steps = this.#compute(timeMs, writes);
    // Stop early if a revert or a restore has replaced the list of prepared writes.
    while (this.#writes === preparedWrites && steps.next().done !== true) yield;
  }

  advance(timeMs: number): void {
    const time = this.#preparedTime;
    if (time?.expired !== undefined && time.timeMs === timeMs) {
      this.#preparedTime = undefined;
      for (const [begin, end] of time.expired) this.#onExpired?.(begin, end);
    } else if (this.visible === this.latest || timeMs > this.visible.now) {
      this.#revert();
      this.latest.advance(timeMs, this.#onExpired);
    }
  }

  run(command: Uint8Array, options: ExecutionOptions): Reply {
    const prepared = this.#takePrepared(
      'command',
      command,
      options.version,
      options.servesAllSlots,
    );
    if (prepared !== undefined) return this.#finish(prepared.result!, prepared.events);
    const execution = new Execution(this.latest, options);
    return this.#finish(execution.run(command), execution.events);
  }

  take(chunk: Uint8Array, version: number): void {
    if (this.#takePrepared('chunk', chunk, version) === undefined)
      importSlots(this.latest, chunk, version);
  }

  drop(slots: Shards): void {
    this.#revert();
    this.latest.creations?.recordSlots(slots);
    dropSlots(this.latest, slots);
  }

  replaceWith(restored: Keyspace): void {
    this.#forgetPrepared();
    this.latest.replaceWith(restored);
  }

  *#compute(timeMs: number, writes: readonly KeyspaceWrite[]): Steps<void> {
    const { latest } = this;
    const time: PreparedTime = { timeMs, before: latest.view(), expired: undefined };
    this.#preparedTime = time;
    const expired: PreparedTime['expired'] = [];
    while (!latest.advance(timeMs, (begin, end) => expired.push([begin, end]), leavesPerStep))
      yield;
    time.expired = expired;
    for (const write of writes) {
      yield;
      const prepared: PreparedWrite = { write, before: latest.view(), result: undefined };
      this.#writes.push(prepared);
      if (write.kind === 'command') {
        // Copy `creations` explicitly: views share it, and it is not copy-on-write.
        latest.creations = latest.creations?.copy();
        // An unknown opcode only ends the preparation. It is handled when the entry is applied.
        const execution = new Execution(latest, { ...write, toleratesUnknown: false });
        const replyOrSteps = execution.start(write.bytes);
        prepared.result = replyOrSteps instanceof Uint8Array ? replyOrSteps : yield* replyOrSteps;
        prepared.events = execution.events;
      } else {
        if (!tryImport(latest, write)) return;
        prepared.result = ok;
      }
    }
  }

  #finish(result: Reply, events: readonly StoreEvent[] | undefined): Reply {
    if (events !== undefined) for (const event of events) this.onEvent?.(event);
    return result;
  }

  /** Takes the next prepared write if it is the one being applied. Otherwise reverts them all. */
  #takePrepared(
    kind: KeyspaceWrite['kind'],
    bytes: Uint8Array,
    version: number,
    servesAllSlots?: boolean,
  ): PreparedWrite | undefined {
    if (this.visible === this.latest) return undefined;
    const next = this.#preparedTime === undefined ? this.#writes[0] : undefined;
    const isPrepared =
      next?.result !== undefined &&
      next.write.kind === kind &&
      next.write.version === version &&
      (kind === 'chunk' || next.write.servesAllSlots === servesAllSlots) &&
      hasSameBytes(next.write.bytes, bytes);
    if (isPrepared) return this.#writes.shift();
    this.#revert();
    return undefined;
  }

  #revert(): void {
    if (this.visible === this.latest) return;
    this.latest.revertTo(this.visible);
    this.#forgetPrepared();
  }

  #forgetPrepared(): void {
    this.#preparedTime = undefined;
    this.#writes = [];
  }
}

/** Imports a chunk. Returns false if it is malformed; applying its entry reports the error. */
function tryImport(keyspace: Keyspace, { bytes, version }: KeyspaceWrite): boolean {
  try {
    importSlots(keyspace, bytes, version);
    return true;
  } catch {
    return false;
  }
}

function hasSameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  if (a.buffer === b.buffer && a.byteOffset === b.byteOffset) return true;
  for (let offset = 0; offset < a.length; offset++) if (a[offset] !== b[offset]) return false;
  return true;
}
