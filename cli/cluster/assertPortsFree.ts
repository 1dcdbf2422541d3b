/**
 * Looks whether the ports of `start` are free before anything is founded or started. A port may
 * still be taken a moment later; then the server that misses it says so.
 */
import { probePort } from '../freePorts.js';
import { raftPortOffset } from '../optionValues.js';
import { Refusal } from '../refusal.js';
import { type ClusterPlan, loopback } from './clusterPlan.js';
import { groupAddress } from './groups/groupPorts.js';

/**
 * Rejects with a {@link Refusal} that names the first unavailable port. A port that is taken after
 * this check is reported by its server.
 */
export async function assertPortsFree({ servers }: ClusterPlan, groups = 1): Promise<void> {
  for (const { id, redisPort, raftPort } of servers) {
    await assertPortFree(redisPort, `the Redis clients of server ${id}`);
    for (let groupNumber = 1; groupNumber <= groups; groupNumber++) {
      const purpose = `the Raft traffic of server ${id}`;
      await assertPortFree(
        groupAddress({ host: loopback, port: raftPort }, groupNumber).port,
        purpose,
      );
    }
  }
}

async function assertPortFree(port: number, purpose: string): Promise<void> {
  const error = await probePort(port);
  if (error !== undefined)
    throw new Refusal(portErrorMessage(port, purpose, error), { cause: error });
}

function portErrorMessage(
  port: number,
  purpose: string,
  { code, message }: NodeJS.ErrnoException,
): string {
  const subject = `port ${port} on ${loopback}, needed for ${purpose},`;
  const remedy = `choose others with --port (the ports ${raftPortOffset} above them are used too)`;
  if (code === 'EADDRINUSE')
    return `${subject} is taken by another program; stop that, or ${remedy}`;
  if (code === 'EACCES') return `${subject} may not be opened by this user; ${remedy}`;
  return `${subject} cannot be opened: ${message}; ${remedy}`;
}
