/** Tests the initialization of a store before a server's first start. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../properties/support/manualClock.js';
import { foundServer, joinServer } from './foundServer.js';
import type { Recovered } from './store/logStore.js';
import { memoryStore } from './store/memoryStore.js';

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
        'the store holds server d of cluster main, a joining server; ' + 'choose another one for e of main',
      ),
    );
    await expect(settled(joinServer({ ...main, cluster: 'c', store }))).rejects.toMatchObject(
      wrongCluster(
        'the store holds server d of cluster main, a joining server; choose another one for d of c',
      ),
    );
    expect((await recovered()).identity).toEqual(identity);
  });

  it('cannot be bootstrapped, nor can a bootstrapped store join', async () => {
    const servers = { d: 'd', e: 'e' };
    const bootstrapped = emptyStore();
    await bootstrapped.settled(foundServer({ ...main, servers, store: bootstrapped.store }));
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
      joining.settled(foundServer({ ...main, servers, store: joining.store })),
    ).rejects.toMatchObject({ code: 'RAFT_WRONG_CLUSTER' });
  });
});
