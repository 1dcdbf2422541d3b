/** Tests the check that a store belongs to the server that opens it. */
import { describe, expect, it } from 'vitest';
import { logStart } from '../machines/log.js';
import type { Identity, Recovered } from './store/logStore.js';
import { validateIdentity } from './storeOwner.js';

function recovered(identity: Identity | undefined): Recovered {
  const nothing = { votedFor: undefined, snapshot: undefined, entries: [], knownStores: {} };
  return { identity, currentTerm: 0, base: logStart, ...nothing };
}

const own: Identity = { clusterId: 'proof', serverId: 'S1', storeId: 'abc' };

describe('a store', () => {
  it('is accepted if it was bootstrapped for this server and cluster', () => {
    expect(validateIdentity(recovered(own), 'proof', 'S1')).toBeUndefined();
  });

  it('is rejected with advice if it was never bootstrapped', () => {
    const refusal = validateIdentity(recovered(undefined), 'proof', 'S1')!;
    expect(refusal).toMatchObject({ code: 'RAFT_NOT_FOUNDED', outcome: 'notDone' });
    for (const said of ['S1', 'call bootstrapServer']) expect(refusal.message).toContain(said);
  });

  it('is rejected if it belongs to another cluster or server, naming both', () => {
    const wrongs = [
      [{ ...own, clusterId: 'other' }, ['other', 'proof']],
      [{ ...own, serverId: 'S9' }, ['S9', 'S1']],
    ] as const;
    for (const [identity, names] of wrongs) {
      const refusal = validateIdentity(recovered(identity), 'proof', 'S1')!;
      expect(refusal).toMatchObject({ code: 'RAFT_WRONG_CLUSTER', outcome: 'notDone' });
      for (const name of names) expect(refusal.message).toContain(name);
      expect(refusal.message).not.toContain('\n');
    }
  });
});
