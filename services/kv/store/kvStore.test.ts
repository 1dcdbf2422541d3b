import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import { slow } from '../../../testSupport/sampling.js';
import { commandFromFields, encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { expireFlag, expiryFlag, operation, setFlag } from './kvCommand.js';
import { bytesCodec, type KvStateMachine, kvStateMachine } from './kvStore.js';

const toFields = (...parts: readonly (string | number)[]) =>
  parts.map((part) => latin1Bytes(String(part)));
const encode = (opcode: number, flags: number, ...parts: readonly (string | number)[]) =>
  encodeCommand(opcode, flags, ...toFields(...parts));

/** Wraps a store so that each command is applied as the next log entry, at a given time. */
function withLog(store: KvStateMachine = kvStateMachine('s1'), index = 0) {
  let lastIndex = index;
  return {
    store,
    apply: (at: number, opcode: number, flags: number, ...parts: readonly (string | number)[]) => {
      const entry = { index: ++lastIndex, term: 1, at, random: () => 0 };
      return latin1(store.apply(encode(opcode, flags, ...parts), entry));
    },
    query: (opcode: number, flags: number, ...parts: readonly (string | number)[]) =>
      latin1(store.query(encode(opcode, flags, ...parts))),
    get index() {
      return lastIndex;
    },
  };
}

/** Reference model: a map of strings that is scanned for expired keys. */
class Model {
  readonly keys = new Map<string, { value: string; expiresAt: number }>();
  now = 0;

  advance(at: number): void {
    this.now = Math.max(this.now, at);
    for (const [key, { expiresAt }] of this.keys) if (expiresAt <= this.now) this.keys.delete(key);
  }

  set(key: string, value: string, flags: number, expiry: number): string {
    const before = this.keys.get(key);
    const old = before === undefined ? '_' : `$${before.value}`;
    const isRefused =
      (before !== undefined && (flags & setFlag.ifAbsent) !== 0) ||
      (before === undefined && (flags & setFlag.ifPresent) !== 0);
    let expiresAt = Number.POSITIVE_INFINITY;
    if ((flags & setFlag.expiresAt) !== 0) expiresAt = expiry;
    if ((flags & setFlag.expiresIn) !== 0) expiresAt = this.now + expiry;
    if ((flags & setFlag.keepExpiry) !== 0) expiresAt = before?.expiresAt ?? expiresAt;
    if (!isRefused) this.keys.set(key, { value, expiresAt });
    this.advance(this.now);
    if ((flags & setFlag.returnOld) !== 0) return old;
    return isRefused ? '_' : '+OK';
  }

  append(key: string, value: string): string {
    const before = this.keys.get(key) ?? { value: '', expiresAt: Number.POSITIVE_INFINITY };
    this.keys.set(key, { ...before, value: before.value + value });
    return `:${before.value.length + value.length}`;
  }

  remove(keys: readonly string[]): string {
    return `:${keys.filter((key) => this.keys.delete(key)).length}`;
  }

  increment(key: string, amount: number): string {
    const before = this.keys.get(key) ?? { value: '0', expiresAt: Number.POSITIVE_INFINITY };
    if (!/^(0|-?[1-9]\d*)$/.test(before.value)) {
      return '-ERR value is not an integer or out of range';
    }
    const value = String(Number(before.value) + amount);
    this.keys.set(key, { ...before, value });
    return `:${value}`;
  }

  expire(key: string, ms: number): string {
    const before = this.keys.get(key);
    if (before === undefined) return ':0';
    this.keys.set(key, { ...before, expiresAt: this.now + ms });
    this.advance(this.now);
    return ':1';
  }
}

type Step = { at: number } & (
  | { type: 'set'; key: string; value: string; flags: number; expiry: number }
  | { type: 'append'; key: string; value: string }
  | { type: 'remove'; keys: string[] }
  | { type: 'increment'; key: string; amount: number }
  | { type: 'expire'; key: string; ms: number }
  | { type: 'tick' }
  | { type: 'restart' }
);

const key = fc.constantFrom('a', 'b', 'c', '\xff\x00');
const value = fc.constantFrom('', '1', '-7', 'text', '\r\n\x80', 'x'.repeat(100));
const flags = fc.constantFrom(
  0,
  setFlag.ifAbsent,
  setFlag.ifPresent | setFlag.returnOld,
  setFlag.expiresIn,
  setFlag.expiresIn | setFlag.ifAbsent,
  setFlag.expiresAt,
  setFlag.keepExpiry | setFlag.returnOld,
);
const at = fc.nat(100);
const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    fc.record({
      type: fc.constant('set'),
      at,
      key,
      value,
      flags,
      expiry: fc.integer({ min: 1, max: 60 }),
    }),
    fc.record({ type: fc.constant('append'), at, key, value }),
    fc.record({
      type: fc.constant('remove'),
      at,
      keys: fc.array(key, { minLength: 1, maxLength: 3 }),
    }),
    fc.record({ type: fc.constant('increment'), at, key, amount: fc.integer({ min: -5, max: 5 }) }),
    fc.record({ type: fc.constant('expire'), at, key, ms: fc.integer({ min: -5, max: 60 }) }),
    fc.record({ type: fc.constant('tick'), at }),
    fc.record({ type: fc.constant('restart'), at }),
  ),
  { maxLength: 60, size: 'max' },
);

const expiryArguments = (flag: number, expiry: number) =>
  (flag & (setFlag.expiresIn | setFlag.expiresAt)) === 0 ? [] : [expiry];

type StoreWithLog = ReturnType<typeof withLog>;

function applyStep(server: StoreWithLog, step: Step, now: number): string | undefined {
  switch (step.type) {
    case 'set': {
      const expiry = expiryArguments(step.flags, step.expiry);
      return server.apply(now, operation.set, step.flags, step.key, step.value, ...expiry);
    }
    case 'append':
      return server.apply(now, operation.append, 0, step.key, step.value);
    case 'remove':
      return server.apply(now, operation.remove, 0, ...step.keys);
    case 'increment':
      return server.apply(now, operation.increment, 0, step.key, step.amount);
    case 'expire':
      return server.apply(now, operation.expire, expireFlag.relative, step.key, step.ms);
    default:
      server.store.tick(now);
      return undefined;
  }
}

function modelStep(model: Model, step: Step): string | undefined {
  switch (step.type) {
    case 'set':
      return model.set(step.key, step.value, step.flags, step.expiry);
    case 'append':
      return model.append(step.key, step.value);
    case 'remove':
      return model.remove(step.keys);
    case 'increment':
      return model.increment(step.key, step.amount);
    case 'expire':
      return model.expire(step.key, step.ms);
    default:
      return undefined;
  }
}

function snapshotBytes(store: KvStateMachine): Uint8Array {
  const chunks = [...store.snapshot()];
  const bytes = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let end = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, end);
    end += chunk.length;
  }
  return bytes;
}

const isSame = (a: Uint8Array, b: Uint8Array) => Buffer.compare(a, b) === 0;

function* chunksOf(bytes: Uint8Array, length: number): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += length) yield bytes.slice(from, from + length);
}

describe('kvStateMachine', () => {
  it('matches the model, also on servers that restart from snapshots', slow, async () => {
    await fc.assert(
      fc.property(steps, (allSteps) => {
        const model = new Model();
        const neverRestarted = withLog();
        let restarted = withLog(kvStateMachine('s2'));
        let now = 0;
        for (const step of allSteps) {
          now += step.at % 10;
          model.advance(now);
          const result = modelStep(model, step);
          expect(applyStep(neverRestarted, step, now)).toBe(result);
          expect(applyStep(restarted, step, now)).toBe(result);
          if (step.type === 'restart') {
            const restored = kvStateMachine('s2');
            restored.restore(chunksOf(snapshotBytes(neverRestarted.store), 1 + step.at));
            restarted = withLog(restored, neverRestarted.index);
          }
        }
        for (const name of ['a', 'b', 'c', '\xff\x00']) {
          const expected = model.keys.get(name);
          expect(neverRestarted.query(operation.get, 0, name)).toBe(
            expected ? `$${expected.value}` : '_',
          );
        }
        const expiring = [...model.keys.values()].map((item) => item.expiresAt);
        const due = Math.min(...expiring);
        expect(neverRestarted.store.dueMs()).toBe(Number.isFinite(due) ? due : undefined);
        expect(neverRestarted.store.counts()).toEqual({
          keys: model.keys.size,
          expires: expiring.filter(Number.isFinite).length,
        });
        expect(isSame(snapshotBytes(restarted.store), snapshotBytes(neverRestarted.store))).toBe(
          true,
        );
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('expires keys only when an entry or a tick advances log time, never in a query', () => {
    const { store, apply, query } = withLog();
    apply(1000, operation.set, setFlag.expiresIn, 'a', '1', 50);
    expect(store.dueMs()).toBe(1050);
    expect(query(operation.expiry, 0, 'a', 9999)).toBe(':0');
    expect(query(operation.get, 0, 'a')).toBe('$1');
    store.tick(1049);
    expect(query(operation.get, 0, 'a')).toBe('$1');
    store.tick(1050);
    expect(query(operation.get, 0, 'a')).toBe('_');
    expect(store.dueMs()).toBeUndefined();
  });

  it('removes a key immediately if its new expiry has passed', () => {
    const { apply, query } = withLog();
    apply(1000, operation.set, 0, 'a', '1');
    expect(apply(1000, operation.expire, expireFlag.relative, 'a', 0)).toBe(':1');
    expect(query(operation.get, 0, 'a')).toBe('_');
  });

  it('removes expired keys before it applies an entry', () => {
    const { apply } = withLog();
    apply(1000, operation.set, setFlag.expiresIn, 'a', '1', 50);
    expect(apply(1050, operation.set, setFlag.ifAbsent, 'a', '2')).toBe('+OK');
  });

  it('never lets log time go back', () => {
    const { store, apply, query } = withLog();
    apply(1000, operation.set, setFlag.expiresIn, 'a', '1', 50);
    store.tick(500);
    apply(500, operation.set, setFlag.expiresIn, 'b', '1', 50);
    expect(query(operation.expiry, expiryFlag.absolute, 'b', 0)).toBe(':1050');
  });

  it("computes the time to live from the later of log time and the caller's clock", () => {
    const { apply, query } = withLog();
    apply(1000, operation.set, setFlag.expiresIn, 'a', '1', 10_000);
    expect(query(operation.expiry, 0, 'a', 4000)).toBe(':7000');
    expect(query(operation.expiry, 0, 'a', 0)).toBe(':10000');
    expect(query(operation.expiry, expiryFlag.seconds, 'a', 9501)).toBe(':1');
    expect(query(operation.expiry, expiryFlag.absolute, 'a', 4000)).toBe(':11000');
  });

  it('does not modify earlier replies on APPEND', () => {
    const { store, apply } = withLog();
    apply(1, operation.set, 0, 'a', 'begin');
    const replies: Uint8Array[] = [];
    let expected = '$begin';
    for (let n = 0; n < 200; n++) {
      apply(1, operation.append, 0, 'a', String(n));
      expected += String(n);
      replies.push(store.query(encode(operation.get, 0, 'a')));
    }
    expect(latin1(replies.at(-1)!)).toBe(expected);
    for (const value of replies) expect(expected.startsWith(latin1(value))).toBe(true);
    expect(new Set(replies.map((reply) => reply.length)).size).toBe(200);
  });

  it('references a long value inside its command, and never modifies the command', () => {
    const store = kvStateMachine();
    const long = 'v'.repeat(100_000);
    const command = encode(operation.set, 0, 'a', long);
    const before = command.slice();
    let index = 0;
    const apply = (opcode: number, flags: number, ...parts: readonly (string | number)[]) =>
      store.apply(encode(opcode, flags, ...parts), { index: ++index, term: 1, at: 1, random });
    const random = () => 0;
    store.apply(command, { index: ++index, term: 1, at: 1, random });
    apply(operation.copy, 0, 'a', 'copy');
    apply(operation.append, 0, 'copy', '1');
    const get = (key: string) => store.query(encode(operation.get, 0, key));
    const replies = [get('a'), get('a')];
    expect(replies[0]!.buffer === replies[1]!.buffer).toBe(true);
    apply(operation.expire, expireFlag.relative, 'a', 1_000);
    apply(operation.append, 0, 'a', '2');
    expect(replies.map((reply) => latin1(reply))).toEqual([`$${long}`, `$${long}`]);
    expect(latin1(get('a'))).toBe(`$${long}2`);
    expect(latin1(get('copy'))).toBe(`$${long}1`);
    expect(Buffer.compare(command, before)).toBe(0);
  });

  it('appends 10,000 times to a long string quickly', slow, () => {
    const { apply } = withLog();
    apply(1, operation.set, 0, 'a', 'x'.repeat(1_000_000));
    let last = '';
    for (let n = 0; n < 10_000; n++) last = apply(1, operation.append, 0, 'a', 'y');
    expect(last).toBe(':1010000');
  });

  it("copies short values, so the command's buffer can be reused", () => {
    const store = kvStateMachine('s1');
    const command = encode(operation.set, 0, 'a', 'value');
    store.apply(command, { index: 1, term: 1, at: 1, random: () => 0 });
    command.fill(0);
    expect(latin1(store.query(encode(operation.get, 0, 'a')))).toBe('$value');
  });

  it('rejects a string longer than 8 MiB', () => {
    const { apply, query } = withLog();
    apply(1, operation.set, 0, 'a', 'x'.repeat(8 * 2 ** 20));
    const error = '-ERR string exceeds maximum allowed size (proto-max-bulk-len)';
    expect(apply(1, operation.append, 0, 'a', 'y')).toBe(error);
    expect(query(operation.length, 0, 'a')).toBe(`:${8 * 2 ** 20}`);
  });

  it('rejects an MGET whose reply would be too long', slow, () => {
    const { apply, query } = withLog();
    apply(1, operation.set, 0, 'a', 'x'.repeat(8 * 2 ** 20));
    const keys = Array.from({ length: 8 }, () => 'a');
    expect(query(operation.getAll, 0, ...keys)).toMatch(/^-ERR the reply is longer than/);
    expect(query(operation.get, 0, 'a').length).toBe(8 * 2 ** 20 + 1);
  });

  it('changes nothing if a command is malformed', () => {
    const { store, apply } = withLog();
    apply(1, operation.set, 0, 'a', '1');
    const before = snapshotBytes(store);
    const whole = encode(operation.setAll, 0, 'a', '2', 'b', '3');
    const entry = { index: 2, term: 1, at: 1, random: () => 0 };
    for (let length = 0; length < whole.length; length++) {
      const isWholePairs = length === 2 || length === 6;
      const result = latin1(store.apply(whole.slice(0, length), entry));
      if (!isWholePairs) expect(result, String(length)).toMatch(/^-ERR/);
      if (length < 6) expect(isSame(snapshotBytes(store), before)).toBe(true);
    }
  });

  it('stops at an unknown opcode, except in an entry that 0.2.0 can have written', () => {
    const store = kvStateMachine('s1');
    const entry = { index: 1, term: 1, at: 1, random: () => 0 };
    const unknown = Uint8Array.of(31, 0);
    const batch = commandFromFields(operation.batch, 0, [unknown]);
    for (const command of [unknown, batch]) {
      expect(() => store.apply(command, { ...entry, featureLevel: 4 })).toThrow(CannotApply);
      const reply = store.apply(command, { ...entry, featureLevel: 2 });
      expect(latin1(reply)).toMatch(/no operation 31/);
    }
  });

  it('survives any bytes as a command', slow, async () => {
    const store = kvStateMachine('s1');
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 20 }), fc.nat(127), (bytes, opcode) => {
        const command = new Uint8Array([opcode, ...bytes]);
        const entry = { index: 1, term: 1, at: 1, featureLevel: 2, random: () => 0 };
        const reply = store.apply(command, entry);
        expect(reply.length).toBeGreaterThan(0);
        expect(store.query(new Uint8Array([128 + opcode, ...bytes])).length).toBeGreaterThan(0);
      }),
      { seed: 1, numRuns: 1000 },
    );
    kvStateMachine('s2').restore(store.snapshot());
  });

  it('rejects a write that is sent as a query', () => {
    const { store, query } = withLog();
    expect(query(operation.set, 0, 'a', '1')).toMatch(/^-ERR/);
    expect(store.counts().keys).toBe(0);
  });

  it('has a codec that accepts only bytes', () => {
    const bytes = encode(operation.get, 0, 'a');
    expect(bytesCodec.decode(bytesCodec.encode(bytes))).toBe(bytes);
    expect(() => bytesCodec.encode('text')).toThrow(/Uint8Array/);
  });
});

describe('a snapshot of the store', () => {
  it('is not affected by writes made while it is read', slow, () => {
    const { store, apply } = withLog();
    for (let n = 0; n < 3000; n++) apply(1, operation.set, 0, `key ${n}`, 'x'.repeat(100));
    const expected = snapshotBytes(store);
    const slices: Uint8Array[] = [];
    for (const slice of store.snapshot()) {
      slices.push(slice);
      apply(1, operation.append, 0, 'key 2999', 'y');
      apply(1, operation.set, 0, 'key 1500', 'z');
      apply(1, operation.remove, 0, `key ${slices.length}`);
      apply(1, operation.set, 0, `new ${slices.length}`, '');
    }
    expect(slices.length).toBeGreaterThan(3);
    const restored = kvStateMachine('s2');
    restored.restore(slices);
    expect(isSame(snapshotBytes(restored), expected)).toBe(true);
  });

  it('preserves log time across a restore', () => {
    const { store, apply } = withLog();
    apply(5000, operation.set, 0, 'a', '1');
    const restored = withLog(kvStateMachine('s2'), 1);
    restored.store.restore(store.snapshot());
    restored.apply(10, operation.set, setFlag.expiresIn, 'b', '1', 100);
    expect(restored.query(operation.expiry, expiryFlag.absolute, 'b', 0)).toBe(':5100');
  });

  it('replaces the previous contents on restore', () => {
    const { store } = withLog();
    const other = withLog();
    other.apply(1, operation.set, setFlag.expiresIn, 'old', '1', 100);
    other.store.restore(store.snapshot());
    expect(other.store.counts()).toEqual({ keys: 0, expires: 0 });
    expect(other.store.dueMs()).toBeUndefined();
  });

  it('is rejected with a reason if it is corrupt, and the state is kept', () => {
    const { store, apply, query } = withLog();
    apply(1, operation.set, 0, 'a', '1');
    const whole = snapshotBytes(store);
    const newer = whole.slice();
    newer[6] = 9;
    const foreign = whole.slice();
    foreign[4] = 0;
    const cases: readonly (readonly [Uint8Array, RegExp])[] = [
      [new Uint8Array(0), /it is empty/],
      [whole.slice(0, -1), /it is truncated/],
      [whole.slice(0, 9), /it is truncated|0 keys where 1/],
      [newer, /format is 9, and this release reads 1/],
      [foreign, /not written by this service/],
    ];
    for (const [bytes, reason] of cases) {
      expect(() => store.restore([bytes])).toThrow(reason);
      expect(query(operation.get, 0, 'a')).toBe('$1');
    }
  });
});
