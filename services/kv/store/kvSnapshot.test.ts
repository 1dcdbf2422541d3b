import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { expireFlag, expiryFlag, operation, setFlag } from './kvCommand.js';
import { type KvStateMachine, kvStateMachine } from './kvStore.js';

const encode = (opcode: number, flags: number, ...parts: readonly (string | number)[]) =>
  encodeCommand(opcode, flags, ...parts.map((part) => latin1Bytes(String(part))));

const query = (
  store: KvStateMachine,
  opcode: number,
  flags: number,
  ...parts: (string | number)[]
) => latin1(store.query(encode(opcode, flags, ...parts)));

const entry = (index: number, at = 1) => ({ index, term: 1, at, random: () => 0 });

const bytesOf = (slices: Iterable<Uint8Array>) => Buffer.concat([...slices]);

/** Reference model of the store's contents. */
type Model = Map<string, { value: string; expiresAt: number }>;

const key = fc.constantFrom(
  'a',
  'b',
  '',
  '\xff\x00',
  ...['1', '70', '129'].map((n) => `{tag}${n}`),
);
const change = fc.oneof(
  { weight: 3, arbitrary: fc.record({ type: fc.constant('set' as const), key, size: fc.nat(20) }) },
  fc.record({ type: fc.constant('set' as const), key, size: fc.constantFrom(4095, 4096, 70_000) }),
  fc.record({
    type: fc.constant('setExpiring' as const),
    key,
    ms: fc.integer({ min: 1, max: 30 }),
  }),
  { weight: 2, arbitrary: fc.record({ type: fc.constant('append' as const), key }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('remove' as const), key }) },
  fc.record({ type: fc.constant('expire' as const), key, ms: fc.integer({ min: -2, max: 30 }) }),
  fc.record({ type: fc.constant('persist' as const), key }),
  fc.record({ type: fc.constant('fill' as const), from: fc.nat(300), count: fc.nat(150) }),
  fc.record({ type: fc.constant('empty' as const), from: fc.nat(300), count: fc.nat(150) }),
  fc.record({ type: fc.constant('tick' as const), ms: fc.nat(15) }),
);
type Change = typeof change extends fc.Arbitrary<infer T> ? T : never;

const viewAction = fc.oneof(
  fc.record({ type: fc.constant('open' as const) }),
  { weight: 3, arbitrary: fc.record({ type: fc.constant('pull' as const), view: fc.nat(9) }) },
  fc.record({ type: fc.constant('drop' as const), view: fc.nat(9) }),
);

/** Consecutively numbered `{tag}` keys. They share a slot and can overflow a leaf. */
const taggedKeys = (from: number, count: number) =>
  Array.from({ length: count }, (_, n) => `{tag}${from + n}`);

/** Applies a change to the model and returns the equivalent commands. */
function commandsOf(step: Change, model: Model, now: number): Uint8Array[] {
  const set = (name: string, value: string, expiresAt = Number.POSITIVE_INFINITY) => {
    if (expiresAt > now) model.set(name, { value, expiresAt });
    else model.delete(name);
  };
  switch (step.type) {
    case 'set': {
      const value = 'v'.repeat(step.size);
      set(step.key, value);
      return [encode(operation.set, 0, step.key, value)];
    }
    case 'setExpiring':
      set(step.key, 'brief', now + step.ms);
      return [encode(operation.set, setFlag.expiresIn, step.key, 'brief', step.ms)];
    case 'append': {
      const before = model.get(step.key);
      set(step.key, `${before?.value ?? ''}more`, before?.expiresAt);
      return [encode(operation.append, 0, step.key, 'more')];
    }
    case 'remove':
      model.delete(step.key);
      return [encode(operation.remove, 0, step.key)];
    case 'expire': {
      const before = model.get(step.key);
      if (before !== undefined) set(step.key, before.value, now + step.ms);
      return [encode(operation.expire, expireFlag.relative, step.key, step.ms)];
    }
    case 'persist': {
      const before = model.get(step.key);
      if (before !== undefined) set(step.key, before.value);
      return [encode(operation.persist, 0, step.key)];
    }
    case 'fill': {
      const names = taggedKeys(step.from, step.count);
      for (const name of names) set(name, name);
      return names.map((name) => encode(operation.set, 0, name, name));
    }
    case 'empty': {
      const names = taggedKeys(step.from, step.count);
      for (const name of names) model.delete(name);
      return names.map((name) => encode(operation.remove, 0, name));
    }
    default:
      return []; // a tick
  }
}

/** Asserts that a store restored from `bytes` matches the model. */
function expectRestoresTo(bytes: Uint8Array, model: Model): void {
  const store = kvStateMachine();
  store.restore([bytes]);
  const expiring = [...model.values()].filter(({ expiresAt }) => Number.isFinite(expiresAt));
  expect(store.counts()).toEqual({ keys: model.size, expires: expiring.length });
  for (const [name, { value, expiresAt }] of model) {
    expect(query(store, operation.get, 0, name) === `$${value}`, name).toBe(true);
    const expiry = Number.isFinite(expiresAt) ? expiresAt : -1;
    expect(query(store, operation.expiry, expiryFlag.absolute, name, 0)).toBe(`:${expiry}`);
  }
}

describe('a frozen view', () => {
  it(
    'yields the state at its creation, however reads of slices and writes interleave',
    slow,
    async () => {
      await fc.assert(
        fc.property(
          fc.array(fc.oneof(change, viewAction), { maxLength: 40, size: 'max' }),
          (steps) => {
            const store = kvStateMachine();
            const reference = kvStateMachine();
            const model: Model = new Map();
            const views: { slices: Iterator<Uint8Array>; pulled: Uint8Array[]; whole: Buffer }[] =
              [];
            let now = 0;
            let index = 0;
            const pull = (view: (typeof views)[number]) => {
              const { done, value } = view.slices.next();
              if (done !== true) view.pulled.push(value);
              return done !== true;
            };
            for (const step of steps) {
              if (step.type === 'open') {
                const slices = store.snapshot()[Symbol.iterator]();
                const whole = bytesOf(reference.snapshot());
                views.push({ slices, pulled: [], whole });
                expectRestoresTo(whole, model);
              } else if (step.type === 'pull' || step.type === 'drop') {
                const at = step.view % Math.max(views.length, 1);
                const view = views[at];
                if (view !== undefined && step.type === 'pull') pull(view);
                else if (view !== undefined) views.splice(at, 1);
              } else {
                if (step.type === 'tick') now += step.ms;
                for (const [name, { expiresAt }] of model) if (expiresAt <= now) model.delete(name);
                for (const machine of [store, reference]) machine.tick(now);
                for (const command of commandsOf(step, model, now)) {
                  index++;
                  for (const machine of [store, reference]) {
                    machine.apply(command, entry(index, now));
                  }
                }
              }
            }
            for (const view of views) {
              while (pull(view));
              expect(Buffer.concat(view.pulled).equals(view.whole)).toBe(true);
            }
            expect(bytesOf(store.snapshot()).equals(bytesOf(reference.snapshot()))).toBe(true);
          },
        ),
        { seed: 1, numRuns: 100 },
      );
    },
  );

  it('depends only on the state, not on the order of the writes', () => {
    const grown = kvStateMachine();
    const reference = kvStateMachine();
    const put = (store: KvStateMachine, name: string, index: number) =>
      store.apply(encode(operation.set, 0, name, name), entry(index));
    const names = taggedKeys(0, 1000);
    for (const [index, name] of names.entries()) put(grown, name, index + 1);
    grown.apply(encode(operation.remove, 0, ...names.slice(100)), entry(2000));
    for (let index = 99; index >= 0; index--) put(reference, names[index]!, index + 1);
    expect(bytesOf(grown.snapshot()).equals(bytesOf(reference.snapshot()))).toBe(true);
  });

  it('can be iterated twice', () => {
    const view = filledStore(1000).snapshot();
    expect(bytesOf(view).equals(bytesOf(view))).toBe(true);
  });
});

/** A store with `count` keys. Every tenth key expires and every hundredth has a long value. */
function filledStore(count: number): KvStateMachine {
  const store = kvStateMachine();
  for (let n = 1; n <= count; n++) {
    const value = 'v'.repeat(n % 100 === 0 ? 5000 : 100);
    const flags = n % 10 === 0 ? setFlag.expiresIn : 0;
    const expiry = n % 10 === 0 ? [n] : [];
    const command = encode(operation.set, flags, `key ${n}`, value, ...expiry);
    store.apply(command, entry(n));
  }
  return store;
}

describe('an incremental restore', () => {
  it('accepts chunks of any size and does not retain them', slow, async () => {
    const whole = bytesOf(filledStore(300).snapshot());
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 3000 }), { minLength: 1 }), (sizes) => {
        const store = kvStateMachine();
        const restoring = store.beginRestore();
        for (let from = 0, round = 0; from < whole.length; round++) {
          const size = sizes[round % sizes.length]! + (round % sizes.length === 0 ? 1 : 0);
          const chunk = new Uint8Array(whole.subarray(from, from + size));
          restoring.push(chunk);
          chunk.fill(0);
          from += size;
        }
        restoring.finish();
        expect(bytesOf(store.snapshot()).equals(whole)).toBe(true);
      }),
      { seed: 1, numRuns: 50 },
    );
  });

  it('replaces nothing before it is finished', () => {
    const store = filledStore(10);
    const restoring = store.beginRestore();
    for (const slice of filledStore(500).snapshot()) restoring.push(slice);
    expect(store.counts().keys).toBe(10);
    store.apply(encode(operation.set, 0, 'late', ''), entry(11));
    restoring.finish();
    expect(() => restoring.finish()).toThrow(/finished/);
    expect(store.counts()).toEqual({ keys: 500, expires: 50 });
    expect(store.dueMs()).toBe(11);
  });

  it('keeps the old state and keeps throwing after an invalid chunk or truncation', () => {
    const whole = bytesOf(filledStore(50).snapshot());
    const store = filledStore(10);
    const truncated = store.beginRestore();
    truncated.push(whole.subarray(0, -1));
    expect(() => truncated.finish()).toThrow(/it is truncated/);
    expect(() => truncated.finish()).toThrow(/it is truncated/);
    const foreign = store.beginRestore();
    expect(() => foreign.push(latin1Bytes('\0\0\0\x05other'))).toThrow(
      /not written by this service/,
    );
    expect(() => foreign.push(whole)).toThrow(/not written by this service/);
    expect(() => foreign.finish()).toThrow(/not written by this service/);
    expect(store.counts().keys).toBe(10);
  });

  it('does not affect views of the old state that are still being read', () => {
    const store = filledStore(2000);
    const expected = bytesOf(store.snapshot());
    const view = store.snapshot()[Symbol.iterator]();
    const pulled = [view.next().value as Uint8Array];
    store.restore(filledStore(10).snapshot());
    for (let next = view.next(); next.done !== true; next = view.next()) pulled.push(next.value);
    expect(Buffer.concat(pulled).equals(expected)).toBe(true);
  });

  it('rejects a value of an unknown type', () => {
    const store = kvStateMachine();
    store.apply(encode(operation.set, 0, 'a', 'b'), entry(1, 0));
    const bytes = bytesOf(store.snapshot());
    const foreign = Buffer.from(bytes);
    foreign[foreign.length - 2] = 0x2a;
    expect(() => store.restore([foreign])).toThrow(/a value has an unknown type/);
    const longer = Buffer.concat([bytes, Buffer.from([0])]);
    longer[bytes.length - 'AaVEL$b'.length - 1]!++; // the last byte of the record's length
    expect(() => store.restore([longer])).toThrow(/has trailing bytes/);
    expect(query(store, operation.get, 0, 'a')).toBe('$b');
  });
});
