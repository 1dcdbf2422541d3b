/** Commands across two groups must reply as a single store would. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { systemClock } from '../../../actors/time/clock.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import { moveShards } from '../../platform/sharding/shards/moveShards.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { operation } from '../store/kvCommand.js';
import { bytesCodec, shardableKvStateMachine } from '../store/kvStore.js';
import { formatReply } from '../testSupport/formatReply.fixture.js';
import { CrossGroupWrites } from './crossGroupWrites.js';

type Group = Cluster<Uint8Array, Uint8Array, Uint8Array, Uint8Array>;

const groups = new Map<string, Group>();
const neighbours = {
  execute: (group: string, command: Uint8Array) => groups.get(group)!.execute(command),
};
/** The second group's first slot. */
const boundarySlot = 8_192;
const transactions = new CrossGroupWrites({
  access: (group) => ({
    execute(command, done) {
      const onResult = (value: Uint8Array) => done({ type: 'done', index: 0, value });
      const onError = ({ message }: Error) => done({ type: 'unknown', reason: message });
      groups.get(group)!.execute(command).then(onResult, onError);
    },
    query: () => {},
  }),
  groupOf: (slot) => (slot < boundarySlot ? 'main' : 'main/2'),
  onRedirect: () => {},
  refreshOwner: (_, done) => done(),
  clock: systemClock(),
  timeoutMs: 60_000,
});

beforeAll(async () => {
  for (const group of ['main', 'main/2']) {
    const isFirst = group === 'main';
    const options = { neighbours, codec: slotCodec, group, isFirst };
    const stateMachine = () => sharded(shardableKvStateMachine(), options);
    groups.set(group, await createCluster({ servers: 3, stateMachine, codec: bytesCodec }));
  }
  const half = { first: boundarySlot, last: 16_383, to: 'main/2' };
  await moveShards(groups.get('main')!, half, { codec: slotCodec });
});
afterAll(async () => {
  for (const group of groups.values()) await group.stop();
});

const bytes = (text: string) => new TextEncoder().encode(text);

function run(command: Uint8Array): Promise<string> {
  return new Promise((resolve) => {
    transactions.run(command, (outcome) =>
      resolve(outcome.type === 'done' ? formatReply(outcome.value) : outcome.reason),
    );
  });
}

const command = (opcode: number, ...words: readonly string[]) =>
  encodeCommand(opcode, 0, ...words.map(bytes));

/** Encodes an EXEC of `commands` that watches the given key versions. */
function exec(watched: Record<string, number>, ...commands: readonly Uint8Array[]): Uint8Array {
  const encoder = new TransactionEncoder();
  for (const queued of commands) encoder.add(queued);
  const keys = Object.entries(watched).map(([key, version]) => ({ key: bytes(key), version }));
  return encoder.encode(keys).command;
}

describe('commands over two groups', () => {
  it('use test keys from both groups', () => {
    expect(['a', 'b', 'c'].map((key) => keySlot(bytes(key)) < boundarySlot)).toEqual([
      false,
      true,
      true,
    ]);
  });

  it('set, read, count and remove keys atomically', async () => {
    const { setAll, getAll, exists, remove } = operation;
    expect(await run(command(setAll, 'a', '1', 'b', '2', 'c', '3'))).toBe('+OK');
    expect(await run(command(getAll, 'c', 'none', 'a', 'b', 'a'))).toBe('[$3 _ $1 $2 $1]');
    expect(await run(command(exists, 'a', 'b', 'b', 'none'))).toBe(':3');
    expect(await run(command(remove, 'a', 'b', 'none'))).toBe(':2');
    expect(await run(command(getAll, 'a', 'b', 'c'))).toBe('[_ _ $3]');
  });

  it('set no key if one exists in any group', async () => {
    const { setAllIfAbsent, getAll, remove } = operation;
    await run(command(remove, 'a', 'b', 'c'));
    expect(await run(command(setAllIfAbsent, 'a', '1', 'b', '2'))).toBe(':1');
    expect(await run(command(setAllIfAbsent, 'a', '5', 'c', '5'))).toBe(':0');
    expect(await run(command(setAllIfAbsent, 'c', '5', 'a', '5'))).toBe(':0');
    expect(await run(command(getAll, 'a', 'b', 'c'))).toBe('[$1 $2 _]');
  });

  it('run sequentially in EXEC, unless a watched key has changed', async () => {
    const { increment, setAll, getAll, versions, setAllIfAbsent } = operation;
    await run(command(setAll, 'a', '1', 'b', '2'));
    const [versionOfA, versionOfB] = (await run(command(versions, 'a', 'b')))
      .match(/\d+/gu)!
      .map(Number);
    const commands = [
      command(increment, 'b', '5'),
      command(getAll, 'a', 'b'),
      command(setAll, 'a', '8', 'b', '9'),
      command(operation.get, 'a'),
    ];
    expect(await run(exec({ a: versionOfA! }, ...commands))).toBe('[:7 [$1 $7] +OK $8]');
    expect(await run(exec({ a: versionOfA! }, ...commands))).toBe('N');
    expect(await run(exec({ b: versionOfB! }, command(getAll, 'a', 'b')))).toBe('N');
    expect(await run(command(getAll, 'a', 'b'))).toBe('[$8 $9]');
    expect(await run(exec({}, command(setAllIfAbsent, 'a', '1', 'b', '2')))).toMatch(
      /^-CROSSSLOT/u,
    );
  });

  it('are rejected if they cannot be split', async () => {
    expect(await run(command(operation.rename, 'a', 'b'))).toMatch(/^-CROSSSLOT/u);
    const execWithCopy = exec({}, command(operation.get, 'a'), command(operation.copy, 'a', 'b'));
    expect(await run(execWithCopy)).toMatch(/^-CROSSSLOT/u);
  });
});
