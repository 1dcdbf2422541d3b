/** The key-value state machine of the MIT 6.824 labs, with put, append and get on strings. */

import { jsonCodec, type StateMachine } from '../../../../actors/applying/stateMachine.js';
import { ByteWriter } from '../../../../actors/wire/bytes.js';
import type { KvInput, KvValue } from '../../../../sim/linearizability/kv.js';

export type KvCommand = Exclude<KvInput, { type: 'get' }>;
export type KvQuery = Extract<KvInput, { type: 'get' }>;

export function kvMachine(): StateMachine<KvCommand, null, KvQuery, KvValue> {
  const values = new Map<string, string>();
  return {
    apply({ type, key, value }) {
      values.set(key, type === 'append' ? (values.get(key) ?? '') + value : value);
      return null;
    },
    query: ({ key }) => values.get(key) ?? null,
    snapshot: () => encodeLazily([...values]),
    restore(chunks) {
      values.clear();
      for (const [key, value] of decodeEntries(chunks)) values.set(key, value);
    },
  };
}

/** Encodes a copy of the key-value pairs, but not until the snapshot is read. */
function* encodeLazily(entries: readonly (readonly [string, string])[]): Generator<Uint8Array> {
  yield jsonCodec.encode(entries);
}

function decodeEntries(chunks: Iterable<Uint8Array>): [string, string][] {
  const writer = new ByteWriter();
  for (const chunk of chunks) writer.bytes(chunk);
  return jsonCodec.decode(writer.finish()) as [string, string][];
}
