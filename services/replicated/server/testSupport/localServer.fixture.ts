/** Servers of machines in the test's own process, on real sockets and files. */
import { onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../../actors/testSupport/nodeBuiltins.fixture.js';
import { freeBasePort } from '../../../../cli/freePorts.js';
import { hangTimeoutMs } from '../../../../testSupport/eventually.js';
import type { Replicated } from '../../replicate.js';
import type { MachineServer, ServeMachinesOptions } from '../machineServer.js';
import { serveMachines } from '../nodeServeMachines.js';

export const patient = { timeoutMs: hangTimeoutMs };

export { temporaryFolder };

/** Stops a server, client or worker when the test ends. */
export function stoppedLater<T extends { stop(): Promise<void> }>(resource: T): T {
  onTestFinished(() => resource.stop());
  return resource;
}

/** Returns the options of a cluster of one server, with ports for two groups. */
export async function singleMember(cluster: string) {
  const port = await freeBasePort([0, 1, 10]);
  const servers = { s1: `127.0.0.1:${port}` };
  return { id: 's1', cluster, servers, folder: temporaryFolder(), adminPort: port + 1 };
}

export async function localServer(
  machines: Replicated<any>,
  more: Partial<ServeMachinesOptions> = {},
) {
  const options = { ...(await singleMember('shop')), drainMs: 0, ...more };
  const server: MachineServer = stoppedLater(
    await serveMachines(machines, { ...options, bootstrap: true }),
  );
  return { server, options, address: options.servers!['s1']!, adminPort: options.adminPort! };
}
