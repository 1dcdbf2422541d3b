/** Runs a key-value process on Node's sockets, disks and clocks. */

import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import { HostProcess, type KvServer } from '../../platform/host/hostProcess.js';
import { nodePlatform } from '../../platform/host/nodePlatform.js';
import { assertNoOpenPort } from '../../platform/host/openPorts.js';
import type { KvServerOptions } from '../../platform/host/serverOptions.js';
import { kvService } from './kvService.js';

const knownKvServerOptions: KnownOptions<KvServerOptions> = {
  groups: true,
  redisHost: true,
  redisPort: true,
  announce: true,
  redisTls: true,
  isForClusters: true,
  clientBytesMax: true,
  cluster: true,
  servers: true,
  listen: true,
  folder: true,
  id: true,
  password: true,
  acl: true,
  noPasswordBeyondLoopback: true,
  tls: true,
  clientToken: true,
  previousSecret: true,
  plainTextBeyondLoopback: true,
  dataBytesMax: true,
  drainMs: true,
  settings: true,
  protocolTrace: true,
  holdLevel: true,
};

/**
 * Creates a key-value server. Call `start` to run it. Throws a RangeError if the options protect
 * one port and leave another open.
 *
 * @example
 * ```ts
 * import { promisify } from 'node:util';
 * import { aclFile, foundKvServer, kvServer } from 'raftchart/kv';
 *
 * const member = { id: 's1', cluster: 'main', servers: { s1: '127.0.0.1:7401' }, folder: './kv' };
 * await promisify(foundKvServer)(member); // Before the first start only.
 * const acl = process.env.ACL_FILE ? aclFile(process.env.ACL_FILE) : undefined;
 * const server = kvServer({ ...member, redisPort: 8080, acl, password: process.env.PASSWORD });
 * await promisify((done: (error?: Error) => void) => server.start(done))();
 * console.log(server.status().id); // s1
 * await new Promise<void>((resolve) => server.stop(resolve));
 * ```
 */
export function kvServer(options: KvServerOptions): KvServer {
  assertKnownOptions('kvServer', options, knownKvServerOptions);
  assertNoOpenPort(options, { commandPort: 'Redis port' });
  return new HostProcess(options, nodePlatform(options), kvService());
}
