/** Moves slots back and forth between two in-process groups while clients increment keys. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Cluster, createCluster } from '../../../../../actors/cluster.js';
import { operation } from '../../../../kv/store/kvCommand.js';
import { bytesCodec, shardableKvStateMachine } from '../../../../kv/store/kvStore.js';
import { encodeCommand } from '../../../redis/protocol/commandEncoding.js';
import { slotCodec } from '../../../redis/protocol/slotCodec.js';
import { moveShards } from '../moveShards.js';
import { sharded } from '../sharded.js';

type Group = Cluster<Uint8Array, Uint8Array, Uint8Array, Uint8Array>;

const groups = new Map<string, Group>();
const options = {
  neighbours: {
    execute: (group: string, command: Uint8Array) => groups.get(group)!.execute(command),
  },
  codec: slotCodec,
};

beforeAll(async () => {
  for (const group of ['west', 'east']) {
    const isFirst = group === 'west';
    const createMachine = () => sharded(shardableKvStateMachine(), { ...options, group, isFirst });
    groups.set(
      group,
      await createCluster({ servers: 3, stateMachine: createMachine, codec: bytesCodec }),
    );
  }
});
afterAll(async () => {
  for (const group of groups.values()) await group.stop();
});

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (reply: Uint8Array) => new TextDecoder().decode(reply);

/** Sends a command like a Redis Cluster client: follows MOVED and retries on TRYAGAIN. */
async function send(command: Uint8Array, first = 'west'): Promise<string> {
  for (let group = first; ;) {
    const reply = text(await groups.get(group)!.execute(command));
    if (reply.startsWith('-MOVED')) group = reply.split(' ')[2]!;
    else if (!reply.startsWith('-TRYAGAIN')) return reply;
  }
}

it('neither loses nor duplicates a write', async () => {
  const keys = Array.from({ length: 200 }, (_, keyIndex) => bytes(`key ${keyIndex}`));
  const counts = keys.map(() => 0);
  let isStopped = false;
  const clients = Array.from({ length: 8 }, async (_, client) => {
    for (let round = client; !isStopped; round += 8) {
      const keyIndex = round % keys.length;
      const reply = await send(encodeCommand(operation.increment, 0, keys[keyIndex]!, bytes('1')));
      counts[keyIndex]!++;
      expect(reply).toMatch(/^:/u);
    }
  });
  for (const [from, to] of [
    ['west', 'east'],
    ['east', 'west'],
    ['west', 'east'],
  ] as const) {
    const parts = Array.from({ length: 8 }, (_, part) => {
      const first = part * 2_048;
      const move = { first, last: first + 2_047, to };
      return moveShards(groups.get(from)!, move, { codec: slotCodec });
    });
    await Promise.all(parts);
  }
  isStopped = true;
  await Promise.all(clients);
  for (const [keyIndex, key] of keys.entries()) {
    expect(await send(encodeCommand(operation.get, 0, key))).toBe(
      counts[keyIndex] === 0 ? '_' : `$${counts[keyIndex]}`,
    );
  }
});
