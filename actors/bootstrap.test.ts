/** Tests the initialization of a store, for an initial member and for a joining server. */
import { describe, expect, it } from 'vitest';
import { configuration, decodeConfiguration } from '../machines/state/configuration.js';
import { noSnapshot } from '../machines/state/context.js';
import { ManualClock } from '../testSupport/manualClock.js';
import { systemRandom } from './basics/random.js';
import {
  bootstrapFingerprint,
  bootstrapServer,
  bootstrapStore,
  firstEntry,
  joinServer,
  randomStoreId,
  recoveredConfiguration,
  recoveredFingerprint,
} from './bootstrap.js';
import type { LogStore, Recovered } from './store/logStore.js';
import { memoryStore } from './store/memoryStore.js';

const servers = { a: '127.0.0.1:7101', b: '127.0.0.1:7102', c: '127.0.0.1:7103' };

function openStore(store: LogStore): Recovered {
  let result: Recovered | undefined;
  store.open((error, recovered) => {
    expect(error).toBeUndefined();
    result = recovered;
  });
  return result!;
}

/** Bootstraps a store, and returns it with the callback's results. */
function bootstrappedStore(serverId: string, addresses: Record<string, string> = servers) {
  const clock = new ManualClock();
  const store = memoryStore({ defer: (run) => clock.defer(run) });
  openStore(store);
  const results: (Error | undefined)[] = [];
  const spec = { clusterId: 'proof', serverId, servers: addresses };
  bootstrapStore(store, spec, systemRandom(), (error) => results.push(error));
  clock.settle();
  return { store, endings: results, founding: spec };
}

describe('bootstrap', () => {
  it('writes the server’s identity and a first entry in term 1', () => {
    const { store, endings: results } = bootstrappedStore('b');
    expect(results).toEqual([undefined]);
    const { identity, currentTerm, votedFor, entries } = openStore(store);
    expect(identity).toMatchObject({ clusterId: 'proof', serverId: 'b' });
    expect(identity!.storeId).toMatch(/^[0-9a-f]{24}$/);
    // The first leader is elected in term 2, so no leader owns this entry.
    expect({ currentTerm, votedFor }).toEqual({ currentTerm: 1, votedFor: undefined });
    expect(entries).toMatchObject([{ index: 1, term: 1, kind: 'configuration', stampMs: 0 }]);
  });

  it('gives every server the same first entry, regardless of address order', () => {
    const { c, a, b } = servers;
    expect(firstEntry({ c, a, b })).toEqual(firstEntry(servers));
    const entriesOf = (id: string) => openStore(bootstrappedStore(id).store).entries;
    expect(entriesOf('a')).toEqual(entriesOf('c'));
  });

  it('makes every server a voter at its given address', () => {
    const { index, bytes } = firstEntry(servers);
    const { members, outgoing, voters } = decodeConfiguration(index, bytes);
    expect(members.map(({ id, address, role }) => [id, address, role])).toEqual([
      ['a', '127.0.0.1:7101', 'voter'],
      ['b', '127.0.0.1:7102', 'voter'],
      ['c', '127.0.0.1:7103', 'voter'],
    ]);
    expect(outgoing).toEqual([]);
    expect(voters).toEqual([['a', 'b', 'c']]);
  });

  it('gives each store a unique id, so that a wiped folder can be detected', () => {
    const names = new Set(
      ['a', 'b', 'a'].map((id) => openStore(bootstrappedStore(id).store).identity!.storeId),
    );
    expect(names.size).toBe(3);
  });

  it('fails if the store is already bootstrapped', () => {
    const { store, founding: spec } = bootstrappedStore('a');
    const { storeId } = openStore(store).identity!;
    const errors: (Error | undefined)[] = [];
    bootstrapStore(store, spec, systemRandom(), (error) => errors.push(error));
    expect(errors[0]?.message).toContain('already bootstrapped');
    expect(openStore(store).identity!.storeId).toBe(storeId);
  });
});

describe('a store’s bootstrap fingerprint', () => {
  const fingerprintOf = (recovered: Recovered) =>
    recoveredFingerprint(recovered, recoveredConfiguration(recovered, noSnapshot));

  it('lists the initial members, regardless of their addresses', () => {
    const moved = { c: 'c:1', b: 'b:1', a: 'a:1' };
    const names = [bootstrappedStore('a'), bootstrappedStore('b', moved)].map(({ store }) =>
      fingerprintOf(openStore(store)),
    );
    expect(names).toEqual(['a,b,c', 'a,b,c']);
    expect(fingerprintOf(openStore(bootstrappedStore('a', { a: 'a:1' }).store))).toBe('a');
  });

  it('is derived from the log or snapshot if the identity lacks it', () => {
    const recovered = openStore(bootstrappedStore('a').store);
    const old = { ...recovered, identity: { ...recovered.identity!, founding: undefined } };
    expect(fingerprintOf(old)).toBe('a,b,c');
    const latest = recoveredConfiguration(recovered, noSnapshot);
    const snapshot = { ...noSnapshot, configuration: latest };
    expect(recoveredConfiguration({ ...old, entries: [] }, snapshot)).toBe(latest);
  });

  it('is unchanged by membership changes', () => {
    const { identity } = openStore(bootstrappedStore('a').store);
    const old = {
      ...openStore(bootstrappedStore('a').store),
      identity: { ...identity!, founding: undefined },
    };
    const later = configuration(9, [], [], { founding: 'a,b,c', level: 3 });
    expect(recoveredFingerprint(old, later)).toBe('a,b,c');
  });

  it('is unique for each set of ids, and bounded in length', () => {
    const sets = [['a,b'], ['a', 'b'], ['a%2Cb'], ['a'], []];
    expect(new Set(sets.map(bootstrapFingerprint)).size).toBe(sets.length);
    const many = Array.from({ length: 100 }, (_, i) => `server-${'x'.repeat(40)}-${i}`);
    expect(bootstrapFingerprint(many).length).toBeLessThan(600);
    expect(bootstrapFingerprint(many)).not.toBe(bootstrapFingerprint(many.slice(0, 99)));
  });
});

describe('a random store id', () => {
  it('is 96 random bits in hexadecimal', () => {
    const always = (number: number) => ({ integer: () => number });
    expect(randomStoreId(always(0))).toBe('0'.repeat(24));
    expect(randomStoreId(always(2 ** 24 - 1))).toBe('f'.repeat(24));
  });
});

const main = { id: 'd', cluster: 'main' };
const wrongCluster = (message: string) => ({
  code: 'RAFT_WRONG_CLUSTER',
  outcome: 'notDone',
  message,
});

/** Returns an empty store, with helpers to await its initialization and read it back. */
function emptyStore() {
  const clock = new ManualClock();
  const store = memoryStore({ defer: (run) => clock.defer(run) });
  const settled = async (initialization: Promise<void>) => {
    clock.settle();
    await initialization;
  };
  const recovered = () => new Promise<Recovered>((resolve) => store.open((_, r) => resolve(r)));
  return { store, settled, recovered };
}

describe('a joining server’s store', () => {
  it('has an identity, but no log, term or bootstrap fingerprint', async () => {
    const { store, settled, recovered } = emptyStore();
    await settled(joinServer({ ...main, store }));
    const { identity, currentTerm, entries } = await recovered();
    expect(identity).toEqual({
      clusterId: 'main',
      serverId: 'd',
      storeId: expect.stringMatching(/^[0-9a-f]{24}$/u),
    });
    expect({ currentTerm, entries }).toEqual({ currentTerm: 0, entries: [] });
  });

  it('can be initialized again only for the same server', async () => {
    const { store, settled, recovered } = emptyStore();
    await settled(joinServer({ ...main, store }));
    await settled(joinServer({ ...main, store }));
    const { identity } = await recovered();
    store.close(() => {});
    await expect(settled(joinServer({ ...main, id: 'e', store }))).rejects.toMatchObject(
      wrongCluster(
        'the store holds server d of cluster main, a joining server; ' +
          'choose another one for e of main',
      ),
    );
    await expect(settled(joinServer({ ...main, cluster: 'c', store }))).rejects.toMatchObject(
      wrongCluster(
        'the store holds server d of cluster main, a joining server; choose another one for d of c',
      ),
    );
    expect((await recovered()).identity).toEqual(identity);
  });

  it('is left unchanged by a bootstrap once it has a leader’s term', async () => {
    const { store, settled, recovered } = emptyStore();
    await recovered();
    const identity = { clusterId: 'main', serverId: 'd', storeId: 'x' };
    await settled(new Promise((done) => store.found(identity, 2, [], () => store.close(done))));
    await settled(bootstrapServer({ ...main, servers: { d: 'd' }, store }));
    expect(await recovered()).toMatchObject({ identity, currentTerm: 2, entries: [] });
  });

  it('cannot be bootstrapped, nor can a bootstrapped store join', async () => {
    const servers = { d: 'd', e: 'e' };
    const bootstrapped = emptyStore();
    await bootstrapped.settled(bootstrapServer({ ...main, servers, store: bootstrapped.store }));
    await expect(
      bootstrapped.settled(joinServer({ ...main, store: bootstrapped.store })),
    ).rejects.toMatchObject(
      wrongCluster(
        'the store holds server d of cluster main, with d,e; choose another one for d of main',
      ),
    );
    const joining = emptyStore();
    await joining.settled(joinServer({ ...main, store: joining.store }));
    await expect(
      joining.settled(bootstrapServer({ ...main, servers, store: joining.store })),
    ).rejects.toMatchObject({ code: 'RAFT_WRONG_CLUSTER' });
  });
});

it('bootstrap rejects with the error of a store that cannot be opened', async () => {
  const error = new Error('the folder is locked');
  const store = { open: (done: (error: Error) => void) => done(error) } as never;
  await expect(bootstrapServer({ id: 'a', cluster: 'proof', servers, store })).rejects.toBe(error);
});

it('a fingerprint of up to 500 characters is not abbreviated', () => {
  expect(bootstrapFingerprint(['a'.repeat(500)])).toBe('a'.repeat(500));
});
