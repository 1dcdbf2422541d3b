/** The 64-bit hashes that tie logged results to the state and the calls that they assume. */
import type { UpcomingCalls, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { mixBits, type StateDigest } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';

const halfLength = 7;

function mixAll({ low, high }: StateDigest, values: readonly number[]): StateDigest {
  for (const value of values) {
    low = mixBits(low ^ value);
    high = mixBits((Math.imul(high, 0x5bd1e995) + (value | 0)) | 0);
  }
  return { low, high };
}

/** Returns the hash of the replicated state, in constant time. */
function stateHashOf(store: InstanceStore): StateDigest {
  const { revision, lastNumber, machinesVersion, upgradedFrom, servedHash, outbox, receipts } =
    store;
  const counters = [revision, lastNumber, machinesVersion, upgradedFrom, servedHash];
  const hash = mixAll(store.digest, counters);
  const chartsHash = store.charts?.hash ?? 0;
  return mixAll(hash, [
    chartsHash,
    receipts.checksum,
    outbox.length + outbox.deadLetters.length,
    outbox.lastNumber,
    outbox.hash,
  ]);
}

/** Returns the key of an entry. Its first half depends only on the state. */
export function entryKeyOf(
  store: InstanceStore,
  { term, stampMs }: UpcomingEntry,
  { commands }: UpcomingCalls<unknown>,
): string {
  const startsWithTick = Number(commands[0] === undefined);
  const state = stateHashOf(store);
  const { high } = mixAll(state, [term, stampMs, commands.length, startsWithTick]);
  return (state.low >>> 0).toString(36).padStart(halfLength, '0') + (high >>> 0).toString(36);
}

export function haveSameState(key: string, other: string): boolean {
  return key.startsWith(other.slice(0, halfLength));
}
