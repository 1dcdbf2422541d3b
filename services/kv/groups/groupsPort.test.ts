import { describe, expect, it } from 'vitest';
import { commandPortContract } from '../redis/commandPort.contract.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { keySlot } from '../store/keySlot.js';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { latin1, latin1Bytes } from '../store/latin1.js';
import { FieldReader } from '../store/pieces.js';
import { TransactionEncoder } from '../store/transactionBytes.js';
import { MovingGroups } from './movingGroups.fixture.js';

const names = ['main', 'main/2', 'main/3'];

commandPortContract('the port of several groups', async () => {
  const groups = new MovingGroups(names);
  groups.move('main', 'main/2', { first: 0, last: 9_000 });
  const port = groups.process();
  return {
    port: pumped(port, groups),
    advanceClock: (ms) => groups.clock.advance(ms),
    close: () => {},
  };
});

/** Wraps a port so that the manual clock runs its due timers after every call. */
function pumped(port: CommandPort, { clock }: MovingGroups): CommandPort {
  const soon = () => void Promise.resolve().then(() => clock.advance(0));
  return {
    execute(command, done) {
      port.execute(command, done);
      soon();
    },
    query(query, done, whenRoom) {
      port.query(query, done, whenRoom);
      soon();
    },
    status: () => port.status(),
    wallMs: () => Math.max(1, port.wallMs()),
  };
}

const command = (code: number, ...words: readonly string[]) =>
  encodeCommand(code, 0, ...words.map((word) => latin1Bytes(word)));

/** Submits a request and advances the clock until it completes, for up to 20 s. */
function asked(groups: MovingGroups, ask: (done: (outcome: PortOutcome) => void) => void): string {
  let answer = 'nothing';
  ask((outcome) => {
    answer = outcome.type === 'done' ? latin1(outcome.value) : outcome.type;
  });
  for (let ms = 0; ms < 20_000 && answer === 'nothing'; ms++) groups.clock.advance(1);
  return answer;
}

describe('the port of a sharded cluster', () => {
  it('reaches any key from any process', () => {
    const groups = new MovingGroups(names);
    groups.move('main', 'main/2', { first: 0, last: 5_000 });
    groups.move('main', 'main/3', { first: 5_001, last: 10_000 });
    const processes = [groups.process(), groups.process(['main/3']), groups.process(['main/2'])];
    for (let key = 0; key < 60; key++) {
      const [writer, reader] = [processes[key % 3]!, processes[(key + 1) % 3]!];
      const set = command(operation.set, `k${key}`, `${key}`);
      expect(asked(groups, (done) => writer.execute(set, done))).toBe('+OK');
      const get = command(operation.get, `k${key}`);
      expect(asked(groups, (done) => reader.query(get, done))).toBe(`$${key}`);
    }
    expect(groups.groups.map(({ keys }) => keys > 5)).toEqual([true, true, true]);
  });
});

/** Three groups with about a third of the slots each, and 100 keys. */
function filled() {
  const groups = new MovingGroups(names, () => 1);
  const port = groups.process();
  const keys = Array.from({ length: 100 }, (_, n) => `key ${n}`);
  for (const key of keys) {
    const set = command(operation.set, key, key);
    expect(asked(groups, (done) => port.execute(set, done))).toBe('+OK');
  }
  groups.move('main', 'main/2', { first: 0, last: 5_000 });
  groups.move('main', 'main/3', { first: 5_001, last: 10_000 });
  const query = (code: number, ...words: readonly string[]) =>
    asked(groups, (done) => port.query(command(code, ...words), done));
  return { groups, port, keys, query };
}

describe('commands on the whole keyspace', () => {
  it('cover the keys of all groups', () => {
    const { groups, port, keys, query } = filled();
    expect(groups.groups.map((group) => group.keys > 10)).toEqual([true, true, true]);
    expect(query(operation.count)).toBe(':100');
    const found = query(operation.keys, '*9').match(/key \d+/gu) ?? [];
    expect(found.toSorted()).toEqual(keys.filter((key) => key.endsWith('9')).toSorted());
    const parts = [0, 0.3, 0.5, 0.9].map((part) => String(Math.floor(part * 2 ** 32)));
    for (const part of parts) expect(keys).toContain(query(operation.randomKey, part).slice(1));
    expect(asked(groups, (done) => port.execute(command(operation.clear), done))).toBe('+OK');
    expect(query(operation.count)).toBe(':0');
    expect(query(operation.randomKey, '7')).toBe('_');
  });

  it('count and clear a key once while its slot moves', () => {
    const { groups, port, query } = filled();
    groups.move('main/2', 'main/3', { first: 100, last: 4_000 }, 8);
    expect(query(operation.count)).toBe(':100');
    groups.move('main/3', 'main', { first: 100, last: 4_000 }, 8);
    expect(asked(groups, (done) => port.execute(command(operation.clear), done))).toBe('+OK');
    expect(query(operation.count)).toBe(':0');
  });

  it('scan each key exactly once while slots migrate', () => {
    const { groups, keys, query } = filled();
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
  it('run atomically while their slots migrate', () => {
    const { groups, port, keys, query } = filled();
    expect(query(operation.getAll, ...keys).match(/\$key/gu)).toHaveLength(100);
    const words = keys.flatMap((key) => [key, 'new']);
    groups.move('main/2', 'main/3', { first: 100, last: 4_000 }, 8);
    const set = command(operation.setAll, ...words);
    expect(asked(groups, (done) => port.execute(set, done))).toBe('+OK');
    groups.move('main/3', 'main', { first: 100, last: 4_000 }, 8);
    expect(query(operation.getAll, ...keys).match(/\$new/gu)).toHaveLength(100);
    expect(query(operation.exists, ...keys)).toBe(':100');
  });

  it('keep their order relative to single-key commands', () => {
    const { groups, port, query } = filled();
    const answers: string[] = [];
    const run = (code: number, ...words: readonly string[]) =>
      port.execute(command(code, ...words), (outcome) => {
        answers.push(outcome.type === 'done' ? latin1(outcome.value) : outcome.type);
      });
    for (let n = 0; n < 5; n++) {
      run(operation.setAll, 'key 1', 'a', 'key 7', 'b');
      run(operation.append, 'key 7', 'c');
    }
    groups.clock.advance(300);
    expect(answers).toEqual(Array.from({ length: 5 }, () => ['+OK', ':2']).flat());
    expect(query(operation.get, 'key 7')).toBe('$bc');
  });
});

describe('a group that is down', () => {
  it('does not block other groups, even after a transaction that involves both', () => {
    const { groups, port, keys, query } = filled();
    const [here, there] = ['main', 'main/2'].map((group) =>
      keys.find((key) => groups.ownerOf(keySlot(latin1Bytes(key))) === group),
    ) as [string, string];
    groups.clock.advance(1_000);
    groups.group('main/2').isUp = false;
    const set = command(operation.setAll, here, 'x', there, 'x');
    expect(asked(groups, (done) => port.execute(set, done))).toBe('notDone');
    expect(query(operation.get, here)).toBe(`$${here}`);
    groups.group('main/2').isUp = true;
    expect(asked(groups, (done) => port.execute(set, done))).toBe('+OK');
    expect(query(operation.getAll, here, there)).toMatch(/\$x.+\$x/u);
  });
});

describe('errors of a sharded cluster', () => {
  const other = 'key 7';

  it('rejects an EXEC that covers the whole keyspace', () => {
    const { groups, port } = filled();
    const refused = "-CROSSSLOT Keys in request don't hash to the same slot";
    const transaction = new TransactionEncoder();
    transaction.add(command(operation.get, other));
    transaction.add(command(operation.count));
    const { command: exec } = transaction.encode([]);
    expect(asked(groups, (done) => port.execute(exec, done))).toBe(refused);
  });

  it('times out for a slot whose migration is stuck, and serves the others meanwhile', () => {
    const { groups, port, query } = filled();
    const slot = keySlot(latin1Bytes(other));
    const from = groups.ownerOf(slot)!;
    groups.move(from, names.find((name) => name !== from)!, { first: slot, last: slot }, 60_000);
    let late = '';
    port.execute(command(operation.append, other, 'x'), (outcome) => {
      late = outcome.type === 'done' ? latin1(outcome.value) : outcome.type;
    });
    expect(query(operation.get, 'key 8')).toBe('$key 8');
    groups.clock.advance(4_000);
    expect(late).toBe('');
    groups.clock.advance(2_000);
    expect(late).toBe(`-TRYAGAIN slot ${slot} is on its way; nothing was done, try again`);
  });

  it('reports no effect for a group that is down, and serves the other groups', () => {
    const { groups, port, keys, query } = filled();
    groups.group('main/2').isUp = false;
    const answers = keys.map((key) => query(operation.get, key));
    expect(answers.filter((answer) => answer === 'notDone').length).toBeGreaterThan(10);
    expect(answers.filter((answer) => answer.startsWith('$')).length).toBeGreaterThan(40);
    expect(query(operation.count)).toBe('notDone');
    // Some slots were cleared, so the outcome must not claim that nothing happened.
    expect(asked(groups, (done) => port.execute(command(operation.clear), done))).toBe('unknown');
  });
});

describe('a cluster of one group', () => {
  it('keeps commands in order when a second group is added', () => {
    const groups = new MovingGroups(names, () => 3);
    const { plan } = groups;
    groups.plan = { ...plan, number: 0, groups: {} };
    const port = groups.process(['main']);
    let answers = 0;
    const append = (from: number, to: number) => {
      for (let n = from; n < to; n++) {
        port.execute(command(operation.append, other, String(n)), () => answers++);
      }
    };
    const other = 'key 7';
    append(0, 3);
    groups.clock.advance(4);
    groups.move('main', 'main/2', { first: 0, last: 16_000 }, 5);
    append(3, 6);
    groups.plan = plan;
    groups.clock.advance(3);
    append(6, 10);
    groups.clock.advance(100);
    expect(answers).toBe(10);
    const get = command(operation.get, other);
    expect(asked(groups, (done) => port.query(get, done))).toBe('$0123456789');
  });
});
