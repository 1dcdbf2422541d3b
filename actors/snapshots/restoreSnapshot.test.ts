/** Tests that restoring is atomic, and incremental if the state machine supports it. */
import { describe, expect, it } from 'vitest';
import { noConfiguration } from '../../machines/state/configuration.js';
import type { LogBase } from '../../machines/state/log.js';
import { stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import { WatchedStore } from '../../testSupport/harnesses/watchedStore.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { slow } from '../../testSupport/sampling.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import type { SnapshotHead } from '../applying/snapshotContent.js';
import { memoryStore } from '../store/memoryStore.js';
import { restoreSnapshot } from './restoreSnapshot.js';
import { SnapshotDamaged } from './snapshotDecoder.js';
import { encodeSnapshot } from './snapshotFormat.js';

const base: LogBase = { index: 7, term: 2, stampMs: 3 };
const stateBytes = 600_000; // read in three chunks

function snapshotBytes(): Uint8Array {
  const state = [Uint8Array.from({ length: stateBytes }, (_, i) => i % 251)];
  const sessions = [{ id: 4, touchedMs: 2, firstUnacknowledged: 1, answers: new Map() }];
  const content = { base, configuration: noConfiguration, sessions, state };
  const chunks = [...encodeSnapshot(content)];
  const encoded = new Uint8Array(chunks.reduce((length, chunk) => length + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    encoded.set(chunk, offset);
    offset += chunk.length;
  }
  return encoded;
}

/** Returns a one-shot and an incremental state machine that record the chunks they receive. */
function createStateMachines() {
  const restored: Uint8Array[] = [];
  const steps: string[] = [];
  const atOnce = stateMachineOf({
    restore(chunks) {
      for (const chunk of chunks) restored.push(chunk);
    },
  });
  const pushed: Uint8Array[] = [];
  const inSteps: BytesStateMachine = {
    ...atOnce,
    beginRestore: () => ({
      push(chunk) {
        pushed.push(chunk.slice());
        steps.push('push');
      },
      finish() {
        restored.push(...pushed);
        steps.push('finish');
      },
    }),
  };
  return { restored, steps, atOnce, inSteps };
}

function startRestoring(
  stateMachine: BytesStateMachine,
  bytes = snapshotBytes(),
  isSynchronous = false,
) {
  const clock = new ManualClock();
  const deferStore = (run: () => void) => (isSynchronous ? run() : clock.defer(run));
  const store = new WatchedStore(memoryStore({ defer: deferStore }));
  store.putSnapshot(base, [bytes], () => clock.settle());
  const results: [Error | undefined, SnapshotHead | undefined][] = [];
  const sizes: (number | undefined)[] = [];
  const cancellation = { isCancelled: false };
  const defer = (run: () => void) => clock.defer(run);
  const isCancelled = () => cancellation.isCancelled;
  const options = { store, stateMachine, base, defer, isCancelled };
  const start = () =>
    restoreSnapshot(options, (error, restored) => {
      results.push([error, restored?.head]);
      sizes.push(restored?.bytes);
    });
  return { clock, store, results, sizes, cancellation, start };
}

function lengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((length, chunk) => length + chunk.length, 0);
}

describe('restoring', () => {
  it('passes the whole state to a one-shot state machine, and returns the head', () => {
    const { restored, atOnce } = createStateMachines();
    const { clock, store, results, sizes, start } = startRestoring(atOnce);
    start();
    clock.settle();
    expect(results).toHaveLength(1);
    expect(sizes).toEqual([snapshotBytes().length]);
    const [error, head] = results[0]!;
    expect(error).toBeUndefined();
    expect(head).toMatchObject({ base, sessions: [{ id: 4, touchedMs: 2 }] });
    expect(lengthOf(restored)).toBe(stateBytes);
    // Each chunk has its own buffer, so later chunks did not overwrite it.
    expect(restored.map((chunk) => chunk[0])).toEqual(restored.map((_, i) => (i * 65_536) % 251));
    expect(store.openSnapshots).toBe(0);
  });

  it('yields to the event loop between chunks', slow, () => {
    for (const isSynchronous of [false, true]) {
      const { restored, steps, inSteps } = createStateMachines();
      const harness = startRestoring(inSteps, snapshotBytes(), isSynchronous);
      const { clock, store, results, start } = harness;
      start();
      const pushes = [steps.length];
      while (clock.deferred > 0) {
        const before = steps.length;
        clock.turn();
        if (steps.length > before) pushes.push(steps.length - before);
      }
      expect(pushes.length).toBeGreaterThanOrEqual(3);
      expect(Math.max(...pushes)).toBeLessThanOrEqual(5); // 256 KiB in frames of 64 KiB
      expect(steps.at(-1)).toBe('finish');
      expect(lengthOf(restored)).toBe(stateBytes);
      expect([results.length, store.openSnapshots]).toEqual([1, 0]);
    }
  });

  it('reports corruption, and leaves the state unchanged', () => {
    const encoded = snapshotBytes();
    for (const offset of [3, 60, 70_000, encoded.length - 1]) {
      for (const kind of ['atOnce', 'inSteps'] as const) {
        const stateMachines = createStateMachines();
        const damaged = encoded.with(offset, encoded[offset]! ^ 1);
        const { clock, store, results, start } = startRestoring(stateMachines[kind], damaged);
        start();
        clock.settle();
        expect(results).toEqual([[expect.any(SnapshotDamaged), undefined]]);
        expect([stateMachines.restored.length, store.openSnapshots]).toEqual([0, 0]);
      }
    }
  });

  it('reports truncation, and leaves the state unchanged', () => {
    const encoded = snapshotBytes();
    const { restored, inSteps } = createStateMachines();
    const { clock, results, start } = startRestoring(inSteps, encoded.slice(0, -20));
    start();
    clock.settle();
    expect(results).toEqual([[expect.any(SnapshotDamaged), undefined]]);
    expect(restored).toEqual([]);
  });

  it('reports errors of the disk and of the state machine', slow, () => {
    for (const call of ['openSnapshot', 'read'] as const) {
      const { clock, store, results, start } = startRestoring(createStateMachines().atOnce);
      store.failing.add(call);
      start();
      clock.settle();
      expect(results).toEqual([[new Error(`${call} failed`), undefined]]);
      expect(store.openSnapshots).toBe(0);
    }
    const stateMachine = stateMachineOf({
      restore() {
        throw new Error('from another release');
      },
    });
    const { clock, store, results, start } = startRestoring(stateMachine);
    start();
    clock.settle();
    expect(results).toEqual([[new Error('from another release'), undefined]]);
    expect(store.openSnapshots).toBe(0);
  });

  it('can be cancelled at any tick, keeping the old state and no open files', slow, () => {
    for (let turns = 0; turns < 8; turns++) {
      const { restored, inSteps } = createStateMachines();
      const { clock, store, cancellation, results, start } = startRestoring(inSteps);
      start();
      for (let turn = 0; turn < turns && clock.deferred > 0; turn++) clock.turn();
      const isDone = results.length > 0;
      cancellation.isCancelled = true;
      clock.settle();
      expect(restored.length > 0).toBe(isDone);
      expect(results).toHaveLength(1);
      expect([results[0]![0] === undefined, store.openSnapshots]).toEqual([isDone, 0]);
    }
  });
});
