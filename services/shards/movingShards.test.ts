/** Moves slots back and forth between two in-process groups while clients increment keys. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Cluster, createCluster } from '../../actors/cluster.js';
import { encodeCommand, operation } from '../kv/store/kvCommand.js';
import { bytesCodec, shardableKvStateMachine } from '../kv/store/kvStore.js';
import { slotCodec } from '../kv/store/slots.js';
import { moveShards } from './moveShards.js';
import { sharded } from './sharded.js';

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
    const make = () => sharded(shardableKvStateMachine(), { ...options, group, isFirst });
    groups.set(group, await createCluster({ servers: 3, stateMachine: make, codec: bytesCodec }));
  }
});
afterAll(async () => {
  for (const group of groups.values()) await group.stop();
});

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (reply: Uint8Array) => new TextDecoder().decode(reply);

/** Sends a command like a Redis Cluster client: follows MOVED and retries on TRYAGAIN. */
async function ask(command: Uint8Array, first = 'west'): Promise<string> {
  for (let at = first; ; ) {
    const reply = text(await groups.get(at)!.execute(command));
    if (reply.startsWith('-MOVED')) at = reply.split(' ')[2]!;
    else if (!reply.startsWith('-TRYAGAIN')) return reply;
  }
}

it('neither loses nor duplicates a write', async () => {
  const keys = Array.from({ length: 200 }, (_, number) => bytes(`key ${number}`));
  const counts = keys.map(() => 0);
  let isOver = false;
  const clients = Array.from({ length: 8 }, async (_, client) => {
    for (let turn = client; !isOver; turn += 8) {
      const number = turn % keys.length;
      const reply = await ask(encodeCommand(operation.increment, 0, keys[number]!, bytes('1')));
      counts[number]!++;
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
  isOver = true;
  await Promise.all(clients);
  for (const [number, key] of keys.entries()) {
    expect(await ask(encodeCommand(operation.get, 0, key))).toBe(
      counts[number] === 0 ? '_' : `$${counts[number]}`,
    );
  }
});
