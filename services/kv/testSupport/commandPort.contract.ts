/**
 * The contract test suite for `CommandPort`, and a minimal implementation for tests: a single state
 * machine with a manual clock.
 */
import { describe, expect, it } from 'vitest';
import type { CommandPort, PortOutcome } from '../../platform/redis/commandPort.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { operation, setFlag } from '../store/kvCommand.js';
import { type KvStateMachine, kvStateMachine } from '../store/kvStore.js';

export interface LocalPort extends CommandPort {
  readonly store: KvStateMachine;
  /** The wall clock, ms. */
  nowMs: number;
}

/**
 * Creates a port that completes calls synchronously. Log time is the wall clock at the latest
 * entry. A query first applies a tick if an expiry is due.
 */
export function localPort(nowMs = 1_700_000_000_000): LocalPort {
  const store = kvStateMachine('local');
  let index = 0;
  let logTimeMs = 0;
  const random = () => 0;
  const port: LocalPort = {
    store,
    nowMs,
    execute(command, done) {
      logTimeMs = Math.max(logTimeMs, port.nowMs);
      index++;
      done({
        type: 'done',
        index,
        value: store.apply(command, { index, term: 1, at: logTimeMs, random }),
      });
    },
    query(query, done) {
      if (store.needsCreationTracking(query))
        port.execute(encodeCommand(operation.trackCreations, 0), () => {});
      const dueMs = store.dueMs();
      if (dueMs !== undefined && dueMs <= port.nowMs) {
        logTimeMs = Math.max(logTimeMs, port.nowMs);
        index++;
        store.tick(logTimeMs);
      }
      done({ type: 'done', index, value: store.query(query) });
    },
    status: () => ({ id: 'local', role: 'leader', appliedIndex: index, ...store.counts() }),
    wallMs: () => port.nowMs,
  };
  return port;
}

/** A port under test, with a function that advances its clocks. */
export interface PortUnderTest {
  readonly port: CommandPort;
  readonly advanceClock: (ms: number) => Promise<void> | void;
  readonly close: () => Promise<void> | void;
}

export function commandPortContract(name: string, createPort: () => Promise<PortUnderTest>): void {
  const bytes = latin1Bytes;
  const set = (key: string, value: string) =>
    encodeCommand(operation.set, 0, bytes(key), bytes(value));
  const get = (key: string) => encodeCommand(operation.get, 0, bytes(key));
  const execute = (port: CommandPort, command: Uint8Array) =>
    new Promise<PortOutcome>((resolve) => port.execute(command, resolve));
  const query = async (port: CommandPort, queryBytes: Uint8Array) => {
    const outcome = await new Promise<PortOutcome>((resolve) => port.query(queryBytes, resolve));
    return outcome.type === 'done' ? latin1(outcome.value) : outcome.type;
  };

  const withPort = async (check: (subject: PortUnderTest) => Promise<void>) => {
    const subject = await createPort();
    try {
      await check(subject);
    } finally {
      await subject.close();
    }
  };

  describe(`${name} as a command port`, () => {
    it("returns each command's result with an increasing index", () =>
      withPort(async ({ port }) => {
        const first = await execute(port, set('a', '1'));
        const second = await execute(
          port,
          encodeCommand(operation.append, 0, bytes('a'), bytes('23')),
        );
        if (first.type !== 'done' || second.type !== 'done') throw new Error('a command failed');
        expect(latin1(first.value)).toBe('+OK');
        expect(latin1(second.value)).toBe(':3');
        expect(second.index).toBeGreaterThan(first.index);
      }));

    it('lets a query see every write acknowledged before it', () =>
      withPort(async ({ port }) => {
        await execute(port, set('a', 'seen'));
        expect(await query(port, get('a'))).toBe('$seen');
        expect(await query(port, get('b'))).toBe('_');
      }));

    it('applies concurrent commands in call order', () =>
      withPort(async ({ port }) => {
        const pending = Array.from({ length: 100 }, (_, n) => execute(port, set('a', String(n))));
        await Promise.all(pending);
        expect(await query(port, get('a'))).toBe('$99');
      }));

    it('completes each call exactly once', () =>
      withPort(async ({ port }) => {
        let completedCount = 0;
        for (let n = 0; n < 10; n++) {
          port.execute(set('a', String(n)), () => completedCount++);
          port.query(get('a'), () => completedCount++);
        }
        await execute(port, set('b', ''));
        await query(port, get('b'));
        await expect.poll(() => completedCount).toBe(20);
      }));

    it('hides expired keys from a query even if nothing was written since', () =>
      withPort(async ({ port, advanceClock }) => {
        const expiring = encodeCommand(
          operation.set,
          setFlag.expiresIn,
          bytes('a'),
          bytes('1'),
          bytes('50'),
        );
        await execute(port, expiring);
        expect(await query(port, get('a'))).toBe('$1');
        await advanceClock(51);
        expect(await query(port, get('a'))).toBe('_');
      }));

    it('reports a status and a wall clock', () =>
      withPort(async ({ port }) => {
        expect(Object.keys(port.status()).length).toBeGreaterThan(0);
        expect(port.wallMs()).toBeGreaterThan(0);
      }));
  });
}
