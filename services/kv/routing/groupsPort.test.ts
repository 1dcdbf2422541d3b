import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import type { CommandPort, PortOutcome } from '../../platform/redis/commandPort.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import { operation } from '../store/kvCommand.js';
import { commandPortContract } from '../testSupport/commandPort.contract.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';

const names = ['main', 'main/2', 'main/3'];

commandPortContract('the port of several groups', async () => {
  const groups = new MovingGroups(names);
  groups.move('main', 'main/2', { first: 0, last: 9_000 });
  const port = groups.process();
  return {
    port: withAutoAdvance(port, groups),
    advanceClock: (ms) => groups.clock.advance(ms),
    close: () => {},
  };
});

/** Wraps a port so that the manual clock runs its due timers after every call. */
function withAutoAdvance(port: CommandPort, { clock }: MovingGroups): CommandPort {
  const advanceSoon = () => void Promise.resolve().then(() => clock.advance(0));
  return {
    execute(command, done) {
      port.execute(command, done);
      advanceSoon();
    },
    query(query, done, whenWritable) {
      port.query(query, done, whenWritable);
      advanceSoon();
    },
    status: () => port.status(),
    wallMs: () => Math.max(1, port.wallMs()),
  };
}

const command = (opcode: number, ...words: readonly string[]) =>
  encodeCommand(opcode, 0, ...words.map((word) => latin1Bytes(word)));

/** Submits a request and advances the clock until it completes, for up to 20 s. */
function resultOf(
  groups: MovingGroups,
  submit: (done: (outcome: PortOutcome) => void) => void,
): string {
  let result = 'nothing';
  submit((outcome) => {
    result = outcome.type === 'done' ? latin1(outcome.value) : outcome.type;
  });
  for (let ms = 0; ms < 20_000 && result === 'nothing'; ms++) groups.clock.advance(1);
  return result;
}

describe('the port of a sharded cluster', () => {
  it('does not let a write overtake the session commands before it', () => {
    const groups = new MovingGroups(['main']);
    const port = groups.process();
    const append = (text: string) => command(operation.append, 'k', text);
    port.executeOnce(append('a'), () => {});
    port.executeOnce(append('b'), () => {});
    resultOf(groups, (done) => port.execute(append('c'), done));
    expect(resultOf(groups, (done) => port.query(command(operation.get, 'k'), done))).toBe('$abc');
  });

  it('reaches any key from any process', () => {
    const groups = new MovingGroups(names);
    groups.move('main', 'main/2', { first: 0, last: 5_000 });
    groups.move('main', 'main/3', { first: 5_001, last: 10_000 });
    const processes = [groups.process(), groups.process(['main/3']), groups.process(['main/2'])];
    for (let key = 0; key < 60; key++) {
      const [writer, reader] = [processes[key % 3]!, processes[(key + 1) % 3]!];
      const set = command(operation.set, `k${key}`, `${key}`);
      expect(resultOf(groups, (done) => writer.execute(set, done))).toBe('+OK');
      const get = command(operation.get, `k${key}`);
      expect(resultOf(groups, (done) => reader.query(get, done))).toBe(`$${key}`);
    }
    expect(groups.groups.map(({ keyCount: keys }) => keys > 5)).toEqual([true, true, true]);
  });
});

/** Three groups with about a third of the slots each, and 100 keys. */
function filledCluster() {
  const groups = new MovingGroups(names, () => 1);
  const port = groups.process();
  const keys = Array.from({ length: 100 }, (_, n) => `key ${n}`);
  for (const key of keys) {
    const set = command(operation.set, key, key);
    expect(resultOf(groups, (done) => port.execute(set, done))).toBe('+OK');
  }
  groups.move('main', 'main/2', { first: 0, last: 5_000 });
  groups.move('main', 'main/3', { first: 5_001, last: 10_000 });
  const query = (opcode: number, ...words: readonly string[]) =>
    resultOf(groups, (done) => port.query(command(opcode, ...words), done));
  return { groups, port, keys, query };
}

describe('commands on the whole keyspace', () => {
  it('cover the keys of all groups', slow, () => {
    const { groups, port, keys, query } = filledCluster();
    expect(groups.groups.map((group) => group.keyCount > 10)).toEqual([true, true, true]);
    expect(query(operation.count)).toBe(':100');
    const found = query(operation.keys, '*9').match(/key \d+/gu) ?? [];
    expect(found.toSorted()).toEqual(keys.filter((key) => key.endsWith('9')).toSorted());
    const positions = [0, 0.3, 0.5, 0.9].map((position) => String(Math.floor(position * 2 ** 32)));
    for (const position of positions)
      expect(keys).toContain(query(operation.randomKey, position).slice(1));
    expect(resultOf(groups, (done) => port.execute(command(operation.clear), done))).toBe('+OK');
    expect(query(operation.count)).toBe(':0');
    expect(query(operation.randomKey, '7')).toBe('_');
  });

  it('count and clear a key once while its slot moves', slow, () => {
    const { groups, port, query } = filledCluster();
    groups.move('main/2', 'main/3', { first: 100, last: 4_000 }, 8);
    expect(query(operation.count)).toBe(':100');
    groups.move('main/3', 'main', { first: 100, last: 4_000 }, 8);
    expect(resultOf(groups, (done) => port.execute(command(operation.clear), done))).toBe('+OK');
    expect(query(operation.count)).toBe(':0');
  });

  it('scan each key exactly once while slots migrate', slow, () => {
    const { groups, keys, query } = filledCluster();
    const found: string[] = [];
    let cursor = '0';
    let moves = 0;
    do {
      const reply = query(operation.scan, cursor, '7', '*');
      cursor = latin1(new FieldReader(latin1Bytes(reply), 1).field(), 1);
      found.push(...(reply.match(/key \d+/gu) ?? []));
      // Start migrating the slots that the next call will scan.
      const first = Math.min(Math.floor(Number(cursor) / 2 ** 16), 16_000);
      const from = groups.ownerOf(first)!;
      const to = names.filter((name) => name !== from)[moves % 2]!;
      groups.move(from, to, { first, last: first + 200 }, moves++ % 4);
    } while (cursor !== '0');
    expect(moves).toBeGreaterThan(5);
    expect(found.toSorted()).toEqual(keys.toSorted());
  });
});

describe('commands on keys of several groups', () => {
  it('run atomically while their slots migrate', slow, () => {
    const { groups, port, keys, query } = filledCluster();
    expect(query(operation.getAll, ...keys).match(/\$key/gu)).toHaveLength(100);
    const words = keys.flatMap((key) => [key, 'new']);
    groups.move('main/2', 'main/3', { first: 100, last: 4_000 }, 8);
    const set = command(operation.setAll, ...words);
    expect(resultOf(groups, (done) => port.execute(set, done))).toBe('+OK');
    groups.move('main/3', 'main', { first: 100, last: 4_000 }, 8);
    expect(query(operation.getAll, ...keys).match(/\$new/gu)).toHaveLength(100);
    expect(query(operation.exists, ...keys)).toBe(':100');
  });

  it('keep their order relative to single-key commands', () => {
    const { groups, port, query } = filledCluster();
    const results: string[] = [];
    const run = (opcode: number, ...words: readonly string[]) =>
      port.execute(command(opcode, ...words), (outcome) => {
        results.push(outcome.type === 'done' ? latin1(outcome.value) : outcome.type);
      });
    for (let n = 0; n < 5; n++) {
      run(operation.setAll, 'key 1', 'a', 'key 7', 'b');
      run(operation.append, 'key 7', 'c');
    }
    groups.clock.advance(300);
    expect(results).toEqual(Array.from({ length: 5 }, () => ['+OK', ':2']).flat());
    expect(query(operation.get, 'key 7')).toBe('$bc');
  });
});

describe('a group that is down', () => {
  it('does not block other groups, even after a transaction that involves both', () => {
    const { groups, port, keys, query } = filledCluster();
    const [localKey, remoteKey] = ['main', 'main/2'].map((group) =>
      keys.find((key) => groups.ownerOf(keySlot(latin1Bytes(key))) === group),
    ) as [string, string];
    groups.clock.advance(1_000);
    groups.group('main/2').isUp = false;
    const set = command(operation.setAll, localKey, 'x', remoteKey, 'x');
    expect(resultOf(groups, (done) => port.execute(set, done))).toBe('notDone');
    expect(query(operation.get, localKey)).toBe(`$${localKey}`);
    groups.group('main/2').isUp = true;
    expect(resultOf(groups, (done) => port.execute(set, done))).toBe('+OK');
    expect(query(operation.getAll, localKey, remoteKey)).toMatch(/\$x.+\$x/u);
  });
});

describe('errors of a sharded cluster', () => {
  const testKey = 'key 7';

  it('rejects an EXEC that covers the whole keyspace', () => {
    const { groups, port } = filledCluster();
    const crossSlotError = "-CROSSSLOT Keys in request don't hash to the same slot";
    const transaction = new TransactionEncoder();
    transaction.add(command(operation.get, testKey));
    transaction.add(command(operation.count));
    const { command: exec } = transaction.encode([]);
    expect(resultOf(groups, (done) => port.execute(exec, done))).toBe(crossSlotError);
  });

  it('times out for a slot whose migration is stuck, and serves the others meanwhile', () => {
    const { groups, port, query } = filledCluster();
    const slot = keySlot(latin1Bytes(testKey));
    const from = groups.ownerOf(slot)!;
    groups.move(from, names.find((name) => name !== from)!, { first: slot, last: slot }, 60_000);
    let stuckResult = '';
    port.execute(command(operation.append, testKey, 'x'), (outcome) => {
      stuckResult = outcome.type === 'done' ? latin1(outcome.value) : outcome.type;
    });
    expect(query(operation.get, 'key 8')).toBe('$key 8');
    groups.clock.advance(4_000);
    expect(stuckResult).toBe('');
    groups.clock.advance(2_000);
    expect(stuckResult).toBe(`-TRYAGAIN slot ${slot} is migrating; nothing was done, try again`);
  });

  it('reports no effect for a group that is down, and serves the other groups', slow, () => {
    const { groups, port, keys, query } = filledCluster();
    groups.group('main/2').isUp = false;
    const results = keys.map((key) => query(operation.get, key));
    expect(results.filter((result) => result === 'notDone').length).toBeGreaterThan(10);
    expect(results.filter((result) => result.startsWith('$')).length).toBeGreaterThan(40);
    expect(query(operation.count)).toBe('notDone');
    // Some slots were cleared, so the outcome must not claim that nothing happened.
    expect(resultOf(groups, (done) => port.execute(command(operation.clear), done))).toBe(
      'unknown',
    );
  });
});

describe('a process that has not learned of the other groups yet', () => {
  /** Runs one request in a process whose only server has applied nothing since its restart. */
  function afterRestart(kind: 'query' | 'execute', request: Uint8Array) {
    const { groups, query } = filledCluster();
    const port = groups.restartedProcess();
    const result = resultOf(groups, (done) => port[kind](request, done));
    return { result, keyCount: query(operation.count) };
  }

  it('reads the keys of all groups', slow, () => {
    expect(afterRestart('query', command(operation.count)).result).toBe(':100');
    const { result } = afterRestart('query', command(operation.keys, '*'));
    expect(result.match(/key \d+/gu)).toHaveLength(100);
  });

  it('clears the keys of all groups', slow, () => {
    const cleared = afterRestart('execute', command(operation.clear));
    expect(cleared).toEqual({ result: '+OK', keyCount: ':0' });
  });

  it('reports no success for a logged request that has covered only one group', slow, () => {
    const transaction = new TransactionEncoder();
    transaction.add(command(operation.clear));
    expect(afterRestart('execute', transaction.encode([]).command).result).toBe('unknown');
    expect(afterRestart('execute', command(operation.count)).result).toBe('notDone');
  });
});

describe('a cluster of one group', () => {
  it('keeps commands in order when a second group is added', () => {
    const groups = new MovingGroups(names, () => 3);
    const { plan } = groups;
    groups.plan = { ...plan, number: 0, groups: {} };
    const port = groups.process(['main']);
    let completedCount = 0;
    const append = (from: number, to: number) => {
      for (let n = from; n < to; n++) {
        port.execute(command(operation.append, testKey, String(n)), () => completedCount++);
      }
    };
    const testKey = 'key 7';
    append(0, 3);
    groups.clock.advance(4);
    groups.move('main', 'main/2', { first: 0, last: 16_000 }, 5);
    append(3, 6);
    groups.plan = plan;
    groups.clock.advance(3);
    append(6, 10);
    groups.clock.advance(100);
    expect(completedCount).toBe(10);
    const get = command(operation.get, testKey);
    expect(resultOf(groups, (done) => port.query(get, done))).toBe('$0123456789');
  });
});
