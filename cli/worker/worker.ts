/** `raftchart worker`: runs a module's activities until the process gets a signal. */
import { once } from 'node:events';
import { RaftError } from '../../actors/raftError.js';
import { systemClock } from '../../actors/time/clock.js';
import type { Address } from '../../actors/transport/address.js';
import { tlsFiles } from '../../actors/transport/tcp/nodeTls.js';
import type { Client } from '../../services/replicated/clientTypes.js';
import { logStrayRejections } from '../../services/replicated/sandbox/nodeActivityScope.js';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import {
  startWorker,
  validateWorkerOptions,
} from '../../services/replicated/server/client/nodeWorker.js';
import { badInput, throwAsCliError } from '../cliError.js';
import {
  type ProtectionOptions,
  readTokenFile,
  tlsPathsOf,
} from '../cluster/config/securityOptions.js';
import { HttpPort } from '../cluster/serve/httpPort.js';
import { loadMachinesModule } from '../machines/machinesModule.js';
import { StopSignals } from '../terminal/stopSignals.js';

export interface WorkerFlags extends ProtectionOptions {
  readonly servers: string;
  readonly cluster?: string;
  readonly password?: string;
  readonly concurrency?: number;
  readonly leaseMs?: number;
  readonly drainMs: number;
  readonly http?: Address;
}

export async function runWorker(file: string, flags: WorkerFlags): Promise<void> {
  try {
    validateWorkerOptions(flags);
  } catch (error) {
    throw badInput(`--${(error as Error).message.replace('Ms:', '-ms:')}`, error);
  }
  logStrayRejections();
  const http = new HttpPort('worker');
  if (flags.http !== undefined) await http.listen(flags.http);
  await work(file, flags, http).finally(() => http.close());
}

async function work(file: string, flags: WorkerFlags, http: HttpPort): Promise<void> {
  const startedAtMs = systemClock().wallMs();
  const { machines } = await loadMachinesModule(file);
  http.setWaiting('waits for its cluster');
  const signalled = once(new StopSignals().signal, 'abort').then(() => undefined);
  const client = await Promise.race([signalled, connectWhenUp(flags).catch(throwAsCliError)]);
  if (client === undefined) return;
  const { concurrency, leaseMs, drainMs } = flags;
  const worker = startWorker(machines, client, { concurrency, leaseMs, drainMs, startedAtMs });
  http.handler = { ...worker.monitoring, drain: () => {}, close: () => {} };
  void worker.ready.then(() => console.log(`worker ${worker.id} runs the activities of ${file}`));
  await signalled;
  await worker.stop();
  await client.stop();
}

/** A worker may start before its cluster, so only a refusal ends the attempts. */
async function connectWhenUp(flags: WorkerFlags): Promise<Client> {
  const { servers, cluster, plainTextBeyondLoopback } = flags;
  const paths = tlsPathsOf(flags);
  const token = readTokenFile(flags.clientTokenFile) ?? (paths ? undefined : flags.password);
  const options = { cluster, plainTextBeyondLoopback, token, tls: paths && tlsFiles(paths) };
  for (;;) {
    try {
      return await connect(servers, options);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      console.error(`${error.message}; trying again`);
    }
  }
}
