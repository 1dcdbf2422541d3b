import { describe, expect, it } from 'vitest';
import { sha1Hex } from '../../../actors/basics/sha1.js';
import type { CommandPort } from '../../platform/redis/commandPort.js';
import { firstQueryOpcode } from '../../platform/redis/protocol/commandEncoding.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { shardableKvStateMachine } from '../store/kvStore.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';
import { type PlainReply, plainReply, TestStore } from '../testSupport/testStore.fixture.js';

const source = "return redis.call('APPEND', KEYS[1], ARGV[1])";
const sha = sha1Hex(latin1Bytes(source));
const encode = (words: string | readonly string[]) => new TestStore().encode(words) as Uint8Array;

function transaction(...commands: readonly string[]): Uint8Array {
  const encoder = new TransactionEncoder();
  for (const command of commands) encoder.add(encode(command));
  return encoder.encode([]).command;
}

/** Three groups, of which g1 has the key `a`, and g2 the key `b`. */
function setUp() {
  const cluster = new MovingGroups(['g1', 'g2', 'g3'], () => 1);
  const move = (key: string, from: string, to: string) => {
    const slot = keySlot(latin1Bytes(key));
    cluster.move(from, to, { first: slot, last: slot });
  };
  move('b', 'g1', 'g2');
  /** Sends commands together, and returns their replies or the types of their failures. */
  const send = (port: CommandPort, ...commands: readonly Uint8Array[]) => {
    const replies: PlainReply[] = [];
    for (const [i, command] of commands.entries()) {
      port[command[0]! < firstQueryOpcode ? 'execute' : 'query'](command, (outcome) => {
        replies[i] = outcome.type === 'done' ? plainReply(outcome.value) : outcome.type;
      });
    }
    cluster.clock.advance(10_000);
    return replies;
  };
  return { cluster, move, send, one: cluster.process(), other: cluster.process(['g3']) };
}

const evalOnA = encode(['EVAL', source, '1', 'a', '.']);
const shaOnB = `EVALSHA ${sha} 1 b .`;

describe('a script that one group has', () => {
  it('runs in any other group through any process, also after its slot has moved', () => {
    const { send, move, one, other } = setUp();
    expect(send(one, evalOnA)).toEqual([1]);
    expect(send(other, transaction(shaOnB, shaOnB))).toEqual([[1, 2]]);
    move('b', 'g2', 'g3');
    expect(send(other, transaction(shaOnB), encode(shaOnB))).toEqual([[3], 4]);
  });

  it('is found while its EVAL is in flight, and keeps its order with later commands', () => {
    const { send, one } = setUp();
    const commands = [evalOnA, encode(shaOnB), encode('APPEND b xx'), encode(shaOnB)];
    expect(send(one, ...commands)).toEqual([1, 1, 3, 4]);
  });

  it('runs in a transaction across groups', () => {
    const { send, one, other } = setUp();
    send(one, evalOnA);
    const across = transaction(shaOnB, `EVALSHA ${sha} 1 a .`, shaOnB);
    expect(send(other, across)).toEqual([[1, 2, 2]]);
  });

  it('fails a whole transaction while that group is down, unless this process has sent it', () => {
    const { cluster, send, one, other } = setUp();
    send(one, evalOnA, encode('GET b'));
    send(other, encode('GET b'));
    cluster.group('g1').isUp = false;
    expect(send(other, transaction('APPEND b .', shaOnB))).toEqual(['notDone']);
    expect(send(other, encode(shaOnB))).toEqual([expect.stringMatching(/^-NOSCRIPT/u)]);
    expect(send(one, transaction(shaOnB))).toEqual([[1]]);
  });

  it('fails after one timeout, not two, if the group that needs it is down', () => {
    const { cluster, send, one } = setUp();
    send(one, evalOnA, encode('GET b'));
    cluster.group('g2').isUp = false;
    const outcomes: string[] = [];
    one.execute(encode(shaOnB), ({ type }) => outcomes.push(type));
    cluster.clock.advance(1_500);
    expect(outcomes).toEqual(['notDone']);
  });
});

it('SCRIPT EXISTS, FLUSH and LOAD cover all groups', () => {
  const { cluster, send, one, other } = setUp();
  const exists = encode(`SCRIPT EXISTS ${sha} ${'0'.repeat(40)}`);
  send(one, encode(['EVAL', source, '1', 'b', '.']));
  expect(send(other, exists)).toEqual([[1, 0]]);
  expect(send(other, encode('SCRIPT FLUSH'))).toEqual(['OK']);
  expect(send(one, exists, encode(shaOnB))).toEqual([[0, 0], expect.stringMatching(/^-NOSCRIPT/u)]);
  cluster.group('g1').isUp = false;
  expect(send(other, encode(['SCRIPT', 'LOAD', source]))).toEqual([sha]);
  expect(send(one, encode(shaOnB))).toEqual([2]);
});

it('SCRIPT EXISTS and FLUSH report no success while a process knows only one group', () => {
  const { cluster, send, one } = setUp();
  const restarted = () => cluster.restartedProcess();
  const exists = encode(`SCRIPT EXISTS ${sha}`);
  send(one, encode(['EVAL', source, '1', 'b', '.']));
  expect(send(restarted(), exists)).toEqual(['notDone']);
  expect(send(restarted(), encode('SCRIPT FLUSH'))).toEqual(['unknown']);
});

it('a script cannot use the whole keyspace in a group that shares it, from any sender', () => {
  const neighbours = { execute: () => Promise.reject(new Error('no other group is needed')) };
  const options = { group: 'g1', isFirst: true, neighbours, codec: slotCodec };
  const [group, restarted] = [1, 1].map((n) => sharded(shardableKvStateMachine(n), options));
  let index = 0;
  const apply = (command: Uint8Array, machine = group!) =>
    plainReply(machine.apply(command, { index: ++index, term: 1, at: 0, random: () => 0 }));
  const script = (call: string) => encode(['EVAL', `return redis.call(${call})`, '0']);
  expect(apply(script("'DBSIZE'"))).toBe(0);
  apply(slotCodec.order({ order: 'begin', first: 0, last: 0, to: 'g2' }));
  apply(slotCodec.order({ order: 'end', move: index, isTaken: true }));
  restarted!.restore([...group!.snapshot()]);
  for (const call of ["'KEYS','*'", "'SCAN',0", "'DBSIZE'", "'RANDOMKEY'", "'FLUSHALL'"]) {
    expect(apply(script(call))).toMatch(/non local key/u);
    expect(apply(script(call), restarted)).toMatch(/non local key/u);
  }
});

it('a script with keys of several groups is refused', () => {
  const { send, one } = setUp();
  const [reply] = send(one, encode(['EVAL', source, '2', 'a', 'b', '.']));
  expect(reply).toMatch(/^-CROSSSLOT/u);
});
