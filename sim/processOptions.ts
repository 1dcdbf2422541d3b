/**
 * Builds the options of one simulated process: the production server on its host's simulated parts.
 */
import { type BytesStateMachine, onBytes } from '../actors/applying/bytesStateMachine.js';
import type { AppliedEntry } from '../actors/applying/stateMachine.js';
import type { Random } from '../actors/random.js';
import type { ServerActorOptions } from '../actors/serverActorOptions.js';
import type { LogStore } from '../actors/store/logStore.js';
import { walStore } from '../actors/store/wal/walStore.js';
import type { Clock } from '../actors/time/clock.js';
import type { Transport } from '../actors/transport/transport.js';
import type { ServerId } from '../machines/entry.js';
import { serverRandom } from './chance.js';
import { digestingSnapshots } from './digestingSnapshots.js';
import type { SectorDisk } from './disks/disk.js';
import { type Mattered, tell } from './faults/lasting.js';
import type { LocalTime } from './time/localTime.js';
import type { Pace } from './time/pace.js';
import { processClock } from './time/processClock.js';
import type { World } from './world.js';

/** Segments are small, so that a run of a few seconds rolls over several times. */
const segmentBytesDefault = 256 * 1024;

/** Request timeout, in ms, including the wait for a leader. It is short because runs are short. */
export const timeoutMs = 1_000;

/** Long-poll time of watch requests, shorter than in production because runs are short. */
export const watches = { holdMs: 400 };

/** The parts of a host that its processes use. */
export interface Machine {
  readonly number: number;
  readonly id: ServerId;
  readonly disk: SectorDisk;
  readonly time: LocalTime;
  readonly pace: Pace;
  /** Active `impatient` faults, which make every randomized timer as short as possible. */
  readonly impatience: ReadonlySet<Mattered>;
  /** Called before a command is applied. Throws to simulate the death of the process. */
  applying(entry: AppliedEntry): void;
}

/** One process of a host. `number` is its incarnation. */
export interface MachineProcess {
  readonly number: number;
  readonly isAlive: () => boolean;
}

/** Options that `ServerActorOptions` may omit but that the simulator always sets. */
interface ProcessClockAndCodec {
  readonly clock: Clock;
  readonly encodeValue: (value: unknown) => Uint8Array;
}

/** Returns all server options except the transport. */
export function processOptions<C, R>(
  world: World<C, R>,
  machine: Machine,
  life: MachineProcess,
): Omit<ServerActorOptions, 'transport' | 'clock' | 'encodeValue'> & ProcessClockAndCodec {
  const { id, number, pace, time, impatience } = machine;
  const { isAlive } = life;
  const { sessionsMax, turns } = world.schedule;
  const random = serverRandom(world.seed, number + life.number * 64);
  const wake = (run: () => void) => pace.when('timers', () => isAlive() && run());
  const plain = onBytes(world.stateMachine(id, { isSimulated: true }), world.codec);
  return {
    id,
    clusterId: 'simulated',
    servers: world.addresses,
    stateMachine: told(plain, (entry) => isAlive() && machine.applying(entry)),
    encodeValue: (value) => world.codec.encode(value),
    proposalTimeoutMs: timeoutMs,
    store: machineStore(world, machine),
    random: hurried(random, impatience),
    clock: processClock(world.clock, time, { isAlive, wake, turnMs: turns?.turnMs }),
    settings: world.schedule.settings,
    sessionLimits: sessionsMax === undefined ? undefined : { sessionsMax },
    turnLimits: turns,
    machine: world.machine,
  };
}

/**
 * Creates a host's log store on its simulated disk, and reports its snapshots to the invariants.
 */
export function machineStore<C, R>(
  world: World<C, R>,
  machine: Pick<Machine, 'id' | 'number' | 'disk'>,
): LogStore {
  const { segmentBytes = segmentBytesDefault, segmentRecordsMax } = world.schedule;
  const { disk, id } = machine;
  const store = walStore({ disk, segmentBytes, segmentRecordsMax });
  return digestingSnapshots(store, (index, digest) =>
    world.observer.ask(machine, (watch) => watch.snapshotPlaced?.(id, index, digest)),
  );
}

/** Wraps a transport so that messages sent during a pause leave when the process resumes. */
export function pacedTransport(transport: Transport, pace: Pace): Transport {
  const send: Transport['send'] = (to, group, message) => {
    if (!pace.isPaused) transport.send(to, group, message);
    else pace.when('outputs', () => transport.send(to, group, message));
  };
  return { ...transport, send };
}

/** Makes every random timer draw return 0 while an `impatient` fault is active. */
function hurried(random: Random, impatience: ReadonlySet<Mattered>): Random {
  return {
    integer: (below, purpose) => {
      const drawn = random.integer(below, purpose);
      if (drawn === 0 || impatience.size === 0 || !purpose.startsWith('timer.')) return drawn;
      tell(impatience);
      return 0;
    },
  };
}

/** Wraps a state machine to call `beforeApply` for each command that it executes. */
function told(
  stateMachine: BytesStateMachine,
  applying: (entry: AppliedEntry) => void,
): BytesStateMachine {
  return {
    ...stateMachine,
    apply: (bytes, entry) => {
      applying(entry);
      return stateMachine.apply(bytes, entry);
    },
  };
}
