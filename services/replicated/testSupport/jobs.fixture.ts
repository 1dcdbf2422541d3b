/** Test fixture: a simulated server whose instances each run one activity, which the test ends. */
import { assign, createMachine } from 'xstate';
import { exactClock } from '../../../sim/time/exactClock.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import type { Instances } from '../instances.js';
import { type Replicated, replicate } from '../replicate.js';
import { startWorker } from '../server/client/nodeWorker.js';
import { type ActivityOptions, activity, type ProgressCall } from '../step/activity.js';
import { Deployment } from './deployment.fixture.js';

export interface JobCall extends ProgressCall<any> {
  resolve(output?: unknown): void;
  reject(error: unknown): void;
}

export class Jobs {
  readonly calls: JobCall[] = [];
  /** While it is set, the machine throws on a token. */
  isBroken = false;
  deployment!: Deployment;
  /** The state machine of the first start. */
  instances!: Instances;
  #machines!: Replicated<any>;

  machine(options: ActivityOptions<any> = {}, src = 'work') {
    const work = activity(
      (call) =>
        new Promise(
          (resolve, reject) => void this.calls.push(Object.assign(call, { resolve, reject })),
        ),
      options,
    );
    const append = assign(({ context, event }: any) => ({
      text: this.isBroken ? JSON.parse('') : context.text + event.text,
    }));
    const onError = {
      target: 'failed',
      actions: assign({ error: ({ event }: any) => event.error }),
    };
    const input = ({ context }: any): unknown => context.input;
    const working = {
      invoke: { id: 'work', src, input, onDone: 'done', onError },
      on: { token: { actions: append }, cancel: 'done' },
    };
    const context = (args: any): object => ({ input: args.input, text: '' });
    const config = { context, initial: 'working', states: { working, done: {}, failed: {} } };
    return createMachine(config as any, { actors: { [src]: work } });
  }

  code(options: ActivityOptions<any> = {}, more: object = {}, src?: string): Replicated<any> {
    return replicate({ m: this.machine(options, src) }, more);
  }

  async serve(machines: Replicated<any> = this.code()): Promise<this> {
    this.#machines = machines;
    const apply = (target: any, _: unknown, args: unknown[]) => (this.instances = target(...args));
    this.deployment = new Deployment(new Proxy(machines, { apply }), 1);
    await this.deployment.wait(1_000);
    return this;
  }

  async addWorker(concurrency = 64): Promise<void> {
    const { cluster, connection } = this.deployment;
    const clock = exactClock(cluster.simulation.surroundings.clock);
    const options = { concurrency, log: () => {} };
    await this.settle(
      startWorker(this.#machines, Object.assign(connection, { clock }), options).ready,
    );
  }

  /** Also waits for what follows from the promise. */
  async settle<T>(promise?: Promise<T>): Promise<T> {
    const result = promise && (await this.deployment.settle(promise));
    // Promises settle only between two waits.
    for (let round = 0; round < 5; round++) await this.deployment.wait(20);
    return result!;
  }

  /** Starts an instance for each key, with that key as its input. Returns the latest call. */
  async start(...keys: string[]): Promise<JobCall> {
    const logicOf = (key: string) => this.#machines.actor(this.deployment.connection, 'm', key);
    await this.settle(Promise.all(keys.map((key) => logicOf(key).start({ input: key }))));
    return this.last;
  }

  get last(): JobCall {
    return this.calls.at(-1)!;
  }

  get inputs(): string {
    return this.calls.map(({ input }) => input).join(' ');
  }

  async finish(index: number): Promise<void> {
    this.calls[index]!.resolve();
    await this.settle();
  }

  admin(operation: 'describe' | 'history' | 'pause' | 'resume' | 'retry', key = 'k'): Promise<any> {
    return this.settle<any>(
      actorAdmin(this.deployment.connection)[operation]({ machine: 'm', key }),
    );
  }
}
