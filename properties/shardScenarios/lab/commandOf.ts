/** Translates clerk operations to commands of the key-value store, and its replies to values. */
import { encodeCommand, operation } from '../../../services/kv/store/kvCommand.js';
import type { KvInput, KvValue } from '../../../sim/linearizability/kv.js';
import { assertThat } from '../../../sim/scenarios/lab/scenarioFailed.js';

const utf8 = new TextEncoder();
const opcodes = { get: operation.get, put: operation.set, append: operation.append } as const;

export function isQuery({ type }: KvInput): boolean {
  return type === 'get';
}

export function commandOf(input: KvInput): Uint8Array {
  const value = input.type === 'get' ? [] : [utf8.encode(input.value)];
  return encodeCommand(opcodes[input.type], 0, utf8.encode(input.key), ...value);
}

/** Parses a reply. Returns null for a missing key and for writes. */
export function parseReply(reply: string): KvValue {
  assertThat(!reply.startsWith('-'), `the store answered ${reply}`);
  return reply.startsWith('$') ? reply.slice(1) : null;
}
