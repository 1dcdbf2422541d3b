import { describe, expect, it } from 'vitest';
import { WalHarness } from '../../testSupport/walHarness.fixture.js';

describe('a disk that fails', () => {
  for (const kind of ['write', 'sync'] as const) {
    it(`stops the store permanently when a ${kind} fails`, () => {
      const harness = new WalHarness();
      harness.append(10);
      harness.run();
      harness.operations.length = 0;
      harness.fault = (operation) =>
        operation === kind ? new Error('the disk failed') : undefined;
      harness.append(10);
      harness.append(10);
      harness.run();
      harness.fault = () => undefined;
      harness.append(10);
      harness.store.remember('s2', 'store-2');
      harness.run();
      expect(harness.events).toEqual([1, 'the disk failed']);
      expect(harness.operations.filter((name) => name.startsWith(kind)).length).toBe(1);
    });
  }

  it('is reported to a listener that is set later', () => {
    const harness = new WalHarness();
    harness.fault = () => new Error('the disk failed');
    harness.append(10);
    harness.run();
    const errors: string[] = [];
    const failed = (error: Error): number => errors.push(error.message);
    harness.store.listen({ persisted: () => {}, failed, room: () => {} });
    expect(errors).toEqual(['the disk failed']);
  });

  it('does not block closing', () => {
    const harness = new WalHarness();
    harness.fault = () => new Error('the disk failed');
    harness.append(10);
    harness.append(10);
    let isClosed = false;
    harness.store.close(() => {
      isClosed = true;
    });
    harness.run();
    expect(isClosed).toBe(true);
  });
});

describe('an entry that cannot be encoded', () => {
  it('stops the store before any of its bytes are written', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.run();
    harness.append(10);
    harness.appendUnencodable();
    harness.append(10);
    harness.run();
    expect(harness.events).toEqual([1, expect.stringContaining('0.5')]);
    expect(harness.recoveredIndexes).toEqual([1, 2]);
  });

  it('is reported once, even if the disk fails afterwards', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.appendUnencodable();
    harness.fault = () => new Error('the disk failed');
    harness.run();
    expect(harness.events).toEqual([expect.stringContaining('0.5')]);
  });
});
