/**
 * A simulated machine with a disk and a local clock. It runs the production `ServerActor` in one
 * process at a time, and its disk outlives each process. This file injects the faults of one
 * machine: power loss, process death, pauses, full or failing disks, clock errors and replaced data
 * folders. If the process is shared with other groups (`sharedProcess.ts`), the program of that
 * process creates and starts the server.
 */

import type { AppliedEntry } from '../actors/applying/stateMachine.js';
import { bootstrapStore, randomStoreId } from '../actors/bootstrap.js';
import { surveyFolder } from '../actors/membership/inspectDataFolder.js';
import { recoverAsSoleMember } from '../actors/membership/recovery.js';
import type { RaftEvent } from '../actors/observing/raftEvents.js';
import type { RaftErrorCode } from '../actors/raftError.js';
import { Router } from '../actors/routing/router.js';
import { ServerActor, type ServerStep } from '../actors/serverActor.js';
import { walStore } from '../actors/store/wal/walStore.js';
import { memoryNetwork } from '../actors/transport/memoryTransport.js';
import type { Transport } from '../actors/transport/transport.js';
import type { ServerContext } from '../machines/state/context.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Settings } from '../machines/state/settings.js';
import { ActiveDiskFaults } from './disks/activeDiskFaults.js';
import { DataFolder, type FolderContents } from './disks/dataFolder.js';
import { SectorDisk } from './disks/disk.js';
import type { DiskImage, DiskOperation } from './disks/diskPolicies.js';
import { watchLog } from './disks/logFileWatcher.js';
import { addOneShotFault, type Heal, noopHeal, type OnFaultEffect } from './heal.js';
import type { HostEnvironment } from './hostEnvironment.js';
import {
  announceOldPeers,
  type HostProcess,
  type HostResources,
  hostStore,
  pausableTransport,
  processOptions,
  reportSnapshots,
  requestTimeoutMs,
  watchOptions,
  withHostResources,
} from './processOptions.js';
import { draw, purposes, serverRandom } from './random.js';
import type { Operation } from './run.js';
import type {
  CreatedServer,
  ProcessMember,
  ProgramServerOptions,
  SharedProcess,
} from './sharedProcess.js';
import type { SimulatedServer } from './simulatedServer.js';
import { LocalTime } from './time/localTime.js';
import { ProcessScheduler } from './time/processScheduler.js';

/**
 * Bootstraps an empty folder. An initial member gets the first log entry; any other server gets
 * only an identity. The store id differs for each `incarnation` of the host.
 */
function bootstrapFolder<C, R>(
  environment: HostEnvironment<C, R>,
  host: Pick<HostResources, 'id' | 'number' | 'disk'>,
  incarnation: number,
  done: () => void,
): void {
  const { id: serverId, number } = host;
  const { seed, clusterId, addresses, schedule } = environment;
  const random = serverRandom(seed, number + incarnation * 64);
  const servers = Object.fromEntries(Object.entries(addresses).slice(0, schedule.founders));
  const store = hostStore(environment, host);
  const onBootstrapped = (failure: Error | undefined) => {
    if (failure !== undefined) throw failure;
    store.close(done);
  };
  store.open((error) => {
    if (error !== undefined) throw error;
    if (Object.hasOwn(servers, serverId)) {
      bootstrapStore(store, { clusterId, serverId, servers }, random, onBootstrapped);
    } else {
      store.found({ clusterId, serverId, storeId: randomStoreId(random) }, 0, [], onBootstrapped);
    }
  });
}

/** Returns the files of a freshly bootstrapped data folder. `incarnation` varies the store id. */
function bootstrappedFiles<C, R>(
  environment: HostEnvironment<C, R>,
  { id, number }: Pick<HostResources, 'id' | 'number'>,
  incarnation: number,
): DiskImage {
  const disk = new SectorDisk((_kind, _file, run) => run(), `new disk of ${id}`);
  bootstrapFolder(environment, { id, number, disk }, incarnation, () => {});
  return disk.image();
}

/** Minimum duration of an fsync, in ms. Up to 1 ms of jitter is added. */
const minSyncMs = 0.5;
type CodedError = Error & { readonly code?: string };

export class Host<C, R> implements SimulatedServer<C, R>, HostResources, ProcessMember {
  readonly number: number;
  readonly id: ServerId;
  readonly disk: SectorDisk;
  readonly folder: DataFolder;
  /** The active faults of the disk, the clock and the process. */
  readonly diskFaults: ActiveDiskFaults;
  readonly time: LocalTime;
  readonly scheduler: ProcessScheduler;
  readonly waiting = new Set<Operation<C, R>>();
  actor: ServerActor | undefined;
  durableIndex = 0;
  electionJitterMs = 0;
  /** The statechart context after the server's last step. It is kept while the server is down. */
  lastContext: ServerContext | undefined;
  isRetired = false;
  ownSettings: Partial<Settings> | undefined;
  readonly longEntryHooks = new Set<() => void>();
  readonly #environment: HostEnvironment<C, R>;
  readonly #sharedProcess: SharedProcess | undefined;
  #isBootstrapped = false;
  #incarnation = 0;
  #syncCount = 0;
  /** The entry that a process of this host has most recently begun or finished. */
  #lastRunIndex = 0;
  #blamedIndex = 0;
  /** Active `impatient` faults, which make every randomized timer as short as possible. */
  readonly shortTimerFaults = new Set<OnFaultEffect>();
  /** Callbacks that run once: in the server's next step, or when it applies its next command. */
  readonly #stepHooks = new Set<() => void>();
  readonly #applyHooks = new Set<() => void>();
  /** Whether the process has stopped, or failed to start, because of a disk error. */
  #hasFailed = false;
  /** The number of active faults that keep the process down. */
  #downFaultCount = 0;

  constructor(environment: HostEnvironment<C, R>, number: number, id: ServerId) {
    this.#environment = environment;
    this.number = number;
    this.id = id;
    const sharedProcess = environment.processes?.[number];
    this.#sharedProcess = sharedProcess;
    sharedProcess?.add(this);
    this.time = sharedProcess?.time ?? new LocalTime(environment.clock);
    this.scheduler = sharedProcess?.scheduler ?? new ProcessScheduler(environment.clock);
    this.diskFaults = new ActiveDiskFaults(environment.clock, () =>
      this.#syncMs(++this.#syncCount),
    );
    this.disk = new SectorDisk(
      (kind, _file, run) => {
        const complete = () => this.whenRunning(run);
        if (kind === 'sync') this.diskFaults.scheduleSync(complete);
        else complete();
      },
      `disk of ${id}`,
      (kind) => this.diskFaults.failureOf(kind),
    );
    this.disk.onReport = (message) => this.#checkReportedEntry(message);
    this.folder = new DataFolder(id, this.disk);
    watchLog(this, environment);
    const replica = environment.abstractLog?.addReplica(this);
    if (replica !== undefined) reportSnapshots(environment, this, replica.store);
  }

  /** Bootstraps the data folder and starts the first process. */
  bootstrap(): void {
    this.folder.markBootstrapped();
    bootstrapFolder(this.#environment, this, 0, () => {
      this.#isBootstrapped = true;
      this.#start();
    });
  }

  get clusterId(): string {
    return this.#environment.clusterId;
  }

  get addresses(): Readonly<Record<ServerId, string>> {
    return this.#environment.addresses;
  }

  get mayStart(): boolean {
    return this.#isBootstrapped && this.#downFaultCount === 0;
  }

  markRetired(): void {
    this.isRetired = true;
    this.#environment.timeline.onDown(this.number);
  }

  /** Kills the server permanently. If it shared a process, that process restarts without it. */
  retire(): void {
    this.markRetired();
    this.kill();
    this.#sharedProcess?.startIfReady();
  }

  /**
   * Does what `raftchart recover --accept-loss` does: kills the server, and restarts it as the only
   * member of its cluster. `done` receives the last index of the log from before the recovery.
   */
  recoverAlone(done: (lastIndex: number) => void): void {
    const restart = this.#keepDownUntilHealed();
    this.#endProcess();
    this.disk.kill();
    // Run the recovery on a copy of the disk, so that active disk faults cannot interrupt it.
    const disk = new SectorDisk((_kind, _file, run) => run(), `recovered disk of ${this.id}`);
    disk.restoreImage(this.disk.image());
    surveyFolder(disk, (error, survey) => {
      if (survey === undefined) throw error ?? new Error(`${this.id} has no folder to recover`);
      const onRecovered = (failure: Error | undefined) => {
        if (failure !== undefined) throw failure;
        this.disk.restoreImage(disk.image());
        done(survey.last.index);
        restart();
      };
      recoverAsSoleMember(
        walStore({ disk }),
        survey,
        onRecovered,
        serverRandom(this.#environment.seed, -1),
      );
    });
  }

  /** Kills the process and replaces its folder with a fresh one under the same server id. */
  rebootstrap(onEffect: OnFaultEffect): Heal {
    const files = bootstrappedFiles(this.#environment, this, this.#incarnation);
    const damage = { isCorrupt: false, mattered: onEffect };
    return this.replaceFolder({ bootstrappedFor: this.id, damage, files }, true);
  }

  /** Simulates a power loss, which drops random unsynced sectors. Returns a restart function. */
  crash(onEffect: OnFaultEffect): Heal {
    if (!this.#endProcess(true)) return noopHeal;
    onEffect();
    this.#dropUnsyncedSectors();
    return this.#keepDownUntilHealed();
  }

  endWithProcess(isPowerLoss: boolean): void {
    if (!this.#endProcess()) return;
    if (isPowerLoss) this.#dropUnsyncedSectors();
    else this.disk.kill();
  }

  #dropUnsyncedSectors(): void {
    const randomBits = (sector: number, write: number) =>
      draw(this.#environment.seed, purposes.sector, this.number, sector, write);
    this.disk.crash((_file, sector, write) => randomBits(sector, write) % 2 === 0);
  }

  /** Kills the process. Unsynced writes survive in the page cache. */
  kill(onEffect: OnFaultEffect = () => {}): Heal {
    if (!this.#endProcess()) return noopHeal;
    onEffect();
    this.disk.kill();
    return this.#keepDownUntilHealed();
  }

  /** Kills the process and replaces its data folder. The returned function restarts the server. */
  replaceFolder(folder: FolderContents, isAnotherStore = false): Heal {
    this.#endProcess();
    this.folder.replace(folder);
    this.#environment.observer.folderReplaced(this, isAnotherStore);
    return this.#keepDownUntilHealed();
  }

  /** Starts a second process on the folder of a running server, and checks that it is refused. */
  startSecondProcess(onEffect: OnFaultEffect): void {
    const runningActor = this.actor;
    if (runningActor === undefined || runningActor.isStopped) return;
    onEffect();
    const isAlive = () => this.actor === runningActor && !runningActor.isStopped;
    const options = processOptions(this.#environment, this, { number: 0, isAlive });
    // Use a separate network, so that the second process gets as far as the folder lock.
    const transport = memoryNetwork(options.clock).transport(this.id);
    const secondActor = new ServerActor({ ...options, transport });
    secondActor.start((error) => {
      if (isAlive()) this.#checkRefusal(error, 'RAFT_STORE_LOCKED');
    });
  }

  get isPaused(): boolean {
    return this.scheduler.isPaused;
  }

  /** Delivers an input to the process: at once, or later if the process is paused or slowed. */
  whenRunning(run: () => void): void {
    this.scheduler.dispatch('inputs', run);
  }

  /** Pauses the process in its next step, after the transition and before its effects. */
  stall(onEffect: OnFaultEffect): Heal {
    return addOneShotFault(this.#stepHooks, () => this.scheduler.pause(onEffect));
  }

  /** Makes the next entry block the process until `ms` from now. Without an end, it only pauses. */
  blockInNextEntry(ms: number, onEffect: OnFaultEffect): Heal {
    const endMs = this.#environment.clock.nowMs + ms;
    return addOneShotFault(this.longEntryHooks, () => {
      onEffect();
      if (Number.isFinite(endMs)) this.time.stayBusyUntil(endMs);
      return this.scheduler.pause(() => {});
    });
  }

  /** Kills the process while it applies its next command. */
  exhaustMemory(onEffect: OnFaultEffect): Heal {
    return addOneShotFault(this.#applyHooks, () => {
      // Ignore whatever the dying process does in the rest of this step.
      this.#incarnation++;
      const resume = this.scheduler.pause(() => {});
      const start = this.#keepDownUntilHealed();
      this.#environment.clock.schedule(0, () => {
        this.kill(onEffect)();
        resume();
      });
      // Defer the restart, so that it follows the deferred kill even if the fault ends at once.
      return () => this.#environment.clock.schedule(0, start);
    });
  }

  /** Makes disk operations fail. A server that stops as a result restarts when the fault heals. */
  failDisk(operation: DiskOperation, onEffect: OnFaultEffect): Heal {
    return this.diskFaults.addFailure(operation, onEffect, () => {
      if (this.#hasFailed) this.kill()();
    });
  }

  /** Whether the server is running, its disk works, and its state is intact or repairable. */
  get isHealthy(): boolean {
    const isRunning = this.actor?.isStopped === false && !this.isPaused;
    const hasState = !this.folder.hasLostState || this.folder.hasOnlySnapshotDamage;
    return isRunning && this.diskFaults.isHealthy && hasState;
  }

  #syncMs(syncNumber: number): number {
    const { seed, schedule } = this.#environment;
    const randomBits = draw(seed, purposes.disk, this.number, syncNumber);
    const isBootstrapped = this.#incarnation > 0;
    const extraMs = isBootstrapped ? (schedule.slowDisksMs?.[this.number] ?? 0) : 0;
    const ms = minSyncMs + (randomBits % 16) / 16 + extraMs;
    // Each new log segment takes several syncs, so tiny segments make a disk slow, too.
    if (isBootstrapped && (extraMs > 0 || schedule.segmentRecordsMax !== undefined))
      this.#environment.timeline.onSync(this.number, ms);
    return ms;
  }

  /** Keeps the server down until this fault and all others that stop it are healed. */
  #keepDownUntilHealed(): Heal {
    this.#downFaultCount++;
    let isHealed = false;
    return () => {
      if (isHealed) return;
      isHealed = true;
      if (--this.#downFaultCount === 0) this.#start();
    };
  }

  #start(): void {
    if (this.#sharedProcess !== undefined) return this.#sharedProcess.startIfReady();
    if (this.isRetired) return;
    const { transport, ...hostProcess } = this.#beginProcess();
    const { isAlive } = hostProcess;
    const options = processOptions(this.#environment, this, hostProcess);
    const actor = new ServerActor({ ...options, transport });
    this.actor = actor;
    const { clock, encodeValue } = options;
    const router = new Router({
      actor,
      transport,
      clock,
      encodeValue,
      timeoutMs: requestTimeoutMs,
      watches: watchOptions,
    });
    this.#subscribe(actor, isAlive, () => router.stop());
    actor.start((error) => isAlive() && this.#checkStart(error));
  }

  createServer(options: ProgramServerOptions): CreatedServer {
    const { transport, ...hostProcess } = this.#beginProcess();
    const { isAlive } = hostProcess;
    if (options.holdLevel !== undefined)
      Object.defineProperty(transport, 'featureLevels', { get: this.#environment.announcedLevels });
    const serverOptions = withHostResources(this.#environment, this, hostProcess, options);
    const actor = new ServerActor({ ...serverOptions, transport });
    this.actor = actor;
    this.#subscribe(actor, isAlive, () => {});
    const start = actor.start.bind(actor);
    // Do not start this server if its shared process died while starting an earlier one.
    actor.start = (done) => {
      if (!isAlive()) return;
      start((error) => {
        if (isAlive()) this.#checkStart(error);
        if (isAlive()) done(error);
      });
    };
    return { actor, transport };
  }

  #beginProcess(): HostProcess & { readonly transport: Transport } {
    // A server with a damaged snapshot file may start from an older snapshot. Warn the invariants
    // that the server may have lost state.
    if (this.folder.hasOnlySnapshotDamage) this.#environment.observer.folderReplaced(this, false);
    const number = ++this.#incarnation;
    const transport = pausableTransport(
      this.#environment.network.transport(this.number),
      this.scheduler,
    );
    const { schedule, addresses, clock } = this.#environment;
    if (schedule.oldPeers !== undefined)
      announceOldPeers(transport, Object.keys(addresses), schedule.oldPeers, clock);
    return { number, isAlive: () => this.#incarnation === number, transport };
  }

  #checkStart(error: CodedError | undefined): void {
    if (this.#checkRefusal(error, this.folder.expectedRefusal)) this.#endProcess();
  }

  /**
   * Checks the outcome of starting a server, and returns true if it correctly refused to start. If
   * `expectedCode` is set, any other outcome is reported as a violation, except for an I/O error or
   * detected corruption.
   */
  #checkRefusal(error: CodedError | undefined, expectedCode: RaftErrorCode | undefined): boolean {
    if (
      error !== undefined &&
      (error.code === expectedCode || this.folder.reportsCorruption(error.code))
    ) {
      this.#reportRefusal(error);
      return true;
    }
    if (expectedCode === undefined || error?.code === 'EIO') {
      if (error !== undefined) this.#handleFailure(error);
      return false;
    }
    const detail = `expected ${expectedCode}, but: ${error?.message ?? 'the server started'}`;
    this.#environment.observer.failed(this, new Error(detail));
    return false;
  }

  #reportRefusal({ code, message }: CodedError): void {
    const { onStartRefused, clock } = this.#environment;
    this.folder.markDetected();
    onStartRefused({ server: this.id, code: code as RaftErrorCode, message, at: clock.nowMs });
  }

  #subscribe(actor: ServerActor, isAlive: () => boolean, onStopped: () => void): void {
    const { observer, timeline, onStep } = this.#environment;
    actor.steps$.subscribe((step) => {
      if (!isAlive()) return;
      this.#trackDurableIndex(step);
      onStep(this.number, step);
      if (this.#stepHooks.size > 0) for (const hook of this.#stepHooks) hook();
    });
    actor.applied$.subscribe((applied) => {
      if (!isAlive()) return;
      this.#lastRunIndex = applied.entry.index;
      observer.applied(this, applied);
    });
    actor.events$.subscribe((event) => {
      if (isAlive()) this.#trackSnapshotDamage(event);
      if (isAlive() && event.type === 'snapshotInstalled')
        timeline.record('snapshot', { server: this.number });
      const isRemoved = event.type === 'removed';
      if ((event.type !== 'failed' && !isRemoved) || !isAlive()) return;
      timeline.onDown(this.number);
      onStopped();
      if (!isRemoved) this.#handleFailure(event.error);
      else if (this.#sharedProcess === undefined) this.#endProcess();
      else this.markRetired();
    });
  }

  #trackSnapshotDamage(event: RaftEvent): void {
    if (event.type === 'snapshotFailed' && event.during === 'sending') this.folder.markDetected();
    if (event.type === 'snapshotTaken' || event.type === 'snapshotInstalled') {
      this.folder.markSnapshotStored(event.index);
    }
  }

  #trackDurableIndex({ event, after }: ServerStep): void {
    this.lastContext = after.context;
    if (event === undefined) this.durableIndex = after.context.log.lastIndex;
    else if (event.type === 'persisted' && event.lastIndex > 0) this.durableIndex = event.lastIndex;
  }

  /**
   * Checks that the entry which a starting server blames is the one that it ran last. A process
   * that dies before it reaches the entry which it has blamed leaves that report in place.
   */
  #checkReportedEntry(message: string): void {
    const index = Number(/ in entry (\d+) \(/u.exec(message)?.[1]);
    const isRepeated = index === this.#blamedIndex && this.#lastRunIndex < index;
    this.#blamedIndex = index;
    if (index === this.#lastRunIndex || isRepeated) return;
    const detail = `the last process ended in entry ${this.#lastRunIndex}, but: ${message}`;
    this.#environment.observer.failed(this, new Error(detail));
  }

  beforeApply(entry: AppliedEntry, command: Uint8Array): void {
    this.#lastRunIndex = entry.index;
    if (this.#applyHooks.size === 0)
      return this.#environment.observer.executed(this, entry, command);
    for (const hook of this.#applyHooks) hook();
    throw new Error('out of memory');
  }

  /** Handles a server failure, which is reported as a violation unless a disk fault caused it. */
  #handleFailure(error: CodedError): void {
    if (this.folder.reportsCorruption(error.code)) {
      this.#reportRefusal(error);
      this.#endProcess();
      return;
    }
    if (error.code !== 'EIO') return this.#environment.observer.failed(this, error);
    if (this.diskFaults.isFailing) this.#hasFailed = true;
    else this.kill()();
  }

  /** Ends the current process. Returns false if there was none. */
  #endProcess(isPowerLoss = false): boolean {
    if (this.actor === undefined) return false;
    this.#incarnation++;
    this.#hasFailed = false;
    this.actor = undefined;
    this.#environment.timeline.onDown(this.number);
    this.scheduler.dropTasks();
    this.diskFaults.dropStalledSyncs();
    this.#environment.network.disconnect(this.number);
    this.#environment.onOperationsLost([...this.waiting]);
    this.waiting.clear();
    this.#sharedProcess?.end(isPowerLoss);
    return true;
  }
}
