/**
 * One process of a cluster that hosts replicated machines, with one group or several.
 *
 * The host (`../../platform/host/hostProcess.ts`) provides membership, shard moves, identities,
 * backups and monitoring. Its admin port serves only those administrative commands.
 *
 * Parts:
 * - `machineService.ts`: the state machine of a group, and the encoding of its requests.
 * - `groupDrain.ts`: lets running activities end despite a transfer or a stop.
 * - `nodeServeMachines.ts`: the library form of `raftchart serve --machines`.
 * - `nodeMachinesFolder.ts`: keeps machines and keys out of each other's data folders.
 * - `client/`: `connect`, and `startWorker`, which runs activities in another process.
 * - `dev/`: the development server, which is a single server that reloads its machines.
 */
import type { Steps } from '../../../actors/applying/slicing.js';
import type { Surroundings } from '../../../actors/applying/stateMachine.js';
import { AsyncClient } from '../../../actors/client/asyncClient.js';
import type { RequestPort } from '../../../actors/client/sessionClient.js';
import { RequestTimer } from '../../../actors/observing/requestTimer.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import { defaultSettings } from '../../../machines/state/settings.js';
import { defaultDrainMs, HostProcess } from '../../platform/host/hostProcess.js';
import type { HostPlatform } from '../../platform/host/platform.js';
import type { KvServerOptions } from '../../platform/host/serverOptions.js';
import type { MonitoredSource } from '../../platform/operations/monitoring/source.js';
import { type ShardedConnection, shardedConnection } from '../client/shardedConnection.js';
import type { Instances } from '../instances.js';
import { type IdForecast, idShortageWarning } from '../model/state/ids/idForecast.js';
import type { Replicated } from '../replicate.js';
import { GroupDrain } from './groupDrain.js';
import { machineService } from './machineService.js';

type GroupClient = AsyncClient<any, any, any, any>;

export class MachineProcess extends HostProcess {
  /** Reaches every instance, in whichever group and process it is. */
  readonly connection: ShardedConnection;
  readonly #drainMs: number;
  readonly #clock: Clock;
  readonly #timer: RequestTimer;
  /** The client of each group, by the group's identity. */
  readonly #clients = new Map<string, GroupClient>();
  readonly #drains: readonly GroupDrain[];
  readonly #hosted: readonly Instances[];
  #cancelIdCheck: Cancel | undefined;
  #isStopping = false;

  constructor(
    machines: Replicated<any>,
    options: KvServerOptions,
    platform: HostPlatform,
    surroundings?: Surroundings,
  ) {
    const hosted: Instances[] = [];
    const service = machineService((id) => {
      hosted.push(machines(id, surroundings) as unknown as Instances);
      return hosted.at(-1)!;
    });
    super(options, platform, service);
    this.#hosted = hosted;
    this.#drainMs = options.drainMs ?? defaultDrainMs;
    const electionTimeoutMs =
      options.settings?.electionTimeoutMaxMs ?? defaultSettings.electionTimeoutMaxMs;
    const { clock } = platform;
    this.#clock = clock;
    this.#drains = this.groupServers.map(
      (group, index) => new GroupDrain(group, hosted[index]!, clock, electionTimeoutMs),
    );
    this.#timer = new RequestTimer(clock);
    this.timeNativeClients(this.#timer);
    const groups = {
      names: () => this.groupNames(),
      connectionTo: (name: string) => this.#clientOf(name),
      isReplaced: (name: string) => !this.#isStopping && !this.groupNames().includes(name),
    };
    this.connection = shardedConnection(groups, clock);
  }

  /**
   * Starts no further activity, and hands over as early as the running ones allow. Calls `done`
   * when they or `drainMs` have ended. The process may then still lead, or lead again.
   */
  drainActivities(done: () => void): void {
    const clock = this.#clock;
    const deadlineMs = clock.monotonicMs() + this.#drainMs;
    const pollUntil = (step: (drain: GroupDrain) => boolean, next: () => void): void => {
      if (this.#isStopping || this.#drains.map(step).every(Boolean)) next();
      else scheduleRetry(clock, 'request', () => pollUntil(step, next));
    };
    pollUntil(
      (drain) => clock.monotonicMs() >= deadlineMs || drain.advance(),
      () => pollUntil((drain) => drain.finish(), done),
    );
  }

  /** Warns once if the ids will outgrow the memory. Call it when the process has started. */
  checkIdMemory(): void {
    const steps = this.#idCheckSteps(this.#clock.monotonicMs());
    const advance = (): void => {
      if (this.#isStopping) return;
      const isRestored = this.groupServers.every((it) => it.hasReplayed || it.actor.isStopped);
      if (!isRestored) this.#cancelIdCheck = scheduleRetry(this.#clock, 'progress', advance);
      else if (steps.next().done !== true) this.#cancelIdCheck = this.#clock.schedule(0, advance);
    };
    this.#cancelIdCheck = scheduleRetry(this.#clock, 'progress', advance);
  }

  *#idCheckSteps(startedMs: number): Steps<void> {
    const memory = this.groupServers[0]!.memory.own;
    if (memory === undefined) return;
    const uptimeMs = this.#clock.monotonicMs() - startedMs;
    // All groups are read at once, so that their ids are those which `memory` includes.
    const pending = this.#hosted.map((instances, index) =>
      instances.forecastIds(this.groupServers[index]!.actor.wallMs() - uptimeMs),
    );
    const forecasts: IdForecast[] = [];
    for (const steps of pending) forecasts.push(yield* steps);
    const warning = idShortageWarning(forecasts, memory);
    if (warning !== undefined) this.warn(warning);
  }

  override stop(done: () => void): void {
    this.#isStopping = true;
    this.#cancelIdCheck?.();
    for (const client of this.#clients.values()) void client.stop(stoppedReason);
    const stopDrains = (): void => this.#drains.forEach((drain) => drain.stop());
    stopDrains();
    super.stop(() => {
      // An assignment that was in flight may have given a worker further attempts.
      stopDrains();
      done();
    });
  }

  override monitoredSource(): MonitoredSource {
    return { ...super.monitoredSource(), commandTimer: () => this.#timer };
  }

  #clientOf(name: string): GroupClient {
    // The router may remember a group that has left. Any other group redirects to the new owner.
    const names = this.groupNames();
    const group = names.includes(name) ? name : names[0]!;
    const identity = this.connections.identityOf(group);
    const existing = this.#clients.get(identity);
    if (existing !== undefined) return existing;
    const port = this.connections.portTo(group, () => {
      this.#clients.delete(identity);
      void client.stop(`${group} was given up or has left`);
    });
    const client: GroupClient = new AsyncClient({ port: this.#timed(port), clock: this.#clock });
    this.#clients.set(identity, client);
    if (this.#isStopping) void client.stop(stoppedReason);
    return client;
  }

  #timed(port: RequestPort): RequestPort {
    return {
      request: (request, done) => {
        const kind = request.kind === 'query' ? 'read' : 'write';
        port.request(request, request.kind === 'watch' ? done : this.#timer.time(kind, done));
      },
    };
  }
}

const stoppedReason = 'the server stopped';
