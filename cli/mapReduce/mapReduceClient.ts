/** Converts the command-line options for a cluster that coordinates MapReduce jobs. */
import { addressText } from '../../actors/transport/address.js';
import type { Entrance } from '../../services/mapReduce/node/nodeConnect.js';
import { readTokenFile, tlsPathsOf } from '../cluster/config/securityOptions.js';
import type { JobClusterOptions } from './mapReduceOptions.js';

/** Throws a `CliError` if the token file is unreadable. */
export function connectionOptionsOf(options: JobClusterOptions): Entrance {
  const tls = tlsPathsOf(options);
  return {
    servers: options.cluster.map(addressText),
    cluster: options.clusterName,
    token: readTokenFile(options.clientTokenFile) ?? (tls ? undefined : options.password),
    tls,
    plainTextBeyondLoopback: options.plainTextBeyondLoopback,
  };
}
