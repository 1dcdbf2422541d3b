/** Tests the check that a store belongs to the server that opens it. */
import { describe, expect, it, vi } from 'vitest';
import { logStart } from '../../machines/state/log.js';
import type { Identity, Recovered } from '../store/logStore.js';
import { Startup, validateIdentity } from './startup.js';

function recovered(identity: Identity | undefined): Recovered {
  const emptyState = { votedFor: undefined, snapshot: undefined, entries: [], knownStores: {} };
  return { identity, currentTerm: 0, base: logStart, ...emptyState };
}

const ownIdentity: Identity = { clusterId: 'proof', serverId: 'S1', storeId: 'abc' };

describe('a store', () => {
  it('is accepted if it was bootstrapped for this server and cluster', () => {
    expect(validateIdentity(recovered(ownIdentity), 'proof', 'S1')).toBeUndefined();
  });

  it('is rejected with advice if it was never bootstrapped', () => {
    const error = validateIdentity(recovered(undefined), 'proof', 'S1')!;
    expect(error).toMatchObject({ code: 'RAFT_NOT_FOUNDED', outcome: 'notDone' });
    for (const fragment of ['S1', 'call bootstrapServer'])
      expect(error.message).toContain(fragment);
  });

  it('is rejected if it belongs to another cluster or server, naming both', () => {
    const mismatches = [
      [{ ...ownIdentity, clusterId: 'other' }, ['other', 'proof']],
      [{ ...ownIdentity, serverId: 'S9' }, ['S9', 'S1']],
    ] as const;
    for (const [identity, names] of mismatches) {
      const error = validateIdentity(recovered(identity), 'proof', 'S1')!;
      expect(error).toMatchObject({ code: 'RAFT_WRONG_CLUSTER', outcome: 'notDone' });
      for (const name of names) expect(error.message).toContain(name);
      expect(error.message).not.toContain('\n');
    }
  });
});

it.each([0, 1])('a server that is stopped during step %i of its start goes no further', (step) => {
  const [open, restoreAtStartup, isStopped, done] = [vi.fn(), vi.fn(), vi.fn(), vi.fn()];
  new Startup({
    id: 'S1',
    clusterId: 'proof',
    store: { open },
    snapshots: { restoreAtStartup },
    isStopped,
  } as never).start(done);
  isStopped.mockReturnValue(step === 0);
  open.mock.lastCall![0](undefined, { ...recovered(ownIdentity), snapshot: logStart });
  isStopped.mockReturnValue(true);
  restoreAtStartup.mock.lastCall?.[1]();
  expect(restoreAtStartup).toHaveBeenCalledTimes(step);
  expect(done.mock.calls).toEqual([[new Error('server S1 was stopped while it started')]]);
});
