/** Rate limits on real sockets and files, against a local provider that counts its calls. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { type AnyActorLogic, setup } from 'xstate';
import { freeBasePort } from '../../../cli/freePorts.js';
import { eventually } from '../../../testSupport/eventually.js';
import { replicate } from '../replicate.js';
import { activity } from '../step/activity.js';
import { connect } from './client/nodeConnect.js';
import { startWorker } from './client/nodeWorker.js';
import { serveMachines } from './nodeServeMachines.js';
import { patient, stoppedLater, temporaryFolder } from './testSupport/localServer.fixture.js';

const rate = { limit: 10, periodMs: 1_000 };

function machinesWith(send: AnyActorLogic) {
  const sending = { invoke: { src: 'send', onDone: 'sent', onError: 'failed' } } as const;
  const states = { sending, sent: {}, failed: {} };
  return replicate({
    mail: setup({ actors: { send } }).createMachine({ initial: 'sending', states }),
  });
}

/** The provider accepts ten calls in any second. */
async function startProvider() {
  const provider = { url: '', callCount: 0, acceptedAtMs: [] as number[] };
  const server = createServer((_, response) => {
    const nowMs = performance.now();
    const isAccepted = nowMs - (provider.acceptedAtMs.at(-10) ?? -Infinity) >= 1_000;
    provider.callCount++;
    if (isAccepted) provider.acceptedAtMs.push(nowMs);
    response.writeHead(isAccepted ? 200 : 429, { connection: 'close' }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  provider.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return provider;
}

// A slow machine spreads the calls further, because only one start is in flight at a time.
it('300 jobs succeed with at most 330 calls, on the leader and then on a worker', async () => {
  const provider = await startProvider();
  const send = async (): Promise<void> => {
    if (!(await fetch(provider.url)).ok)
      throw Object.assign(new Error('busy'), { retryAfterMs: 1_000 });
  };
  const machines = machinesWith(activity(send, { rate, retry: { attempts: 5, jitter: 0.2 } }));
  const port = await freeBasePort([0, 1, 2]);
  const servers = Object.fromEntries([0, 1, 2].map((n) => [`s${n}`, `127.0.0.1:${port + n}`]));
  const options = { cluster: 'mail', servers, bootstrap: true, drainMs: 0 };
  const serve = async (id: string) =>
    stoppedLater(await serveMachines(machines, { ...options, id, folder: temporaryFolder() }));
  await Promise.all(Object.keys(servers).map(serve));
  const client = stoppedLater(await connect(Object.values(servers), patient));
  await Promise.all(
    Array.from({ length: 300 }, (_, n) => client.actor('mail', `${n}`).start(patient)),
  );
  for (let count = 30; count <= 300; count += 30) {
    await eventually(() => expect(provider.acceptedAtMs.length).toBeGreaterThanOrEqual(count));
    if (count === 150) await stoppedLater(startWorker(machines, client, { log() {} })).ready;
  }
  await eventually(async () =>
    expect((await machines.count(client)).byState).toEqual({ sent: 300 }),
  );
  expect(provider.callCount).toBeLessThanOrEqual(330);
});
