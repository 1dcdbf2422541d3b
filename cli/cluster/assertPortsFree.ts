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
    await assertFree(redisPort, `the Redis clients of server ${id}`);
    for (let number = 1; number <= groups; number++) {
      const whose = `the Raft traffic of server ${id}`;
      await assertFree(groupAddress({ host: loopback, port: raftPort }, number).port, whose);
    }
  }
}

async function assertFree(port: number, whose: string): Promise<void> {
  const error = await probePort(port);
  if (error !== undefined) throw new Refusal(explanation(port, whose, error), { cause: error });
}

function explanation(
  port: number,
  whose: string,
  { code, message }: NodeJS.ErrnoException,
): string {
  const where = `port ${port} on ${loopback}, needed for ${whose},`;
  const remedy = `choose others with --port (the ports ${raftPortOffset} above them are used too)`;
  if (code === 'EADDRINUSE') return `${where} is taken by another program; stop that, or ${remedy}`;
  if (code === 'EACCES') return `${where} may not be opened by this user; ${remedy}`;
  return `${where} cannot be opened: ${message}; ${remedy}`;
}
