import { describe, expect, it, vi } from 'vitest';
import { SectorDisk } from '../../../sim/disks/disk.js';
import { entry, identity, nonZeroBytes } from '../../testSupport/walHistory.fixture.js';
import type { Identity, Recovered } from '../logStore.js';
import { StoreDamaged } from '../logStore.js';
import { segmentName } from './walFormat.js';
import { encodeIdentity } from './walIdentity.js';
import { walStore } from './walStore.js';

const segmentBytes = 2048;
const initialEntries = [entry(1, 1, nonZeroBytes(600))];

/** Returns a disk that runs `count` operations and then hangs. */
function limitedDisk(count: number) {
  const disk = new SectorDisk((_kind, _file, run) => {
    if (limit.left-- > 0) run();
  });
  const limit = { left: count };
  return { disk, limit };
}

function openStore(disk: SectorDisk): Recovered | Error {
  let result: Recovered | Error | undefined;
  disk.kill();
  walStore({ disk, segmentBytes }).open((error, recovered) => {
    result = error ?? recovered;
  });
  return result!;
}

function bootstrap(
  disk: SectorDisk,
  storeIdentity: Identity = identity,
): 'bootstrapped' | Error | undefined {
  let result: 'bootstrapped' | Error | undefined;
  disk.kill();
  const store = walStore({ disk, segmentBytes });
  store.open(() =>
    store.found(storeIdentity, 1, initialEntries, (error) => (result = error ?? 'bootstrapped')),
  );
  return result;
}

describe('bootstrap', () => {
  it('is either complete or repeatable after a crash at any point', () => {
    const seen = new Set<string>();
    for (let count = 0; count < 20; count++) {
      for (const keep of [() => false, () => true, (_: string, sector: number) => sector > 1]) {
        const { disk, limit } = limitedDisk(count);
        const result = bootstrap(disk);
        disk.crash(keep);
        limit.left = 1_000;
        const recovered = openStore(disk) as Recovered;
        const { identity: recoveredIdentity, entries, currentTerm } = recovered;
        seen.add(String(recoveredIdentity?.storeId));
        if (recoveredIdentity === undefined) {
          expect(result).toBeUndefined();
          const otherIdentity = { ...identity, storeId: 'store-2' };
          expect(bootstrap(disk, otherIdentity)).toBe('bootstrapped');
          expect((openStore(disk) as Recovered).identity).toEqual(otherIdentity);
        } else {
          expect([recoveredIdentity, currentTerm, entries]).toEqual([identity, 1, initialEntries]);
        }
      }
    }
    expect(seen).toEqual(new Set(['undefined', identity.storeId]));
  });

  it('reports a failure of any operation, and can be retried', () => {
    const results: string[] = [];
    for (let failing = 0; failing < 20; failing++) {
      let count = 0;
      const disk = new SectorDisk(
        (_kind, _file, run) => run(),
        'disk',
        () => (count++ === failing ? new Error('full') : undefined),
      );
      const result = bootstrap(disk);
      results.push(String(result));
      count = 100;
      if (result instanceof Error) expect(bootstrap(disk)).toBe('bootstrapped');
      expect((openStore(disk) as Recovered).entries).toEqual(initialEntries);
    }
    const failures = results.indexOf('bootstrapped');
    expect(failures).toBeGreaterThan(3);
    expect(results.slice(0, failures)).toEqual(Array(failures).fill('Error: full'));
    expect(results.slice(failures)).toEqual(Array(20 - failures).fill('bootstrapped'));
  });

  it('rejects ids that are too long for the segment header', () => {
    const { disk } = limitedDisk(1_000);
    const result = bootstrap(disk, { ...identity, clusterId: 'ä'.repeat(101) });
    expect(String(result)).toMatch(/at most 200 bytes; choose shorter ones/);
    const longest = { ...identity, clusterId: 'ä'.repeat(100), storeId: 'x'.repeat(200) };
    expect(bootstrap(disk, longest)).toBe('bootstrapped');
    expect((openStore(disk) as Recovered).identity?.clusterId).toBe('ä'.repeat(100));
  });

  it('does not mistake a log that lost its identity for an empty folder', () => {
    const { disk } = limitedDisk(1_000);
    bootstrap(disk);
    disk.kill();
    const store = walStore({ disk, segmentBytes });
    store.open(() => {});
    const vote = { currentTerm: 2, votedFor: 's1', isVote: true, entries: [] };
    store.append({ number: 1, ...vote });
    disk.remove('identity', () => {});
    const error = openStore(disk);
    expect(error).toBeInstanceOf(StoreDamaged);
    expect((error as Error).message).toContain(
      'simulated disk/identity, byte 0: the file is missing',
    );
  });

  it('does not mistake a damaged log without identity for an interrupted bootstrap', () => {
    const { disk } = limitedDisk(1_000);
    bootstrap(disk);
    disk.remove('identity', () => {});
    disk.read(segmentName(1), (_error, bytes) => {
      disk.replace(segmentName(1), bytes.with(100, 1), () => {});
    });
    expect(openStore(disk)).toBeInstanceOf(StoreDamaged);
  });

  it('destroys nothing if the folder was not opened, or failed to open', () => {
    const { disk } = limitedDisk(1_000);
    bootstrap(disk);
    disk.remove(segmentName(2), () => {});
    disk.read(segmentName(1), (_error, before) => {
      disk.kill();
      const store = walStore({ disk, segmentBytes });
      const results: (Error | undefined)[] = [];
      store.found(identity, 1, initialEntries, (error) => results.push(error));
      disk.replace('identity', new Uint8Array(9), () => {});
      store.open((error) => results.push(error));
      store.found(identity, 1, initialEntries, (error) => results.push(error));
      expect(results).toEqual([expect.any(Error), expect.any(StoreDamaged), expect.any(Error)]);
      expect(results[0]?.message).toContain('is not known to be empty; choose another folder');
      disk.read(segmentName(1), (_failure, after) => expect(after).toEqual(before));
    });
    expect.assertions(3);
  });

  it('leaves a log that is rejected with the identity of another store', () => {
    const { disk } = limitedDisk(1_000);
    bootstrap(disk);
    disk.replace('identity', encodeIdentity({ ...identity, storeId: 'other' }), () => {});
    expect((openStore(disk) as Error).message).toMatch(
      /belongs to store store-1 of proof, the folder to other/,
    );
    for (const name of [segmentName(1), segmentName(2)]) disk.remove(name, () => {});
    expect((openStore(disk) as Error).message).toContain(
      `${segmentName(1)}, byte 0: the bootstrap batch`,
    );
  });
});

it.each(['list', 'remove'] as const)(
  'a bootstrap fails if it cannot %s the leftovers of another',
  (method) => {
    const { disk } = limitedDisk(Infinity);
    disk.replace(segmentName(1), new Uint8Array(), () => {});
    const [store, error, done] = [walStore({ disk, segmentBytes }), new Error('EIO'), vi.fn()];
    store.open(() => {});
    vi.spyOn(disk, method).mockImplementationOnce((...args: any[]) => args.at(-1)(error, []));
    store.found(identity, 1, initialEntries, done);
    expect(done.mock.calls).toEqual([[error]]);
    expect(openStore(disk)).toHaveProperty('identity', undefined);
  },
);

it('a store continues the log of its bootstrap, and refuses a second one', () => {
  const [{ disk }, done] = [limitedDisk(Infinity), vi.fn()];
  const store = walStore({ disk, segmentBytes, segmentRecordsMax: 1 });
  store.open(() => store.found(identity, 1, initialEntries, done));
  store.remember('s2', 'store-2');
  store.found(identity, 1, [], done);
  expect(done.mock.calls.join()).toMatch(/^,.*already bootstrapped/u);
  expect(openStore(disk)).toMatchObject({
    entries: [{ index: 1 }],
    knownStores: { s2: 'store-2' },
  });
});

it('a store does not close during its bootstrap', () => {
  const [{ disk, limit }, closed] = [limitedDisk(Infinity), vi.fn()];
  const store = walStore({ disk, segmentBytes });
  store.open(() => {});
  limit.left = 0;
  store.found(identity, 1, initialEntries, () => {});
  store.close(closed);
  expect(closed).not.toHaveBeenCalled();
});
