/**
 * A simulated machine: a disk that outlives its processes, a local clock, and one process at a time
 * that runs the production `ServerActor`. Faults of one machine are injected here: power loss,
 * process death, pauses, full or failing disks, clock errors and replaced data folders.
 */
import type { AppliedEntry } from '../actors/applying/stateMachine.js';
import type { RaftErrorCode } from '../actors/raftError.js';
import { Router } from '../actors/routing/router.js';
import { ServerActor, type Step } from '../actors/serverActor.js';
import { memoryNetwork } from '../actors/transport/memoryTransport.js';
import type { ServerContext } from '../machines/context.js';
import type { ServerId } from '../machines/entry.js';
import { draw, purposes } from './chance.js';
import { SectorDisk } from './disks/disk.js';
import type { DiskOperation } from './disks/diskRules.js';
import { DiskTroubles } from './disks/diskTroubles.js';
import { DataFolder, type Folder } from './disks/folder.js';
import { watchLog } from './disks/watchLog.js';
import { type Heal, nothingToHeal } from './faults/heal.js';
import { type Mattered, once } from './faults/lasting.js';
import { foundedFiles, foundFolder } from './founding.js';
import {
  type Machine,
  pacedTransport,
  processOptions,
  timeoutMs,
  watches,
} from './processOptions.js';
import type { Operation } from './run.js';
import type { SimulatedServer } from './simulatedServer.js';
import { LocalTime } from './time/localTime.js';
import { Pace } from './time/pace.js';
import type { World } from './world.js';

/** Minimum duration of an fsync, in ms. Up to 1 ms of jitter is added. */
const syncMs = 0.5;
/** An error from a server or its disk. */
type CodedError = Error & { readonly code?: string };

export class Host<C, R> implements SimulatedServer<C, R>, Machine {
  readonly number: number;
  readonly id: ServerId;
  readonly disk: SectorDisk;
  readonly folder: DataFolder;
  /** The active faults of the disk, the clock and the process. */
  readonly troubles: DiskTroubles;
  readonly time: LocalTime;
  readonly pace: Pace;
  readonly waiting = new Set<Operation<C, R>>();
  actor: ServerActor | undefined;
  durableIndex = 0;
  /** The context after the server's last step. It is kept while the server is down. */
  known: ServerContext | undefined;
  readonly #world: World<C, R>;
  #incarnation = 0;
  #syncs = 0;
  /** Active `impatient` faults, which make every randomized timer as short as possible. */
  readonly impatience = new Set<Mattered>();
  /** One-shot hooks that run during the next step, and when the next command is applied. */
  readonly #atStep = new Set<() => void>();
  readonly #atApply = new Set<() => void>();
  /** Whether the process has stopped, or failed to start, because of a disk error. */
  #hasFailed = false;
  /** The number of active faults that keep the process down. */
  #faultsDown = 0;

  constructor(world: World<C, R>, number: number, id: ServerId) {
    this.#world = world;
    this.number = number;
    this.id = id;
    this.time = new LocalTime(world.clock);
    this.pace = new Pace(world.clock);
    this.troubles = new DiskTroubles(world.clock, () => this.#syncMs(++this.#syncs));
    this.disk = new SectorDisk(
      (kind, _file, run) => {
        const answer = () => this.whenRunning(run);
        if (kind === 'sync') this.troubles.sync(answer);
        else answer();
      },
      `disk of ${id}`,
      (kind) => this.troubles.failureOf(kind),
    );
    this.folder = new DataFolder(id, this.disk);
    watchLog(this, world);
  }

  /** Bootstraps the data folder and starts the first process. */
  found(): void {
    this.folder.found();
    foundFolder(this.#world, this, 0, () => this.#start());
  }

  /** Kills the process and replaces its folder with a fresh one under the same server id. */
  foundAnew(mattered: Mattered): Heal {
    const files = foundedFiles(this.#world, this, this.#incarnation);
    const harm = { isDamage: false, mattered };
    return this.replaceFolder({ foundedFor: this.id, harm, files }, true);
  }

  /**
   * Simulates a power loss, which drops unsynced sectors at random. Healing restarts the server.
   */
  crash(mattered: Mattered): Heal {
    if (!this.#end()) return nothingToHeal;
    mattered();
    const drawn = (sector: number, write: number) =>
      draw(this.#world.seed, purposes.sector, this.number, sector, write);
    this.disk.crash((_file, sector, write) => drawn(sector, write) % 2 === 0);
    return this.#startLater();
  }

  /** Kills the process. Unsynced writes survive in the page cache. */
  kill(mattered: Mattered = () => {}): Heal {
    if (!this.#end()) return nothingToHeal;
    mattered();
    this.disk.kill();
    return this.#startLater();
  }

  /** Kills the process and replaces its data folder. Healing restarts the server. */
  replaceFolder(folder: Folder, isAnotherStore = false): Heal {
    this.#end();
    this.folder.replace(folder);
    this.#world.observer.folderReplaced(this, isAnotherStore);
    return this.#startLater();
  }

  /** Starts a second process on the folder of a running server, and checks that it is refused. */
  startSecondProcess(mattered: Mattered): void {
    const first = this.actor;
    if (first === undefined || first.isStopped) return;
    mattered();
    const isAlive = () => this.actor === first && !first.isStopped;
    const options = processOptions(this.#world, this, { number: 0, isAlive });
    // Uses a separate network, so that the second process gets as far as the folder lock.
    const transport = memoryNetwork(options.clock).transport(this.id);
    const second = new ServerActor({ ...options, transport });
    second.start((error) => {
      if (isAlive()) this.#refuses(error, 'RAFT_STORE_LOCKED');
    });
  }

  get isPaused(): boolean {
    return this.pace.isPaused;
  }

  /** Delivers an input to the process: at once, or later if the process is paused or slowed. */
  whenRunning(run: () => void): void {
    this.pace.when('inputs', run);
  }

  /** Pauses the process in its next step, after the transition and before its effects. */
  stall(mattered: Mattered): Heal {
    return once(this.#atStep, () => this.pace.pause(mattered));
  }

  /** Kills the process while it applies its next command. */
  exhaustMemory(mattered: Mattered): Heal {
    return once(this.#atApply, () => {
      // Ignore whatever the dying process does in the rest of this step.
      this.#incarnation++;
      const goOn = this.pace.pause(() => {});
      const start = this.#startLater();
      this.#world.clock.schedule(0, () => {
        this.kill(mattered)();
        goOn();
      });
      // Scheduled, so that the restart follows the kill even if the fault heals at once.
      return () => this.#world.clock.schedule(0, start);
    });
  }

  /** Makes disk operations fail. A server that stops as a result restarts when the fault heals. */
  failDisk(operation: DiskOperation, mattered: Mattered): Heal {
    return this.troubles.fail(operation, mattered, () => {
      if (this.#hasFailed) this.kill()();
    });
  }

  /** Whether the server is running, its disk works, and its durable state is intact. */
  get isFit(): boolean {
    const isRunning = this.actor?.isStopped === false && !this.isPaused;
    return isRunning && this.troubles.isSound && !this.folder.isRuined;
  }

  #syncMs(sync: number): number {
    const { seed, schedule } = this.#world;
    const drawn = draw(seed, purposes.disk, this.number, sync);
    const isFounded = this.#incarnation > 0;
    const slowMs = isFounded ? (schedule.slowDisksMs?.[this.number] ?? 0) : 0;
    return syncMs + (drawn % 16) / 16 + slowMs;
  }

  /** Keeps the server down. The returned function restarts it unless another fault is active. */
  #startLater(): Heal {
    this.#faultsDown++;
    let isOver = false;
    return () => {
      if (isOver) return;
      isOver = true;
      if (--this.#faultsDown === 0) this.#start();
    };
  }

  #start(): void {
    const number = ++this.#incarnation;
    const isAlive = () => this.#incarnation === number;
    const transport = pacedTransport(this.#world.network.transport(this.number), this.pace);
    const options = processOptions(this.#world, this, { number, isAlive });
    const actor = new ServerActor({ ...options, transport });
    this.actor = actor;
    const { clock, encodeValue } = options;
    const router = new Router({ actor, transport, clock, encodeValue, timeoutMs, watches });
    this.#watch(actor, router, isAlive);
    actor.start((error) => {
      if (isAlive() && this.#refuses(error, this.folder.refusalDue)) this.#end();
    });
  }

  /**
   * Returns whether the start was correctly refused. If a refusal with `expectedCode` is required,
   * any other result is a violation, except for an I/O error or detected corruption.
   */
  #refuses(error: CodedError | undefined, due: RaftErrorCode | undefined): boolean {
    if (error !== undefined && (error.code === due || this.folder.isUnreadable(error.code))) {
      this.#tellRefusal(error);
      return true;
    }
    if (due === undefined || error?.code === 'EIO') {
      if (error !== undefined) this.#failed(error);
      return false;
    }
    const what = `expected ${due}, but: ${error?.message ?? 'the server started'}`;
    this.#world.observer.failed(this, new Error(what));
    return false;
  }

  #tellRefusal({ code, message }: CodedError): void {
    const { refused, clock } = this.#world;
    this.folder.noticed();
    refused({ server: this.id, code: code as RaftErrorCode, message, at: clock.nowMs });
  }

  #watch(actor: ServerActor, router: Router, isAlive: () => boolean): void {
    const { observer, stepped } = this.#world;
    actor.steps$.subscribe((step) => {
      if (!isAlive()) return;
      this.#noteDurable(step);
      stepped(this.number, step);
      if (this.#atStep.size > 0) for (const happen of this.#atStep) happen();
    });
    actor.applied$.subscribe((applied) => isAlive() && observer.applied(this, applied));
    actor.events$.subscribe((event) => {
      const isRemoved = event.type === 'removed';
      if ((event.type !== 'failed' && !isRemoved) || !isAlive()) return;
      router.stop();
      if (isRemoved) this.#end();
      else this.#failed(event.error);
    });
  }

  #noteDurable({ event, after }: Step): void {
    this.known = after.context;
    if (event === undefined) this.durableIndex = after.context.log.lastIndex;
    else if (event.type === 'persisted' && event.lastIndex > 0) this.durableIndex = event.lastIndex;
  }

  /** Called before the process applies a command. */
  applying(entry: AppliedEntry): void {
    if (this.#atApply.size === 0) return this.#world.observer.executed(this, entry);
    for (const happen of this.#atApply) happen();
    throw new Error('out of memory');
  }

  /** Handles a server failure. Any cause other than a failed or corrupt disk is a violation. */
  #failed(error: CodedError): void {
    if (this.folder.isUnreadable(error.code)) {
      this.#tellRefusal(error);
      this.#end();
      return;
    }
    if (error.code !== 'EIO') return this.#world.observer.failed(this, error);
    if (this.troubles.fails) this.#hasFailed = true;
    else this.kill()();
  }

  /** Ends the current process. Returns false if there was none. */
  #end(): boolean {
    if (this.actor === undefined) return false;
    this.#incarnation++;
    this.#hasFailed = false;
    this.actor = undefined;
    this.pace.end();
    this.troubles.end();
    this.#world.network.disconnect(this.number);
    this.#world.lost([...this.waiting]);
    this.waiting.clear();
    return true;
  }
}
