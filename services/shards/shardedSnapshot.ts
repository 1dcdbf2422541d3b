/**
 * The snapshot format of a sharded state machine: the group's metadata, followed by the machine's
 * own bytes. While the metadata is in its initial state it is omitted, so the snapshot equals that
 * of an unsharded machine.
 *
 * Metadata layout: 0xff (which starts no UTF-8 text), `SHARDS`, the JSON length (u32, big-endian),
 * the JSON text, then the raw byte arrays that the JSON refers to, such as staged chunks.
 */
import type { Restoring, StateMachine } from '../../actors/applying/stateMachine.js';
import type { PackedGroupShards } from './groupShards.js';

/** The part of a state machine that restores snapshots. */
type Restorable = Pick<StateMachine<never, unknown>, 'restore' | 'beginRestore'>;

const mark = Uint8Array.of(0xff, 0x53, 0x48, 0x41, 0x52, 0x44, 0x53);
const headBytes = mark.length + 4;

/** Stands in for a byte array in the JSON text, and gives its length. */
interface Apart {
  readonly '@bytes': number;
}

/** Prepends the metadata to a machine's snapshot, whose chunks are still produced lazily. */
export function withTable(
  table: PackedGroupShards | undefined,
  state: Iterable<Uint8Array>,
): Iterable<Uint8Array> {
  if (table === undefined) return state;
  const apart: Uint8Array[] = [];
  const json = JSON.stringify(table, (_, value: unknown) => {
    if (!(value instanceof Uint8Array)) return value;
    apart.push(value);
    return { '@bytes': value.length } satisfies Apart;
  });
  const text = new TextEncoder().encode(json);
  const head = new Uint8Array(headBytes + text.length);
  head.set(mark);
  new DataView(head.buffer).setUint32(mark.length, text.length);
  head.set(text, headBytes);
  return {
    *[Symbol.iterator]() {
      yield head;
      yield* apart;
      yield* state;
    },
  };
}

/** Restores the output of {@link withTable}, split into chunks at arbitrary offsets. */
export class ShardedRestoring implements Restoring {
  readonly #finish: (table?: PackedGroupShards) => void;
  readonly #state: Restoring;
  readonly #parts = this.#readTable();
  #table: PackedGroupShards | undefined;
  /** The buffer being filled. Undefined once the remaining bytes belong to the machine. */
  #part = this.#parts.next().value;
  #filled = 0;

  /** `finish` receives the metadata, if any, after the machine is restored. */
  constructor(machine: Restorable, finish: (table?: PackedGroupShards) => void) {
    this.#finish = finish;
    this.#state = machine.beginRestore?.() ?? restoringWhole(machine);
  }

  push(chunk: Uint8Array): void {
    let rest = chunk;
    for (let part = this.#part; part !== undefined; part = this.#part) {
      const some = rest.subarray(0, part.length - this.#filled);
      part.set(some, this.#filled);
      this.#filled += some.length;
      if (this.#filled < part.length) return;
      rest = rest.subarray(some.length);
      this.#part = this.#parts.next().value;
      this.#filled = 0;
    }
    if (rest.length > 0) this.#state.push(rest);
  }

  finish(): void {
    // A snapshot without metadata may be shorter than the header.
    if (this.#filled > 0) this.#state.push(this.#part!.subarray(0, this.#filled));
    this.#state.finish();
    this.#finish(this.#table);
  }

  /** Yields buffers to fill. The caller fills each one before requesting the next. */
  *#readTable(): Generator<Uint8Array, undefined> {
    const head = new Uint8Array(headBytes);
    yield head;
    if (mark.some((byte, at) => byte !== head[at])) {
      this.#state.push(head);
      return;
    }
    const text = new Uint8Array(new DataView(head.buffer).getUint32(mark.length));
    yield text;
    const apart: Uint8Array[] = [];
    const json = new TextDecoder().decode(text);
    this.#table = JSON.parse(json, (_, value: unknown) => {
      const { '@bytes': length } = (value ?? {}) as Partial<Apart>;
      if (length === undefined) return value;
      return apart[apart.push(new Uint8Array(length)) - 1];
    }) as PackedGroupShards;
    yield* apart;
  }
}

function restoringWhole(machine: Restorable): Restoring {
  const chunks: Uint8Array[] = [];
  return {
    push: (chunk) => void chunks.push(chunk.slice()),
    finish: () => machine.restore(chunks),
  };
}
