import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createCluster } from '../../../../actors/cluster.js';
import { encodeBackupRequest } from '../../../../actors/routing/backupRequests.js';
import { internalsOf } from '../../../../actors/server.js';
import type { ForwardAnswer } from '../../../../actors/transport/transport.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { replicate } from '../../replicate.js';

it('the pause of a backup reports an index that no later seal exceeds', async () => {
  const counter = createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  });
  const machines = replicate({ counter });
  const cluster = await createCluster({ servers: 3, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  // An id needs a recent feature level, so this waits until the log has seals.
  await machines.actor(cluster, 'counter', 'k').execute({ type: 'add' }, { id: 'first' });
  const leader = cluster.leader()!;
  const { actor, port } = internalsOf(leader);
  const pausing = new Promise<ForwardAnswer>((resolve) => {
    port.request(encodeBackupRequest({ type: 'pause', id: 'backup', ms: 2_000 }), resolve);
  });
  // The second event is appended while the first is in flight, so its seal comes later.
  for (let n = 0; n < 2; n++) {
    leader.propose({ machine: 'counter', key: 'k', event: { type: 'add' } });
    actor.flush();
  }
  const response = await pausing;
  await eventually(() => expect(actor.lastApplied).toBe(actor.lastIndex));
  expect(response).toMatchObject({ type: 'done', index: actor.lastIndex });
});
