/**
 * A simulated process that runs one server for each of several Raft groups. The servers have their
 * own disks but share the process's clocks. A fault that pauses or kills one server pauses or kills
 * them all. The process restarts once no fault keeps any of its servers down.
 */
import type { Random } from '../actors/basics/random.js';
import type { ServerActor } from '../actors/serverActor.js';
import type { ServerActorOptions } from '../actors/serverActorOptions.js';
import type { Clock } from '../actors/time/clock.js';
import type { Transport } from '../actors/transport/transport.js';
import type { ServerId } from '../machines/state/entry.js';
import type { ClientSocket } from '../services/platform/redis/clientSocket.js';
import { SimulatedSocket, type SocketClient } from './network/socket.js';
import { draw, purposes, serverRandom } from './random.js';
import { LocalTime, processClock } from './time/localTime.js';
import { ProcessScheduler } from './time/processScheduler.js';
import type { VirtualClock } from './time/virtualClock.js';

/** The server options that the program under test chooses. The simulator supplies the rest. */
export type ProgramServerOptions = Omit<
  ServerActorOptions,
  'transport' | 'store' | 'clock' | 'random'
>;

export interface CreatedServer {
  readonly actor: ServerActor;
  readonly transport: Transport;
}

/** The interface through which a shared process controls one of its servers. */
export interface ProcessMember {
  readonly clusterId: string;
  /** The addresses of the group's initial servers, by id. */
  readonly addresses: Readonly<Record<ServerId, string>>;
  /** Whether the folder is bootstrapped, and no fault keeps the server down. */
  readonly mayStart: boolean;
  /** Whether the server was stopped permanently. The process then runs without it. */
  readonly isRetired: boolean;
  /** Records that the program under test has stopped the server permanently. */
  markRetired(): void;
  /** Creates the server without starting it. The program under test starts it. */
  createServer(options: ProgramServerOptions): CreatedServer;
  /** Ends the server, because another server of its process was killed. */
  endWithProcess(isPowerLoss: boolean): void;
}

/** The simulated process as the program under test sees it, from one start to the next crash. */
export interface RunningProcess {
  /** The server id that this process uses in every one of its groups. */
  readonly id: ServerId;
  /** The number of the process within its run. */
  readonly number: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly members: readonly ProcessMember[];
  /** Calls `run` as soon as the process can handle input, or never if it has ended. */
  readonly whenRunning: (run: () => void) => void;
  /** Accepts the sockets of clients. Without an argument, stops accepting them. */
  listen(onSocket?: (socket: ClientSocket) => void): void;
}

export interface SharedProcessOptions {
  readonly id: ServerId;
  readonly number: number;
  readonly clock: VirtualClock;
  readonly seed: number;
  /** Delay of work deferred to the next event-loop tick, in virtual ms. */
  readonly turnMs: number | undefined;
  /** Starts the program under test. Called each time the process starts. */
  readonly launch: (process: RunningProcess) => void;
}

export class SharedProcess {
  readonly time: LocalTime;
  readonly scheduler: ProcessScheduler;
  readonly #options: SharedProcessOptions;
  readonly #members: ProcessMember[] = [];
  readonly #sockets: SimulatedSocket[] = [];
  #onSocket: ((socket: ClientSocket) => void) | undefined;
  #incarnation = 0;
  #socketCount = 0;
  #isRunning = false;

  constructor(options: SharedProcessOptions) {
    this.#options = options;
    this.time = new LocalTime(options.clock);
    this.scheduler = new ProcessScheduler(options.clock);
  }

  /** @internal The number of the process within its run. */
  get number(): number {
    return this.#options.number;
  }

  /** Identifies the current start of the process. Undefined unless it accepts clients. */
  get listeningIncarnation(): number | undefined {
    return this.#onSocket === undefined ? undefined : this.#incarnation;
  }

  add(member: ProcessMember): void {
    this.#members.push(member);
  }

  /** Schedules the start of the process, unless it is running or a fault keeps it down. */
  startIfReady(): void {
    this.#options.clock.schedule(0, () => {
      const members = this.#members.filter(({ isRetired }) => !isRetired);
      const isReady = members.length > 0 && members.every(({ mayStart }) => mayStart);
      if (isReady && !this.#isRunning) this.#start(members);
    });
  }

  /** Ends the process with all its servers and sockets. */
  end(isPowerLoss: boolean): void {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    this.#incarnation++;
    this.#onSocket = undefined;
    for (const member of this.#members) member.endWithProcess(isPowerLoss);
    for (const socket of this.#sockets.splice(0)) socket.destroy();
  }

  /** Opens a client's connection. Returns undefined if the process is not listening. */
  connect(client: SocketClient): SimulatedSocket | undefined {
    const onSocket = this.#onSocket;
    if (onSocket === undefined) return undefined;
    const { clock, seed, number } = this.#options;
    const dispatch = this.#dispatcher('inputs');
    let isAccepted = false;
    const accept = (): void => {
      if (isAccepted) return;
      isAccepted = true;
      onSocket(socket);
    };
    // An event that arrives just as a pause ends overtakes the queued accept.
    const whenRunning = (run: () => void): void =>
      dispatch(() => {
        accept();
        run();
      });
    const socketSeed = draw(seed, purposes.socket, number, ++this.#socketCount);
    const socket = new SimulatedSocket({ clock, seed: socketSeed, client, whenRunning });
    this.#sockets.push(socket);
    dispatch(accept);
    return socket;
  }

  #start(members: readonly ProcessMember[]): void {
    const { id, number, clock, seed, turnMs, launch } = this.#options;
    const incarnation = ++this.#incarnation;
    const isAlive = () => this.#incarnation === incarnation;
    this.#isRunning = true;
    launch({
      id,
      number,
      clock: processClock(clock, this.time, { isAlive, wake: this.#dispatcher('timers'), turnMs }),
      random: serverRandom(seed, number + incarnation * 1_024),
      members,
      whenRunning: this.#dispatcher('inputs'),
      listen: (onSocket) => {
        if (isAlive()) this.#onSocket = onSocket;
      },
    });
  }

  /** Returns a function that runs work in this process. After the process dies, it does nothing. */
  #dispatcher(kind: 'inputs' | 'timers'): (run: () => void) => void {
    const incarnation = this.#incarnation;
    return (run) => this.scheduler.dispatch(kind, () => this.#incarnation === incarnation && run());
  }
}
