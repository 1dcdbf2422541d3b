/** Runs a `MachineProcess` on Node for `serveMachines`, from its data folder to its shutdown. */

import { promisify } from 'node:util';
import { bootstrapServer } from '../../../actors/bootstrap.js';
import { flushSenders } from '../../../actors/client/busySenders.js';
import { RaftError } from '../../../actors/raftError.js';
import { directoryStore } from '../../../actors/store/nodeDirectoryStore.js';
import { groupFolder, inspectFolder, inspectGroups } from '../../platform/host/nodeDataFolder.js';
import {
  isGroupRemoved,
  markGroupRemoved,
  removedGroupText,
} from '../../platform/host/nodeRemovedGroups.js';
import { assertNoOpenPort } from '../../platform/host/openPorts.js';
import type { KvGroupOptions } from '../../platform/host/serverOptions.js';
import type { HasMonitoredSource } from '../../platform/operations/monitoring/source.js';
import { groupName, groupNumberMax, groupPort } from '../../platform/sharding/admin/groupName.js';
import type { Replicated } from '../replicate.js';
import { MachineProcess } from './machineProcess.js';
import type { MachineServer, ServeMachinesOptions } from './machineServer.js';
import { machinePlatform, noListener } from './nodeMachinePlatform.js';
import { claimFolder } from './nodeMachinesFolder.js';

/** `startLogging` is called before the process starts, and returns the function that ends it. */
export async function startMachineServer(
  machines: Replicated<any>,
  options: ServeMachinesOptions,
  startLogging: (process: MachineProcess) => () => void = () => () => {},
): Promise<MachineServer & HasMonitoredSource> {
  const { folder, adminPort, adminTls: redisTls } = options;
  const commandPort = adminPort === undefined ? undefined : 'admin port';
  assertNoOpenPort({ ...options, redisTls }, { commandPort });
  if (options.bootstrap === true) await bootstrapGroups(options);
  if ((await promisify(inspectFolder)(folder)).type === 'empty') {
    const message = `${folder} holds no server: for a new cluster, pass bootstrap: true once`;
    throw new RaftError('RAFT_NOT_FOUNDED', 'notDone', message);
  }
  if (isGroupRemoved(folder)) throw new Error(removedGroupText(options.cluster ?? 'main', folder));
  await claimFolder(folder);
  const groups = (await promisify(inspectGroups)(folder))
    .filter((group) => !isGroupRemoved(group.folder))
    .map(({ number }) => groupOptionsOf(options, number));
  const first = groupOptionsOf(options, 1);
  const processOptions = {
    ...options,
    ...first,
    groups,
    redisPort: adminPort ?? 0,
    redisHost: options.adminHost,
    redisTls,
  };
  const process = new MachineProcess(machines, processOptions, {
    ...machinePlatform(processOptions),
    ...(adminPort === undefined && { createListener: () => noListener }),
  });
  process.onGroupRemoval((name) => {
    const group = groups.find(({ cluster }) => cluster === name) ?? first;
    const problem = markGroupRemoved(name, group.folder);
    if (problem !== undefined) console.error(problem);
  });
  const stopLogging = startLogging(process);
  await promisify((done: (error: Error | undefined) => void) => process.start(done))();
  process.checkIdMemory();
  const server = serverOf(process, stopLogging);
  return Object.assign(server, machines.clientMethods(server));
}

type BareServer = Omit<MachineServer, keyof ReturnType<Replicated<any>['clientMethods']>> &
  HasMonitoredSource;

function serverOf(process: MachineProcess, stopLogging: () => void): BareServer {
  const { connection } = process;
  let stopping: Promise<void> | undefined;
  let onStopped = (): void => {};
  const stopped = new Promise<void>((resolve, reject) => {
    onStopped = resolve;
    const stopAtOnce = () =>
      (stopping = new Promise<void>((done) => process.stop(done)).then(stopLogging));
    process.onFailure((error) => void stopAtOnce().then(() => reject(error)));
    process.onRemoval(() => void stopAtOnce().then(resolve));
  });
  const stopNow = (): Promise<void> => {
    // A server that does not lead, or has no successor, fails the transfer at once.
    stopping ??= new Promise<void>((resolve) =>
      process.drainActivities(() => process.transfer(undefined, () => process.stop(resolve))),
    )
      .then(stopLogging)
      .then(onStopped);
    return stopping;
  };
  const stop = (): Promise<void> =>
    flushSenders([server], connection.clock)?.then(stopNow) ?? stopNow();
  const server: BareServer = {
    clock: connection.clock,
    execute: (command, callOptions) => connection.execute(command, callOptions),
    query: (query, callOptions) => connection.query(query, callOptions),
    watch: (query, callOptions) => connection.watch(query, callOptions),
    connections: () => connection.connections(),
    groupNames: () => connection.groupNames(),
    status: () => process.status(),
    monitoredSource: () => process.monitoredSource(),
    stopped,
    stop,
    [Symbol.asyncDispose]: stop,
  };
  return server;
}

async function bootstrapGroups(options: ServeMachinesOptions): Promise<void> {
  const { id, servers = {}, groups = 1 } = options;
  if (!Object.hasOwn(servers, id)) throw new RangeError(`servers: ${id} is not listed`);
  if (!Number.isInteger(groups) || groups < 1 || groups > groupNumberMax)
    throw new RangeError(`groups: ${groups} is not an integer from 1 to ${groupNumberMax}`);
  // The first group comes last, so that its data proves that all groups are initialized.
  for (let number = groups; number >= 1; number--) {
    const { folder, listen: _, ...group } = groupOptionsOf(options, number);
    await bootstrapServer({ ...group, id, store: directoryStore(folder) });
  }
}

function groupOptionsOf(options: ServeMachinesOptions, number: number): KvGroupOptions {
  const { cluster = 'main', servers = {}, listen, folder } = options;
  const shift = (address: string) =>
    address.replace(/(?<=:)\d+$/u, (port) => String(groupPort(Number(port), number)));
  return {
    cluster: number === 1 ? cluster : groupName(cluster, number),
    servers: Object.fromEntries(Object.entries(servers).map(([id, text]) => [id, shift(text)])),
    ...(listen !== undefined && { listen: shift(listen) }),
    folder: groupFolder(folder, number),
  };
}
