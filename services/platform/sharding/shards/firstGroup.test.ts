/**
 * Tests that a cluster that has never had a second group writes the same bytes as release 395a812,
 * which has no sharding.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { SnapshotDecoder } from '../../../../actors/snapshots/snapshotDecoder.js';
import { operation } from '../../../kv/store/kvCommand.js';
import { shardableKvStateMachine } from '../../../kv/store/kvStore.js';
import { encodeCommand } from '../../redis/protocol/commandEncoding.js';
import { slotCodec } from '../../redis/protocol/slotCodec.js';
import { sharded } from './sharded.js';

const folder = new URL('../../../../fixtures/395a812/keyValue/s1/', import.meta.url);
const neighbours = { execute: () => Promise.reject(new Error('no other groups')) };

function firstGroup() {
  const options = { group: 'main', isFirst: true, neighbours, codec: slotCodec };
  return sharded(shardableKvStateMachine(), options);
}

/** The state machine's bytes in that release's newest snapshot. */
function releaseSnapshot(): Buffer {
  const newest = readdirSync(folder)
    .filter((name) => name.startsWith('snapshot'))
    .at(-1)!;
  const state: Uint8Array[] = [];
  const decoder = new SnapshotDecoder({ head() {}, state: (chunk) => state.push(chunk.slice()) });
  decoder.push(gunzipSync(readFileSync(new URL(newest, folder))));
  decoder.finish();
  return Buffer.concat(state);
}

const entry = { index: 10_000, term: 9, at: Date.UTC(2_026, 11, 21), random: () => 0 };

it('writes the snapshots of release 395a812', () => {
  const state = releaseSnapshot();
  expect(state.length).toBeGreaterThan(20_000);
  const machine = firstGroup();
  machine.restore([state]);
  expect(Buffer.concat([...machine.snapshot()]).equals(state)).toBe(true);
});

it('keeps that format until a second group joins, even after rejected control commands', () => {
  const [machine, plain] = [firstGroup(), shardableKvStateMachine()];
  const key = new TextEncoder().encode('key');
  const snapshotOf = (candidate: typeof plain | typeof machine) =>
    Buffer.concat([...candidate.snapshot()]);
  for (const candidate of [machine, plain])
    candidate.apply(encodeCommand(operation.set, 0, key, key), entry);
  const planCommand = (event: object) => slotCodec.order({ order: 'plan', event } as never);
  machine.apply(planCommand({ type: 'leave', groups: ['main'] }), entry);
  machine.apply(slotCodec.order({ order: 'announce', server: 's1', front: 'a:1' }), entry);
  expect(snapshotOf(machine).equals(snapshotOf(plain))).toBe(true);
  machine.apply(planCommand({ type: 'join', groups: { 'main/2': ['b:1'] } }), entry);
  expect(snapshotOf(machine).equals(snapshotOf(plain))).toBe(false);
});
