/**
 * Any statechart as a replicated actor: machines in, a state machine out that hosts their
 * instances, and for each instance an actor that runs anywhere.
 */
import type { AnyStateMachine, EventFromLogic, InputFrom } from 'xstate';
import type { MakeStateMachine, Surroundings } from '../../actors/applying/stateMachine.js';
import type { CallOptions } from '../../actors/client/promisingClient.js';
import type { ServerId } from '../../machines/entry.js';
import type { DoWork } from './activities/activityRunner.js';
import type { ActorConnection } from './changes/follow.js';
import { HostedMachine } from './hostedMachine.js';
import { type InstanceAnswer, type InstanceView, readAddress } from './instanceCommand.js';
import { Instances } from './instances.js';
import { limits } from './limits.js';
import { type Migrate, type Release, Releases } from './releases.js';
import { type ReplicatedLogic, replicatedLogic } from './replicatedLogic.js';
import { versionsMax } from './rules.js';
import { upgrade as upgradeLog } from './upgrade.js';
import { examine } from './validation/examine.js';
import { NotReplicable } from './validation/notReplicable.js';
import { rehearse } from './validation/rehearse.js';

export type Machines = Readonly<Record<string, AnyStateMachine>>;

/** An event, and whom it is for. */
export type ActorCommand<Ms extends Machines> = {
  [K in keyof Ms & string]: {
    readonly machine: K;
    readonly key: string;
    readonly event: EventFromLogic<Ms[K]>;
  };
}[keyof Ms & string];

export interface ActorQuery<Ms extends Machines> {
  readonly machine: keyof Ms & string;
  readonly key: string;
}

export interface ReplicateOptions<Ms extends Machines> {
  /** What an instance is created with, by its key; `{ key }` unless given. */
  readonly input?: { readonly [K in keyof Ms]?: (key: string) => InputFrom<Ms[K]> };
  /** For how long a final instance stays, ms of log time (an hour). */
  readonly finalKeptMs?: number;
  /**
   * Whether `Date`, `performance.now`, `Math.random` and `crypto` throw while a machine steps, as
   * `now` and `random` stand in their place, and whether first steps are taken twice and compared.
   * Unless given: in the simulator always, elsewhere unless NODE_ENV is *production*.
   */
  readonly traps?: boolean;
  /** Of these machines (1). A change of what they do is a new version, one higher. */
  readonly version?: number;
  /**
   * The machines as they were, for as long as a log may hold entries that were written for them:
   * servers can then be given the new code one by one, and `upgrade` ends it.
   */
  readonly before?: Replicated<any>;
  /** What states of earlier versions become; they stay as they are unless given. */
  readonly migrate?: Migrate;
  /**
   * How often the states of running servers are compared where something has changed, ms (10,000).
   * A server that differs from its leader stops with RAFT_DIVERGED.
   */
  readonly compareEveryMs?: number;
}

/** The same on all servers of a cluster, its options as well. */
export interface Replicated<Ms extends Machines>
  extends MakeStateMachine<
    ActorCommand<Ms>,
    InstanceAnswer,
    ActorQuery<Ms>,
    InstanceView | undefined
  > {
  /**
   * The instance with this key, for `createActor`; on a server, a cluster or a client. Throws for a
   * machine that is not there, and for a key that is none.
   */
  actor<K extends keyof Ms & string>(
    connection: ActorConnection,
    machine: K,
    key: string,
  ): ReplicatedLogic<Ms[K]>;
  /**
   * From here on the log is for this version of the machines. Each server has to have its code by
   * now: one that has not stops with RAFT_VERSION, and goes on once it is started with it. Does
   * nothing where the log is at this version already; rejects where it is further, and where there
   * are instances in states that this version does not have (RAFT_VERSION, with their number).
   */
  upgrade(connection: ActorConnection, options?: CallOptions): Promise<void>;
}

const finalKeptMsDefault = 60 * 60 * 1_000;
const compareEveryMsDefault = 10_000;

const releasesOf = new WeakMap<Replicated<any>, Releases>();

/**
 * Makes machines replicable. Throws {@link NotReplicable} with all that is wrong with them, for
 * which it begins an instance of each and forgets it. What an
 * instance keeps is copied at each step, and at most 1 MiB as JSON: what grows without end belongs
 * into instances of its own.
 */
export function replicate<Ms extends Machines>(
  machines: Ms,
  options: ReplicateOptions<Ms> = {},
): Replicated<Ms> {
  const { finalKeptMs = finalKeptMsDefault, compareEveryMs = compareEveryMsDefault } = options;
  const { delayMsMax } = limits;
  assertWhole('finalKeptMs', finalKeptMs, 0, delayMsMax);
  assertWhole('compareEveryMs', compareEveryMs, 1, 2 ** 31 - 1);
  const own = releaseOf(machines, options);
  const releases = new Releases([own, ...earlier(own, options.before)]);
  const fixed = { releases, finalKeptMs, compareEveryMs, ...testing(options) };
  const make = (_: ServerId, { isSimulated }: Partial<Surroundings> = {}) =>
    new Instances({ ...fixed, isSimulated });
  const actor: Replicated<Ms>['actor'] = (connection, name, key) => {
    const { machine: hosted } = readAddress({ machine: name, key }, own.machines);
    const machine = machines[name]!;
    return replicatedLogic({ connection, hosted, machine, key, release: own });
  };
  const upgrade: Replicated<Ms>['upgrade'] = async (connection, call) => {
    await upgradeLog(connection, own.version, call);
  };
  const replicated = Object.assign(make as unknown as Replicated<Ms>, { actor, upgrade });
  releasesOf.set(replicated, releases);
  return replicated;
}

function releaseOf<Ms extends Machines>(machines: Ms, options: ReplicateOptions<Ms>): Release {
  const { version = 1, traps, migrate } = options;
  assertWhole('version', version, 1, versionsMax - 1);
  const named = Object.entries(machines);
  const unnamable = named.find(([name]) => name === '' || name.includes('/'));
  if (unnamable !== undefined) throw new RangeError(`${unnamable[0]}: a name without a slash`);
  const inputs: Readonly<Record<string, ((key: string) => unknown) | undefined>> =
    options.input ?? {};
  const hosted = new Map<string, HostedMachine>();
  const findings = named.flatMap(([name, machine]) => {
    const found = examine(name, machine);
    if (found.length > 0) return found;
    const host = (input: (key: string) => unknown) =>
      new HostedMachine({ name, machine, input, traps });
    const one = host(inputs[name] ?? ((key) => ({ key })));
    hosted.set(name, one);
    return rehearse(one, machine.id, inputs[name] === undefined ? host : undefined);
  });
  if (findings.length > 0) throw new NotReplicable(findings);
  return { version, machines: hosted, migrate, traps };
}

/** The versions before, whose instances live on. */
function earlier(own: Release, before: Replicated<any> | undefined): readonly Release[] {
  if (before === undefined) return [];
  const releases = releasesOf.get(before)!;
  if (releases.own.version >= own.version) {
    throw new RangeError(`version: ${own.version} comes not after ${releases.own.version}`);
  }
  const lost = [...releases.own.machines.keys()].filter((name) => !own.machines.has(name));
  if (lost.length > 0) {
    throw new RangeError(
      `${lost.join()}: it may have instances, and version ${own.version} lacks it`,
    );
  }
  return releases.all();
}

function assertWhole(name: string, value: number, min: number, max: number): void {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${name}: ${value} is no whole number from ${min} to ${max}`);
}

/** How tests do the work of activities. */
export const doingWork = Symbol('how activities are done');

function testing(options: object): { readonly doWork: DoWork | undefined } {
  return { doWork: (options as { readonly [doingWork]?: DoWork })[doingWork] };
}
