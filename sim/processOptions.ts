/** Builds the options that run the production server on a simulated disk, clock and network. */

import {
  type BytesStateMachine,
  toBytesStateMachine,
} from '../actors/applying/bytesStateMachine.js';
import type { AppliedEntry, Codec } from '../actors/applying/stateMachine.js';
import type { Random } from '../actors/basics/random.js';
import { ownFeatureLevel } from '../actors/capabilities.js';
import type { ServerActorOptions } from '../actors/serverActorOptions.js';
import type { LogStore, SnapshotWriter } from '../actors/store/logStore.js';
import { walStore } from '../actors/store/wal/walStore.js';
import type { Transport } from '../actors/transport/transport.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Settings } from '../machines/state/settings.js';
import { withLongEntries, withTimers } from './addedWork.js';
import { Digest } from './digest.js';
import type { SectorDisk } from './disks/disk.js';
import { type OnFaultEffect, reportFaultEffect } from './heal.js';
import type { HostEnvironment } from './hostEnvironment.js';
import { serverRandom } from './random.js';
import type { Schedule } from './schedule.js';
import type { ProgramServerOptions } from './sharedProcess.js';
import { type LocalTime, processClock } from './time/localTime.js';
import type { ProcessScheduler } from './time/processScheduler.js';
import type { VirtualClock } from './time/virtualClock.js';

/** The default size of a log segment. It is small, so that even a short run fills several. */
const defaultSegmentBytes = 256 * 1024;

/** Request timeout, in ms, including the wait for a leader. It is short because runs are short. */
export const requestTimeoutMs = 1_000;

/** How long a server holds a watch open. It is short because simulated runs last only seconds. */
export const watchOptions = { holdMs: 400 };

export interface HostResources {
  readonly number: number;
  readonly id: ServerId;
  readonly disk: SectorDisk;
  readonly time: LocalTime;
  readonly scheduler: ProcessScheduler;
  /** Active `impatient` faults, which make every randomized timer as short as possible. */
  readonly shortTimerFaults: ReadonlySet<OnFaultEffect>;
  readonly actor: { readonly logTimeMs: number } | undefined;
  /** The settings that a `reconfigure` fault has given to this host. */
  readonly ownSettings: Partial<Settings> | undefined;
  /** The active `longEntry` faults, which wait for the next entry. */
  readonly longEntryHooks: ReadonlySet<() => void>;
  /** The random part of the election timeout that the server set last, in ms. */
  electionJitterMs: number;
  /** Called before a command is applied. Throws to simulate the death of the process. */
  beforeApply(entry: AppliedEntry, command: Uint8Array): void;
}

/** One process of a host. `number` increases with each restart. */
export interface HostProcess {
  readonly number: number;
  readonly isAlive: () => boolean;
}

/** Builds the options of a server that has a process of its own. They exclude the transport. */
export function processOptions<C, R>(
  environment: HostEnvironment<C, R>,
  host: HostResources,
  hostProcess: HostProcess,
): Omit<ServerActorOptions, 'transport'> & { readonly encodeValue: Codec['encode'] } {
  const { schedule, codec } = environment;
  const { sessionsMax } = schedule;
  const stateMachine = environment.stateMachine(host.id, { isSimulated: true });
  return withHostResources(environment, host, hostProcess, {
    id: host.id,
    clusterId: environment.clusterId,
    servers: environment.addresses,
    stateMachine: toBytesStateMachine(stateMachine, codec),
    encodeValue: (value: unknown) => codec.encode(value),
    proposalTimeoutMs: requestTimeoutMs,
    settings: schedule.settings,
    sessionLimits: sessionsMax === undefined ? undefined : { sessionsMax },
  });
}

/** Adds the disk, the clock and the random source of a host to the options of a server. */
export function withHostResources<C, R, O extends ProgramServerOptions>(
  environment: HostEnvironment<C, R>,
  host: HostResources,
  hostProcess: HostProcess,
  options: O,
): O & Omit<ServerActorOptions, 'transport'> {
  const { number, scheduler, time } = host;
  const { isAlive } = hostProcess;
  const { turns, timersAtMs } = environment.schedule;
  const { protocolTrace } = environment;
  const random = serverRandom(environment.seed, number + hostProcess.number * 64);
  const wake = (run: () => void) => scheduler.dispatch('timers', () => isAlive() && run());
  const beforeApply = (entry: AppliedEntry, command: Uint8Array) =>
    isAlive() && host.beforeApply(entry, command);
  const timed = withTimers(options.stateMachine, timersAtMs, () => host.actor?.logTimeMs ?? 0);
  const hooked = withApplyHook(withLongEntries(timed, host.longEntryHooks), beforeApply);
  return {
    ...options,
    stateMachine: withDecisionsOfProcess(hooked, isAlive),
    store: withNoteOfProcess(hostStore(environment, host), isAlive),
    random: hostRandom(random, host),
    clock: processClock(environment.clock, time, { isAlive, wake, turnMs: turns?.turnMs }),
    turnLimits: turns,
    ...(host.ownSettings === undefined
      ? { earlierLeaseMs: 0 }
      : { settings: { ...options.settings, ...host.ownSettings } }),
    machine: environment.machine,
    createStepper: environment.abstractLog?.replicas[number]!.createStepper,
    protocolTrace: protocolTrace && ((line) => isAlive() && protocolTrace(line)),
  };
}

/** Creates a log store on a host's disk, and reports its snapshots to the invariants. */
export function hostStore<C, R>(
  environment: HostEnvironment<C, R>,
  host: Pick<HostResources, 'id' | 'number' | 'disk'>,
): LogStore {
  const { segmentBytes = defaultSegmentBytes, segmentRecordsMax } = environment.schedule;
  if (environment.abstractLog) return environment.abstractLog.replicas[host.number]!.store;
  const store = walStore({ disk: host.disk, segmentBytes, segmentRecordsMax });
  return reportSnapshots(environment, host, store);
}

/** Patches `store` to report its snapshots to the invariants. */
export function reportSnapshots<C, R>(
  environment: HostEnvironment<C, R>,
  host: Pick<HostResources, 'id' | 'number'>,
  store: LogStore,
): LogStore {
  return withSnapshotDigests(store, (index, digest) =>
    environment.observer.ask(host, (watch) => watch.snapshotPlaced?.(host.id, index, digest)),
  );
}

/** Wraps a transport so that messages sent during a pause leave when the process resumes. */
export function pausableTransport(transport: Transport, scheduler: ProcessScheduler): Transport {
  const send: Transport['send'] = (to, group, message) => {
    if (!scheduler.isPaused) transport.send(to, group, message);
    else scheduler.dispatch('outputs', () => transport.send(to, group, message));
  };
  return { ...transport, send };
}

/** Makes a transport report the feature levels of its peers, which rise at `untilMs`. */
export function announceOldPeers(
  transport: Transport,
  ids: readonly ServerId[],
  { featureLevel, untilMs }: NonNullable<Schedule['oldPeers']>,
  clock: VirtualClock,
): void {
  const levelsOf = (level: number) => new Map(ids.map((id) => [id, level]));
  const [before, after] = [levelsOf(featureLevel), levelsOf(ownFeatureLevel)];
  const get = () => (clock.nowMs < untilMs ? before : after);
  Object.defineProperty(transport, 'featureLevels', { get, enumerable: true });
}

/**
 * Wraps a random source to record the election jitter, and to minimize timeouts while an
 * `impatient` fault is active.
 */
function hostRandom(random: Random, host: HostResources): Random {
  return {
    integer: (below, purpose) => {
      let randomValue = random.integer(below, purpose);
      if (randomValue !== 0 && host.shortTimerFaults.size > 0 && purpose.startsWith('timer.')) {
        reportFaultEffect(host.shortTimerFaults);
        randomValue = 0;
      }
      if (purpose === 'timer.election') host.electionJitterMs = randomValue;
      return randomValue;
    },
  };
}

/** Wraps a state machine to call `beforeApply` for each command that it executes. */
function withApplyHook(machine: BytesStateMachine, beforeApply: HostResources['beforeApply']) {
  const apply: BytesStateMachine['apply'] = (bytes, entry) => {
    beforeApply(entry, bytes);
    return machine.apply(bytes, entry);
  };
  return { ...machine, apply };
}

/** A process that has died in `apply` has skipped an entry, so it must decide nothing more. */
function withDecisionsOfProcess(
  machine: BytesStateMachine,
  isAlive: () => boolean,
): BytesStateMachine {
  if (machine.lookAhead === undefined) return machine;
  return {
    ...machine,
    lookAhead: (log) =>
      machine.lookAhead!({
        ...log,
        decide: (command) => {
          if (isAlive()) log.decide(command);
        },
      }),
  };
}

/** Patches `store` so that a process which has died in a step no longer changes the note. */
function withNoteOfProcess(store: LogStore, isAlive: () => boolean): LogStore {
  const note = store.progressNote;
  if (note === undefined) return store;
  const value: typeof note = {
    ...note,
    write: (line) => {
      if (isAlive()) note.write(line);
    },
    remove: () => {
      if (isAlive()) note.remove();
    },
  };
  return Object.defineProperty(store, 'progressNote', { value });
}

/** Patches `store` to report the index and digest of each snapshot that it commits. */
function withSnapshotDigests(store: LogStore, report: (index: number, digest: string) => void) {
  const create: LogStore['createSnapshot'] = store.createSnapshot.bind(store);
  store.createSnapshot = (base, done) =>
    create(base, (error, writer) => {
      if (error !== undefined) return done(error, writer);
      const onCommitted = (digest: string) => report(base.index, digest);
      done(undefined, digestingWriter(writer, onCommitted));
    });
  return store;
}

function digestingWriter(writer: SnapshotWriter, report: (digest: string) => void): SnapshotWriter {
  const digest = new Digest();
  return {
    write(bytes, done) {
      digest.addBytes(bytes);
      writer.write(bytes, done);
    },
    commit: (done) =>
      writer.commit((error) => {
        if (error === undefined) report(digest.toString());
        done(error);
      }),
    abandon: () => writer.abandon(),
  };
}
