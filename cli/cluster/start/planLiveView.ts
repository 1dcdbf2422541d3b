/**
 * The live view that `raftchart start` serves without `--http`.
 *
 * The view never keeps a cluster from starting. A cluster that has any secret gets no view unless
 * it asks for one: metrics and probes demand no secret, and neither an ACL file nor a certificate
 * would close the page.
 */
import { addressText } from '../../../actors/transport/address.js';
import { probePort } from '../../freePorts.js';
import { liveViewPortOffset } from '../../optionValues.js';
import { type ClusterPlan, loopback } from '../config/localClusterLayout.js';
import type { ServerSettings } from '../serve/serverProcess.js';

/** Returns the plan with the addresses of its views, and a line about them for the user. */
export async function planLiveView(
  plan: ClusterPlan,
  settings: ServerSettings,
): Promise<{ readonly plan: ClusterPlan; readonly line?: string }> {
  const [first] = plan.servers;
  if (first?.http !== undefined)
    return { plan, line: `raftchart: live view at http://${addressText(first.http)}/` };
  const { password, httpToken, clientTokenFile, aclFile, redisTlsCert } = settings;
  const hasSecret = [password, httpToken, clientTokenFile, aclFile, redisTlsCert].some(Boolean);
  if (first === undefined || hasSecret) return { plan };
  const servers = plan.servers.map((server) => ({
    ...server,
    http: { host: loopback, port: server.redisPort + liveViewPortOffset },
  }));
  // A server that has joined later may have any ports, and does not listen on them yet.
  const ownPorts = servers.flatMap(({ redisPort, raftPort }) => [redisPort, raftPort]);
  for (const { port } of servers.map(({ http }) => http)) {
    if (port <= 65_535 && !ownPorts.includes(port) && (await probePort(port)) === undefined)
      continue;
    const line = `raftchart: no live view, as port ${port} is not free; choose another with --http`;
    return { plan, line };
  }
  return planLiveView({ ...plan, servers }, settings);
}
