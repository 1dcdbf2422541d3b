/**
 * The snapshot format of a sharded state machine: the group's metadata, followed by the machine's
 * own bytes. While the metadata is in its initial state it is omitted, so the snapshot equals that
 * of an unsharded machine.
 *
 * Metadata layout: 0xff (which starts no UTF-8 text), `SHARDS`, the JSON length (u32, big-endian),
 * the JSON text, then the raw byte arrays that the JSON refers to, such as staged chunks. Once
 * the group has an identity, `SHARD4` replaces `SHARDS`, so that servers below level 4 reject it.
 */

import type { IncrementalRestore, StateMachine } from '../../../../actors/applying/stateMachine.js';
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import type { PackedGroupShards } from './groupShardMetadata.js';

type Restorable = Pick<StateMachine<never, unknown>, 'restore' | 'beginRestore'>;

const magic = Uint8Array.of(0xff, 0x53, 0x48, 0x41, 0x52, 0x44, 0x53);
const level4Magic = magic.map((byte, i) => (i === magic.length - 1 ? 0x34 : byte));
const headerBytes = magic.length + 4;

interface BytesPlaceholder {
  readonly '@bytes': number;
}

/** Prepends the metadata to a machine's snapshot, whose chunks are still produced lazily. */
export function withMetadata(
  table: PackedGroupShards | undefined,
  state: Iterable<Uint8Array>,
): Iterable<Uint8Array> {
  if (table === undefined) return state;
  const byteArrays: Uint8Array[] = [];
  const json = JSON.stringify(table, (_, value: unknown) => {
    if (!(value instanceof Uint8Array)) return value;
    byteArrays.push(value);
    return { '@bytes': value.length } satisfies BytesPlaceholder;
  });
  const text = encoder.encode(json);
  const header = new Uint8Array(headerBytes + text.length);
  header.set(table.identity === undefined ? magic : level4Magic);
  new DataView(header.buffer).setUint32(magic.length, text.length);
  header.set(text, headerBytes);
  return {
    *[Symbol.iterator]() {
      yield header;
      yield* byteArrays;
      yield* state;
    },
  };
}

/** Restores a snapshot that {@link withMetadata} wrote. Its chunks may be split at any offset. */
export class ShardedRestore implements IncrementalRestore {
  readonly #onRestored: (table?: PackedGroupShards) => void;
  readonly #machineRestore: IncrementalRestore;
  readonly #bufferGenerator = this.#readMetadata();
  #metadata: PackedGroupShards | undefined;
  /** The metadata buffer being filled. Undefined once the machine's own snapshot begins. */
  #buffer = this.#bufferGenerator.next().value;
  #filledBytes = 0;

  /** `finish` receives the metadata, if any, after the machine is restored. */
  constructor(machine: Restorable, finish: (table?: PackedGroupShards) => void) {
    this.#onRestored = finish;
    this.#machineRestore = machine.beginRestore?.() ?? bufferedRestore(machine);
  }

  push(chunk: Uint8Array): void {
    let rest = chunk;
    for (let buffer = this.#buffer; buffer !== undefined; buffer = this.#buffer) {
      const slice = rest.subarray(0, buffer.length - this.#filledBytes);
      buffer.set(slice, this.#filledBytes);
      this.#filledBytes += slice.length;
      if (this.#filledBytes < buffer.length) return;
      rest = rest.subarray(slice.length);
      this.#buffer = this.#bufferGenerator.next().value;
      this.#filledBytes = 0;
    }
    if (rest.length > 0) this.#machineRestore.push(rest);
  }

  finish(): void {
    // A snapshot without metadata may be shorter than the metadata header. The bytes buffered so
    // far then belong to the machine.
    if (this.#filledBytes > 0)
      this.#machineRestore.push(this.#buffer!.subarray(0, this.#filledBytes));
    this.#machineRestore.finish();
    this.#onRestored(this.#metadata);
  }

  /** Parses the metadata by yielding empty buffers, which the caller fills in turn. */
  *#readMetadata(): Generator<Uint8Array, undefined> {
    const header = new Uint8Array(headerBytes);
    yield header;
    const startsWith = (prefix: Uint8Array) => prefix.every((byte, i) => byte === header[i]);
    if (!startsWith(magic) && !startsWith(level4Magic)) {
      this.#machineRestore.push(header);
      return;
    }
    const text = new Uint8Array(new DataView(header.buffer).getUint32(magic.length));
    yield text;
    const byteArrays: Uint8Array[] = [];
    const json = decoder.decode(text);
    this.#metadata = JSON.parse(json, (_, value: unknown) => {
      const { '@bytes': length } = (value ?? {}) as Partial<BytesPlaceholder>;
      if (length === undefined) return value;
      return byteArrays[byteArrays.push(new Uint8Array(length)) - 1];
    }) as PackedGroupShards;
    yield* byteArrays;
  }
}

function bufferedRestore(machine: Restorable): IncrementalRestore {
  const chunks: Uint8Array[] = [];
  return {
    push: (chunk) => void chunks.push(chunk.slice()),
    finish: () => machine.restore(chunks),
  };
}
