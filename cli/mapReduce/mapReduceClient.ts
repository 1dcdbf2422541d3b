/** Connects to a cluster that coordinates MapReduce jobs, using the command-line options. */

import { addressText } from '../../actors/transport/address.js';
import {
  connectTo,
  type Entrance,
  type JobsConnection,
} from '../../services/mapReduce/node/nodeConnect.js';
import { throwAsCliError } from '../cliError.js';
import { readTokenFile, tlsPathsOf } from '../cluster/config/securityOptions.js';
import type { JobClusterOptions } from './mapReduceOptions.js';

/** Builds the options for `connectTo`. Throws a `CliError` if the token file is unreadable. */
export function connectionOptionsOf(options: JobClusterOptions): Entrance {
  return {
    servers: options.cluster.map(addressText),
    cluster: options.clusterName,
    token: readTokenFile(options.clientTokenFile),
    tls: tlsPathsOf(options),
    plainTextBeyondLoopback: options.plainTextBeyondLoopback,
  };
}

/** Creates a client that connects on its first request. Throws a `CliError` for invalid options. */
export function mapReduceClient(options: JobClusterOptions): JobsConnection {
  const connectionOptions = connectionOptionsOf(options);
  try {
    return connectTo(connectionOptions);
  } catch (error) {
    return throwAsCliError(error);
  }
}
