/**
 * `raftchart mapreduce serve`: runs one server of a cluster that coordinates jobs. A cluster
 * replicates only one state machine, so this command is separate from the key-value store's
 * `raftchart serve`.
 */

import { createServer } from '../../actors/server.js';
import { directoryStore } from '../../actors/store/nodeDirectoryStore.js';
import { addressText } from '../../actors/transport/address.js';
import { tcpTransport } from '../../actors/transport/tcp/nodeTcpTransport.js';
import { tlsFiles } from '../../actors/transport/tcp/nodeTls.js';
import { mapReduceMachines } from '../../services/mapReduce/mapReduceMachines.js';
import { CliError, throwAsCliError } from '../cliError.js';
import { assertBootstrapped } from '../cluster/config/dataFolder.js';
import { readTokenFile, tlsPathsOf } from '../cluster/config/securityOptions.js';
import { bootstrapFolder } from '../cluster/serve/init.js';
import { StopSignals } from '../terminal/stopSignals.js';
import type { MapReduceServeOptions } from './mapReduceOptions.js';

/** Runs the server until it is stopped. Rejects with a {@link CliError} on failure. */
export async function mapReduceServe(options: MapReduceServeOptions): Promise<void> {
  const { id, cluster, servers, data } = options;
  const transport = transportOf(options);
  if (options.bootstrap === true) await bootstrapFolder(options);
  else await assertBootstrapped(options);
  const name = `server ${id} of cluster ${cluster}`;
  const store = directoryStore(data, (line) => console.error(`${name}: ${line}`));
  const stateMachine = mapReduceMachines;
  const identity = { id, cluster, servers };
  const server = createServer<any, any, any, any>({ ...identity, stateMachine, transport, store });
  const { signal } = new StopSignals();
  transport.notices$.subscribe((notice) => {
    if (notice.type === 'refused') console.error(`${name}: ${notice.peer}: ${notice.reason}`);
  });
  server.events$.subscribe((event) => {
    if (event.type === 'electionWon') console.log(`${name}: leads in term ${event.term}`);
  });
  await server.start().catch(throwAsCliError);
  console.log(`${name}: up; Ctrl-C stops it`);
  await new Promise<void>((resolve, reject) => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve());
    server.events$.subscribe((event) => {
      if (event.type === 'failed') reject(new CliError(event.error.message));
    });
  });
  await server.stop();
}

/** Creates the server's TCP transport. The TLS files are not read until the transport is opened. */
function transportOf(options: MapReduceServeOptions) {
  const { listen } = options;
  const token = readTokenFile(options.clientTokenFile);
  const tls = tlsPathsOf(options);
  return tcpTransport({
    plainTextBeyondLoopback: options.plainTextBeyondLoopback === true,
    ...(listen === undefined ? {} : { listen: addressText(listen) }),
    ...(tls === undefined ? {} : { tls: tlsFiles(tls) }),
    ...(token === undefined ? {} : { clientToken: token }),
  });
}
