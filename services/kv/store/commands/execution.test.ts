/** The guarantees of SCAN across servers, and the atomicity of transactions. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import { encodeCommand } from '../../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../../platform/redis/protocol/fields.js';
import { keyHash } from '../../../platform/redis/protocol/keySlot.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../../platform/redis/protocol/transactionEncoder.js';
import { operation } from '../kvCommand.js';
import { type KvStateMachine, kvStateMachine } from '../kvStore.js';

const command = (opcode: number, ...parts: readonly (string | number)[]) =>
  encodeCommand(opcode, 0, ...parts.map((part) => latin1Bytes(String(part))));

function apply(store: KvStateMachine, index: number, bytes: Uint8Array): string {
  return latin1(store.apply(bytes, { index, term: 1, at: 0, random: () => 0 }));
}

/** A step of a scan: the next cursor, and the keys. */
function scan(store: KvStateMachine, cursor: string, count: number): [string, string[]] {
  const reader = new FieldReader(store.query(command(operation.scan, cursor, count, '*')), 1);
  const next = latin1(reader.field()).slice(1);
  const keys = new FieldReader(reader.field(), 1);
  const found: string[] = [];
  while (keys.hasMore) found.push(latin1(keys.field()).slice(1));
  return [next, found];
}

describe('a scan', () => {
  it(
    'returns each key that exists throughout exactly once, whichever server responds',
    slow,
    async () => {
      // Keys with the same tag share a slot, so their hashes sometimes collide.
      const key = fc.tuple(fc.constantFrom('', '{a}', '{b}'), fc.nat(3000)).map((k) => k.join(''));
      const stableKeysArbitrary = fc.uniqueArray(key, { maxLength: 1500, size: 'max' });
      const transientKeysArbitrary = fc.array(key, { maxLength: 300, size: 'max' });
      await fc.assert(
        fc.property(
          stableKeysArbitrary,
          transientKeysArbitrary,
          fc.integer({ min: 1, max: 400 }),
          (stableKeys, transientKeys, count) => {
            let index = 0;
            const stores = [kvStateMachine(), kvStateMachine()] as const;
            const change = (opcode: number, ...parts: string[]) => {
              index++;
              for (const store of stores) apply(store, index, command(opcode, ...parts));
            };
            for (const name of stableKeys) change(operation.set, name, 'stays');
            // The second store is restored from a snapshot of the first.
            stores[1].restore([...stores[0].snapshot()]);
            const seen: string[] = [];
            let cursor = '0';
            let step = 0;
            do {
              const [next, found] = scan(stores[step++ % 2]!, cursor, count);
              seen.push(...found);
              cursor = next;
              for (const name of transientKeys.splice(0, 5)) {
                if (stableKeys.includes(name)) continue;
                change(step % 3 === 0 ? operation.remove : operation.set, name, 'comes and goes');
              }
            } while (cursor !== '0');
            expect(new Set(seen).size).toBe(seen.length);
            const seenKeys = new Set(seen);
            expect(stableKeys.filter((name) => !seenKeys.has(name))).toEqual([]);
          },
        ),
        { seed: 1, numRuns: 20 },
      );
    },
  );

  it('returns keys with equal hashes together, since a cursor cannot separate them', () => {
    const store = kvStateMachine();
    const collidingKeys = ['{a}77', '{a}785', '{a}3593'];
    expect(new Set(collidingKeys.map((key) => keyHash(latin1Bytes(key)))).size).toBe(1);
    for (const [n, key] of collidingKeys.entries())
      apply(store, n + 1, command(operation.set, key, ''));
    const [next, found] = scan(store, '0', 1);
    expect(next).toBe('0');
    expect(found.toSorted()).toEqual(collidingKeys.toSorted());
  });

  it('limits the number of keys per call, whatever the COUNT', slow, () => {
    const store = kvStateMachine();
    for (let n = 0; n < 60_000; n++) apply(store, n + 1, command(operation.set, n, ''));
    const [next, found] = scan(store, '0', 1_000_000_000);
    expect(found.length).toBeGreaterThanOrEqual(50_000);
    expect(found.length).toBeLessThan(50_100);
    expect(scan(store, next, 1_000_000_000)).toEqual(['0', expect.any(Array)]);
  });
});

describe('a transaction in the log', () => {
  it('changes nothing if it is truncated', () => {
    const bytes = new TransactionEncoder();
    bytes.add(command(operation.set, 'a', '1'));
    bytes.add(command(operation.set, 'b', '2'));
    const whole = bytes.encode([{ key: latin1Bytes('a'), version: 0 }]).command;
    for (let end = 1; end < whole.length; end++) {
      const store = kvStateMachine();
      const reply = apply(store, 1, whole.slice(0, end));
      const isWhole = reply === '*\x03+OK';
      expect(store.counts().keys, `${end}: ${reply}`).toBe(isWhole ? 1 : 0);
    }
    expect(apply(kvStateMachine(), 1, whole)).toBe('*\x03+OK\x03+OK');
  });

  it('cannot be nested, and compares versions of any size', () => {
    const store = kvStateMachine();
    const inner = new TransactionEncoder();
    inner.add(command(operation.set, 'a', '1'));
    const outer = new TransactionEncoder();
    outer.add(inner.encode([]).command);
    expect(apply(store, 1, outer.encode([]).command)).toMatch(/-ERR transactions cannot be nested/);
    for (const version of [1, 127, 128, 2 ** 32, Number.MAX_SAFE_INTEGER - 1]) {
      apply(store, version, command(operation.set, 'w', ''));
      const watched = { key: latin1Bytes('w'), version: 0 };
      const { command: whole, setVersions } = inner.encode([watched]);
      expect(apply(store, version, whole)).toBe('N');
      watched.version = version;
      setVersions();
      expect(apply(store, version, whole)).toBe('*\x03+OK');
    }
  });
});
