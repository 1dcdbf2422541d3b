/**
 * Test fixture: client programs that use recipes against a simulated cluster. Each has its own
 * clock and client, and can be paused, resumed or killed.
 */
import type { AnyStateMachine } from 'xstate';
import type { MakeStateMachine } from '../../../actors/applying/stateMachine.js';
import { AsyncClient } from '../../../actors/client/asyncClient.js';
import type { RequestPort } from '../../../actors/client/sessionClient.js';
import type { Clock } from '../../../actors/time/clock.js';
import { ClientPort } from '../../../sim/clients/clientPort.js';
import { simulatedClientSettings } from '../../../sim/clients/sessionClients.js';
import type { FaultWindow } from '../../../sim/faults/fault.js';
import type { Law } from '../../../sim/law.js';
import { benign } from '../../../sim/schedule.js';
import { Simulation } from '../../../sim/simulation.js';
import { LocalTime } from '../../../sim/time/localTime.js';
import { type ReplicatedLogic, replicatedLogic } from '../client/replicatedLogic.js';
import { replicate } from '../replicate.js';
import { HostedMachine } from '../step/evaluation/hostedMachine.js';

interface ClusterOptions {
  readonly seed?: number;
  readonly windows?: readonly FaultWindow[];
  readonly laws?: readonly Law[];
  /** Further options of `replicate`. */
  readonly options?: object;
  readonly servers?: number;
  /** Replaces the state machine that is made from `machines` and `options`. */
  readonly stateMachine?: MakeStateMachine<any, any, any, any>;
}

/** A simulated cluster and its client programs. */
export class SimulatedClients {
  readonly #simulation: Simulation<any, any>;
  readonly #machines: Readonly<Record<string, AnyStateMachine>>;
  readonly #programs: Program[] = [];
  #hasProgramRun = false;

  constructor(
    machines: Readonly<Record<string, AnyStateMachine>>,
    { seed = 1, windows = [], laws, options, servers = 3, stateMachine }: ClusterOptions = {},
  ) {
    this.#machines = machines;
    this.#simulation = new Simulation({
      schedule: { ...benign(servers, 0), windows },
      seed,
      stateMachine:
        stateMachine ??
        replicate(machines as Record<string, AnyStateMachine>, {
          traps: true,
          ...options,
        }),
      laws,
    });
  }

  get simulation(): Simulation<any, any> {
    return this.#simulation;
  }

  /** The true virtual time since the start, in ms. */
  get nowMs(): number {
    return this.#simulation.nowMs;
  }

  /** The simulator's clock, for scheduling faults of programs. */
  get clock() {
    return this.#simulation.surroundings.clock;
  }

  program(): Program {
    const { clock, network } = this.#simulation.surroundings;
    const port = new ClientPort({
      client: 10 + this.#programs.length,
      servers: this.#simulation.servers.length,
      clock,
      network,
      onSend: () => {},
      onFailover: () => {},
    });
    const program = new Program(this.#simulation, port, this.#machines, () => {
      this.#hasProgramRun = true;
    });
    this.#programs.push(program);
    return program;
  }

  /** Runs until time `ms`, and calls `afterStep` after each step that involved a program. */
  async runUntil(ms: number, afterStep: () => void = () => {}): Promise<void> {
    const { clock } = this.#simulation.surroundings;
    for (let nextMs = clock.nextMs; nextMs !== undefined && nextMs <= ms; nextMs = clock.nextMs) {
      if (!this.#simulation.step()) return;
      if (!this.#hasProgramRun) continue;
      this.#hasProgramRun = false;
      await flushPromises();
      afterStep();
    }
    this.#simulation.runUntil(ms);
  }
}

/** Resolves once all pending promise callbacks have run. */
export function flushPromises(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

/** A simulated client process. Its responses and timers are delivered only while it runs. */
export class Program {
  /** The program's clock, which may jump and drift. */
  readonly time: LocalTime;
  readonly clock: Clock;
  readonly client: AsyncClient<any, any, any, any>;
  readonly #machines: Readonly<Record<string, AnyStateMachine>>;
  readonly #onRun: () => void;
  #state: 'running' | 'paused' | 'dead' = 'running';
  #waiting: (() => void)[] = [];

  constructor(
    simulation: Simulation<any, any>,
    port: RequestPort,
    machines: Readonly<Record<string, AnyStateMachine>>,
    onRun: () => void,
  ) {
    const { clock } = simulation.surroundings;
    const time = new LocalTime(clock);
    this.time = time;
    this.#machines = machines;
    this.#onRun = onRun;
    const schedule = (ms: number, run: () => void) => {
      const timer = clock.schedule(time.toVirtualMs(ms), () => this.#deliver(run));
      return () => {
        timer.run = undefined;
      };
    };
    this.clock = {
      monotonicMs: () => time.monotonicMs,
      wallMs: () => time.wallMs,
      schedule,
      defer: (run) => void schedule(0, run),
    };
    this.client = new AsyncClient({
      port: {
        request: (request, done) => {
          if (this.#state === 'dead') return;
          port.request(request, (response) => this.#deliver(() => done(response)));
        },
      },
      clock: this.clock,
      settings: simulatedClientSettings,
    });
  }

  /** Returns this program's actor logic for an instance. */
  logic<M extends AnyStateMachine>(name: string, key = 'k'): ReplicatedLogic<M> {
    const machine = this.#machines[name]!;
    const hosted = new HostedMachine({ name, machine, input: () => ({ key }), traps: true });
    const { client: connection, clock } = this;
    const versionCode = { version: 1, migrate: undefined, traps: true };
    return replicatedLogic({ connection, hosted, machine, key, clock, versionCode });
  }

  /** Pauses the program, like SIGSTOP. */
  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'running';
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const run of waiting) this.#deliver(run);
  }

  /** Kills the program without notifying the servers. */
  kill(): void {
    this.#state = 'dead';
  }

  #deliver(run: () => void): void {
    if (this.#state === 'dead') return;
    if (this.#state === 'paused') {
      this.#waiting.push(run);
      return;
    }
    this.#onRun();
    run();
  }
}
