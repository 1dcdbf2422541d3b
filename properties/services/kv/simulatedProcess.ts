/** Runs the production key-value process on the simulator's sockets, disks and clocks. */

import type { Slicing, Steps } from '../../../actors/applying/slicing.js';
import { kvService, type StoreTuning } from '../../../services/kv/service/kvService.js';
import { HostProcess } from '../../../services/platform/host/hostProcess.js';
import type { HostPlatform } from '../../../services/platform/host/platform.js';
import type { KvServerOptions } from '../../../services/platform/host/serverOptions.js';
import type { CommandPort } from '../../../services/platform/redis/commandPort.js';
import type {
  ClientListener,
  ListenerHandlers,
} from '../../../services/platform/redis/platform.js';
import type { SiteProcess } from '../../../sim/groups/groupPlacement.js';
import type { GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import { SyncPromise } from '../../../sim/groups/syncPromise.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';

type SlicedWork = 'an entry' | 'a read';

interface ProcessObservers {
  readonly onSliced?: (work: SlicedWork) => void;
  readonly onCommandPort?: (port: CommandPort) => void;
}

const idleStepCount = 200;
/** An endless script reaches this limit after about 300 pauses, and no other request reaches it. */
const entryStepsMax = 10_000_000;

/** Matches the line that the Redis front end logs when an exception has closed a connection. */
const exceptionPattern = /unexpected error/iu;

export const redisPortOf = (index: number): number => 7_001 + index;

/**
 * Starts a key-value process, as `raftchart serve` does. `create` may build another service's.
 */
export function launchKvProcess(
  siteProcess: SiteProcess,
  { settings, bufferBytes, sliceKeys, dataBytes = 2 ** 30, clientBytes, holdLevel }: GroupsSchedule,
  { onStateMachine, clock }: WorkloadContext,
  { onSliced = () => {}, onCommandPort }: ProcessObservers = {},
  create = (options: KvServerOptions, platform: HostPlatform & StoreTuning) =>
    new HostProcess(options, platform, kvService(platform)),
): void {
  const { id, members } = siteProcess;
  const [first, ...groups] = members.map(({ clusterId, addresses }) => ({
    cluster: clusterId,
    servers: addresses,
    folder: clusterId,
  }));
  const memberOf = (group: string) => members.find(({ clusterId }) => clusterId === group)!;
  const platform: HostPlatform & StoreTuning = {
    clock: siteProcess.clock,
    random: () => siteProcess.random.integer(2 ** 30, 'process') / 2 ** 30,
    createServer(options) {
      onStateMachine(options.clusterId, id, options.stateMachine);
      const { slicing } = options.stateMachine;
      if (slicing !== undefined) observeSlicing(slicing, onSliced);
      return memberOf(options.clusterId).createServer(options);
    },
    connect: ({ servers }) => siteProcess.connect(servers),
    createListener: (handlers) => createListener(siteProcess, handlers),
    createPromise: (executor) => new SyncPromise(executor),
    memory: () => ({ usedBytes: 0, residentBytes: 0 }),
    dataBytesMax: () => dataBytes,
    capClients: (clientsMax) => ({ clientsMax }),
    onCommandPort,
    longWorkMin: sliceKeys,
    entryLimits: { stepsMax: entryStepsMax },
    redisLimits: {
      ...(bufferBytes && { unansweredBytesMax: bufferBytes, unsentBytesMax: bufferBytes }),
      ...(clientBytes && { clientBytesMax: clientBytes }),
    },
  };
  const redisPort = redisPortOf(siteProcess.number);
  const server = create({ ...first!, groups, id, redisPort, settings, holdLevel }, platform);
  server.onNotice(({ line }) => {
    if (!exceptionPattern.test(line)) return;
    clock.schedule(0, () => {
      throw new Error(line);
    });
  });
  server.onGroupRemoval((group) => memberOf(group).markRetired());
  server.onRemoval(() => server.stop(() => {}));
  // Ignore the result, because the simulator checks each server's startup failures separately.
  server.start(() => {});
}

/** Calls `onSliced` whenever the state machine splits an entry or a read over several ticks. */
function observeSlicing<C, R>(slicing: Slicing<C, R>, onSliced: (work: SlicedWork) => void): void {
  const [prepare, read] = [slicing.prepare.bind(slicing), slicing.read.bind(slicing)];
  slicing.prepare = (command, index, at) => {
    const steps = prepare(command, index, at);
    return steps && reportingPause(steps, () => onSliced('an entry'));
  };
  slicing.read = (request, entry) => {
    const steps = read(request, entry);
    if (steps !== undefined) onSliced('a read');
    return steps && afterIdleSteps(steps);
  };
}

/** Calls `onPause` at the first pause. An entry that ends within its trial has none. */
function* reportingPause(steps: Steps<void>, onPause: () => void): Steps<void> {
  if (steps.next().done === true) return;
  onPause();
  yield;
  yield* steps;
}

/** Stretches a small read over several ticks, as if it were large, so that writes overtake it. */
function* afterIdleSteps<T>(steps: Steps<T>): Steps<T> {
  for (let count = 0; count < idleStepCount; count++) yield;
  return yield* steps;
}

function createListener(siteProcess: SiteProcess, { onSocket }: ListenerHandlers): ClientListener {
  let boundPort = 0;
  return {
    listen(_host, tcpPort, done) {
      boundPort = tcpPort;
      siteProcess.listen(onSocket);
      done();
    },
    tcpPort: () => boundPort,
    close: () => siteProcess.listen(),
  };
}
