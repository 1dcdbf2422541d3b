/**
 * Replicated actors: state machine replication for XState statecharts.
 *
 * `replicate()` turns a set of machines into one Raft state machine that hosts an instance per
 * machine and key. Events go through the log. The leader steps the instance with them, and logs the
 * result, which every server applies. An instance is stored as JSON and is unpacked for each step,
 * so a step that throws has no effect.
 * Programs use an instance through ordinary XState actor logic, on a server or at a remote client.
 *
 * The path of an event, through `instances.ts`, which is the Raft state machine:
 * 1. `client/`: the actor logic, which sends events in shared entries and follows changes.
 * 2. `leader/speculation/`: the leader runs the entry on a view of the state. In `step/`, XState
 *    computes each step, with the log time and the time limit of `sandbox/`.
 * 3. `log/results/`: the leader logs the result in a seal, and every server waits for that seal.
 * 4. `log/applying/`: every server stores the result in `model/state/`, and delivers messages.
 * 5. `reads/changes/` notifies watchers, and `leader/activities/` runs side effects, which the
 *    leader claims for itself or a worker.
 *
 * Invariants:
 * - The state is a deterministic function of the log, whatever code a server has.
 * - A timer fires at most once, by log time, and before any later event for its instance.
 * - An activity may run more than once, but only the outcome under its latest claim is applied.
 * - A message is applied once, and in order with the others between the same two instances.
 * - An actor sees changes in log order and at most once. A gap is reported as `@compacted`.
 * - Of the servers, only one with the charts that the log records runs steps and activities.
 *
 * Limits: all instances are in memory, and a state may be up to 1 MiB of JSON. A step parses
 * only what it touches (`evaluation/lazySteps.ts`). `model/limits.ts` has the other bounds.
 */

import type { EventFromLogic, InputFrom, SnapshotFrom } from 'xstate';
import type { Surroundings } from '../../actors/applying/stateMachine.js';
import { warnOnce } from '../../actors/basics/warnings.js';
import type { CallOptions } from '../../actors/client/asyncClient.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { ServerId } from '../../machines/state/entry.js';
import { type ChartOutline } from '../platform/operations/admin/chartOutline.js';
import type { Shardable } from '../platform/sharding/shardable/shardable.js';
import { clientMethods } from './client/clientMethods.js';
import type { FeedOptions, FeedPage } from './client/feedTypes.js';
import type { ActorConnection } from './client/followChanges.js';
import { MachineAccess } from './client/machineAccess.js';
import type { ReplicatedLogic } from './client/replicatedLogic.js';
import { upgrade as upgradeLog } from './client/requestUpgrade.js';
import type { Client, ListOptionsOf, MachinesByName } from './clientTypes.js';
import { Instances } from './instances.js';
import { GroupWorker, type GroupWorkerOptions } from './leader/activities/groupWorker.js';
import { reportActionError } from './leader/activities/reportActionError.js';
import { activityTextsOf } from './leader/deploys/outdatedWorkers.js';
import { Diagnostics } from './leader/diagnostics.js';
import {
  type HistoryByMachine,
  type HistoryOptions,
  validateHistory,
} from './log/applying/historyRecorder.js';
import { legacy } from './log/legacy/legacy.js';
import { shardOf, shardsOfRequest } from './log/sharding/shardsOfRequest.js';
import { callListener } from './model/callListener.js';
import { limits } from './model/limits.js';
import { NotPackable } from './model/packing/pack.js';
import { versionsMax } from './model/semanticsVersions.js';
import type { FeedSettings } from './model/state/feeds.js';
import { fieldProblemOf } from './model/state/fieldIndex.js';
import { idKeptMsDefault } from './model/state/ids/idExpiry.js';
import { receiptLimits } from './model/state/ids/receipts.js';
import { parseAddress } from './model/state/instance.js';
import type { InstanceResult, InstanceView } from './model/state/instanceCommand.js';
import { shardCount } from './model/state/shardMapping.js';
import { outlineOf } from './reads/listing/describeMachines.js';
import type { InstanceCounts } from './reads/listing/scanInstances.js';
import type { Interrupter } from './sandbox/interrupter.js';
import { systemInterrupter } from './sandbox/nodeInterrupter.js';
import { now } from './sandbox/stepContext.js';
import { activitiesByKey, chartSetOf } from './step/adapting/skeleton.js';
import { HostedMachine } from './step/evaluation/hostedMachine.js';
import {
  CodeVersions,
  type Migrations,
  type PayloadMigrations,
  publicAddressOf,
  publicNameOf,
  storedNameOf,
  type VersionCode,
} from './step/machineVersions.js';
import { type ActivityFunctions, ActivityReplacer } from './step/replaceActivities.js';
import { type Finding, NotReplicable } from './step/validation/notReplicable.js';
import { unusedSchemasIn } from './step/validation/schemas.js';
import {
  unknownLinksIn,
  unnamedSiblingsIn,
  validateMachine,
} from './step/validation/validateMachine.js';
import { validatePayloads } from './step/validation/validatePayloads.js';
import { canEnd, type ExplicitCause, observedInput } from './step/workflows.js';
import type { FieldPath, InstanceOf, LogicOf } from './strictTypes.js';

export type { MachinesByName };

/** An event and the instance that it is addressed to. */
export type ActorCommand<Ms extends MachinesByName> = {
  [K in keyof Ms & string]: {
    readonly machine: K;
    readonly key: string;
    readonly event: EventFromLogic<Ms[K]>;
  };
}[keyof Ms & string];

export interface ActorQuery<Ms extends MachinesByName> {
  readonly machine: keyof Ms & string;
  readonly key: string;
}

export interface ReplicateOptions<
  Ms extends MachinesByName,
  Defaulted extends keyof Ms = keyof Ms,
  Before extends MachinesByName = any,
> {
  /** For each machine, a function that supplies input if `start` gave none. Default: `{ key }`. */
  readonly input?: { readonly [K in Defaulted]?: (key: string) => NoInfer<InputFrom<Ms[K]>> };
  /**
   * For each machine, whether an event or a message creates an instance that does not exist. With
   * `false`, it is rejected with the reason `missing`, and only `start` or a parent that invokes
   * the instance creates it. This may change without a new `version`. Default: false for a
   * workflow, which is a machine that can end or that needs input, and true for any other.
   */
  readonly create?: { readonly [K in keyof Ms]?: boolean };
  /**
   * For each machine, up to 8 fields of its context by which `list` and `count` find and sort
   * instances without a scan. A nested field has a dotted path. This may change without a new
   * `version`.
   */
  readonly indexes?: { readonly [K in keyof Ms]?: readonly FieldPath<Ms[K]>[] };
  /**
   * The machines whose changes `changes` can read. `keptBytes` is the memory in which each group
   * keeps the latest removals for readers that are away, by default 16 MiB. Those that a connected
   * reader has yet to read may take more. The leader's value counts, and it may change without a
   * new `version`.
   */
  readonly feeds?: { readonly [K in keyof Ms]?: boolean | { readonly keptBytes?: number } };
  /**
   * How long the state of a finished instance can be read, in ms: one value, or one for each
   * machine. A lack of memory can shorten it. The key stays used afterwards. Default: one hour.
   */
  readonly finalKeptMs?: number | { readonly [K in keyof Ms]?: number };
  /**
   * How long the `id` of a call, and the key of a finished instance after its removal, are
   * remembered, in ms, from ten minutes up. The leader's value counts, also for those that are
   * already stored. Default: one week.
   */
  readonly idKeptMs?: number;
  /**
   * Allows side effects in the machines. The leader runs `fromPromise`, `fromCallback` and
   * `fromObservable` as activities, at least once, and plain function actions at most once.
   */
  readonly effects?: 'leader';
  /**
   * Where every server must run the machines, as during an upgrade of raftchart: detects
   * nondeterminism by running the first step of each kind twice. Default: true.
   */
  readonly traps?: boolean;
  /** The version of the stored states. Raise it to run `migrate`. It cannot fall. Default: 1. */
  readonly version?: number;
  /**
   * The previous version of the machines. With it, the servers keep running that version until
   * `upgrade` or `autoUpgrade` switches the log, so the deploy can be rolled back until then.
   * Without it, the log switches once a majority has the new code.
   */
  readonly before?: Replicated<Before>;
  /**
   * With `before`: makes the leader upgrade to this version by itself, once every server of its
   * group has the code and every instance can follow. Default: false.
   */
  readonly autoUpgrade?: boolean;
  /** For each renamed machine, its first name, under which its instances remain stored. */
  readonly storedAs?: { readonly [K in keyof Ms]?: string };
  /**
   * Converts states that earlier machine versions wrote. By default they are used unchanged.
   * Without `before`, the old context has the type `any`.
   */
  readonly migrate?: (
    old: NoInfer<InstanceOf<Ms, Before>>,
    from: number,
  ) => NoInfer<InstanceOf<Ms>>;
  /**
   * For each machine, converts the events, inputs and outcomes whose meaning this version has
   * changed. Those that it does not list reach this version unchanged.
   */
  readonly migratePayloads?: { readonly [K in keyof Ms]?: PayloadMigrations };
  /**
   * The last resort after RAFT_DIVERGED, in ms since 1970. Older entries are replayed without a
   * check, so acknowledged states may change and activities repeat.
   */
  readonly rewriteHistoryBeforeMs?: number;
  /**
   * The processor time that the machine's code may use for one event, in ms, or `Infinity`. Beyond
   * it the instance fails. The leader's value counts. It needs Node. Default:
   * 500.
   */
  readonly stepTimeoutMs?: number;
  /**
   * What each instance records of its recent steps, by machine. `false` records nothing. A history
   * never affects a step, so this may change without a new `version`. Default: 20 steps each.
   */
  readonly history?: false | { readonly [K in keyof Ms]?: HistoryOptions | false };
  /**
   * Called on the leader when a plain function action throws or rejects, and when a rejected
   * message cannot return because its sender has ended. If `retry.when` throws, it is called in the
   * process that ran the activity. Default: print the error.
   */
  readonly onActionError?: (error: unknown, instance: ActorQuery<Ms>) => void;
}

export type ListedInstance<Ms extends MachinesByName, Name extends keyof Ms = keyof Ms> = {
  [K in Name]: {
    readonly machine: K;
    readonly key: string;
    readonly snapshot: SnapshotFrom<Ms[K]>;
  };
}[Name];

export interface InstancePage<Ms extends MachinesByName, Name extends keyof Ms = keyof Ms> {
  readonly instances: readonly ListedInstance<Ms, Name>[];
  /** The cursor to pass to `list` for the next page. Undefined on the last page. */
  readonly cursor: string | undefined;
  /** Set if the filter has seen some instances as they were before a migration. */
  readonly isMigrating?: true;
}

type WorkerSettings = Omit<GroupWorkerOptions, 'codeVersions' | 'logicByKey' | 'onAttemptEnded'>;

/**
 * Creates the Raft state machine. `Defaulted` names the machines whose `start` needs no input,
 * because the option `input` has a function for them.
 */
export interface Replicated<Ms extends MachinesByName, Defaulted extends keyof Ms = keyof Ms> {
  (
    id?: ServerId,
    surroundings?: Surroundings,
  ): Shardable<ActorCommand<Ms>, InstanceResult, ActorQuery<Ms>, InstanceView | undefined>;
  /** The machines, for the compiler only. It is undefined at run time. */
  readonly types?: { readonly machines: Ms; readonly defaulted: Defaulted };
  /** The version number of these machines, as given in the options. */
  readonly version: number;
  /** The number of shards over which `sharded` spreads the instances: 256. */
  readonly shardCount: number;
  /** Returns the shard of an instance. */
  shardOf(machine: keyof Ms & string, key: string): number;
  /** @internal This version's migrations. */
  readonly versionCode: Migrations;
  /** @internal Returns the name that commands use for a machine; see `storedAs`. */
  storedNameOf(machine: string): string;
  /** @internal Starts a worker in the copy of raftchart that has defined the activities. */
  createWorker(
    options: WorkerSettings,
    onWarning?: Diagnostics['onWarning'],
    diagnostics?: Diagnostics,
  ): GroupWorker;
  /** Returns the methods that make a cluster or a server of these machines a {@link Client}. */
  clientMethods(
    connection: ActorConnection,
  ): Pick<
    Client<{ readonly types?: { readonly machines: Ms; readonly defaulted: Defaulted } }>,
    'actor' | 'list' | 'count' | 'changes'
  >;
  /** Returns the shards of a command or query, for `ShardedClient`. */
  shardsOf(request: ActorCommand<Ms> | ActorQuery<Ms>): readonly number[];
  /** Returns a page of the instances that match, by default ordered by machine and key. */
  list<K extends keyof Ms & string = keyof Ms & string>(
    connection: ActorConnection,
    options?: ListOptionsOf<Ms, K>,
  ): Promise<InstancePage<Ms, K>>;
  /** Counts the instances that match. Without `prefix` and `context`, it takes constant time. */
  count<K extends keyof Ms & string = keyof Ms & string>(
    connection: ActorConnection,
    options?: Omit<ListOptionsOf<Ms, K>, 'limit' | 'cursor'>,
  ): Promise<InstanceCounts>;
  /**
   * Follows the latest states and the removals of a machine's instances, without end. It throws
   * RAFT_CURSOR_EXPIRED if it cannot continue from `cursor` without missing a change.
   */
  changes<K extends keyof Ms & string>(
    connection: ActorConnection,
    options: FeedOptions<K>,
  ): AsyncIterableIterator<FeedPage<SnapshotFrom<Ms[K]>>>;
  /**
   * Returns actor logic for the instance with this key, to pass to `createActor`. The connection
   * may be a server, a cluster or a client. Throws for an unknown machine or an invalid key.
   */
  actor<K extends Defaulted & string>(
    connection: ActorConnection,
    machine: K,
    key: string,
  ): ReplicatedLogic<Ms[K]>;
  /** For any other machine, `start` demands input if the machine needs more than `key`. */
  actor<K extends keyof Ms & string>(
    connection: ActorConnection,
    machine: K,
    key: string,
  ): LogicOf<Ms[K]>;
  /**
   * Switches the log to this version of the machines. Deploy the code to every server first, since
   * a server that lacks it cannot lead afterwards. The
   * call does nothing if the log is already at this version. It rejects if the log is at a later
   * version. If instances are in states that this version lacks, it rejects with RAFT_VERSION and
   * reports how many there are.
   */
  upgrade(connection: ActorConnection, options?: CallOptions): Promise<void>;
  /**
   * Returns a copy for a test, in which the named activities run other functions. They keep their
   * options, such as `retry` and `rate`. Throws for a name that no machine has.
   */
  withActivities(functions: ActivityFunctions): Replicated<Ms, Defaulted>;
}

const finalKeptMsDefault = 60 * 60 * 1_000;

/** The arguments of `replicate`, and the versions of the machines that follow from them. */
export interface Definition {
  readonly machines: MachinesByName;
  readonly options: ReplicateOptions<any>;
  readonly codeVersions: CodeVersions;
}

/** The symbol is registered, because a command may load a module that has its own raftchart. */
const definitionKey = Symbol.for('raftchart.definition');

/** Returns what `replicated` was made from. Throws unless it is a result of `replicate`. */
export function definitionOf(replicated: Replicated<any>): Definition {
  const definition = Reflect.get(Object(replicated), definitionKey) as Definition | undefined;
  if (definition === undefined) throw new TypeError('expected the result of replicate()');
  return definition;
}

const knownOptions: KnownOptions<ReplicateOptions<MachinesByName>> = {
  input: true,
  create: true,
  indexes: true,
  feeds: true,
  finalKeptMs: true,
  idKeptMs: true,
  effects: true,
  traps: true,
  version: true,
  before: true,
  autoUpgrade: true,
  storedAs: true,
  migrate: true,
  migratePayloads: true,
  rewriteHistoryBeforeMs: true,
  stepTimeoutMs: true,
  history: true,
  onActionError: true,
};

const knownHistoryOptions: KnownOptions<HistoryOptions> = { entries: true, payloads: true };

/**
 * Turns statecharts into a replicated state machine. Validates each machine and creates a throwaway
 * instance of it; throws {@link NotReplicable} with all problems found. The state of an instance is
 * limited to 1 MiB of JSON, so put unbounded data into separate instances.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * const machines = replicate({ order });
 * const cluster = await createCluster({ servers: 3, stateMachine: machines });
 * const { snapshot } = await cluster.actor('order', '7').execute({ type: 'pay' });
 * console.log(snapshot.value); // paid
 * await cluster.stop();
 * ```
 */
export function replicate<
  Ms extends MachinesByName,
  Defaulted extends keyof Ms = never,
  Before extends MachinesByName = any,
>(machines: Ms, options?: ReplicateOptions<Ms, Defaulted, Before>): Replicated<Ms, Defaulted>;
export function replicate(
  machines: MachinesByName,
  options: ReplicateOptions<MachinesByName> = {},
): Replicated<any> {
  assertKnownOptions('replicate', options, knownOptions);
  assertKnownOptions('replicate: input', options.input, machines);
  for (const [name, history] of Object.entries(options.history || {}))
    assertKnownOptions(`replicate: history.${name}`, history, knownHistoryOptions);
  const { rewriteHistoryBeforeMs = 0 } = options;
  assertIntegerInRange(
    'rewriteHistoryBeforeMs',
    rewriteHistoryBeforeMs,
    0,
    Number.MAX_SAFE_INTEGER,
  );
  const { idKeptMs = idKeptMsDefault } = options;
  assertIntegerInRange('idKeptMs', idKeptMs, receiptLimits.keptMsMin, Number.MAX_SAFE_INTEGER);
  const { history: historyByName = {} } = options;
  if (historyByName !== false) validateHistory(historyByName, Object.keys(machines));
  const earlier =
    options.before === undefined ? [] : definitionOf(options.before).codeVersions.all();
  const newest = createVersionCode(machines, options, earlier[0]);
  const codeVersions = new CodeVersions([newest, ...earlier]);
  const history =
    historyByName &&
    withNames(historyByName as HistoryByMachine, (name) => storedNameOf(newest, name));
  const instancesOptions = { codeVersions, idKeptMs, rewriteHistoryBeforeMs };
  const createInterrupter = Reflect.get(options, interrupterOption) as
    | ((id?: ServerId) => Interrupter)
    | undefined;
  // Real time must not affect a simulated run.
  const interrupterFor = (id: ServerId | undefined, isSimulated = false) =>
    createInterrupter?.(id) ?? (isSimulated ? undefined : systemInterrupter());
  const onActionError = (error: unknown, address: string): void => {
    if (options.onActionError === undefined) return reportActionError(error, address);
    callListener(
      () => options.onActionError!(error, publicAddressOf(newest, address)),
      (thrown) => reportActionError(thrown, address),
    );
  };
  const create = (id?: ServerId, { isSimulated }: Partial<Surroundings> = {}) =>
    new Instances({
      ...instancesOptions,
      history,
      onActionError,
      isSimulated,
      interrupter: interrupterFor(id, isSimulated),
    });
  const known = [...newest.machines].map(([storedName, hosted]) => {
    const name = publicNameOf(newest, storedName);
    return [name, { hosted, machine: machines[name]! }] as const;
  });
  let outlines: readonly (readonly [string, ChartOutline])[] | undefined;
  const chartsOf = (name: string | undefined): readonly ChartOutline[] => {
    outlines ??= codeVersions
      .all()
      .flatMap((versionCode) =>
        [...versionCode.machines].map(
          ([storedName, { chart }]) => [storedName, outlineOf(chart.original.root)] as const,
        ),
      );
    return outlines.flatMap(([storedName, outline]) =>
      name === undefined || storedName === storedNameOf(newest, name) ? outline : [],
    );
  };
  const access = new MachineAccess(newest, new Map(known), chartsOf);
  const names = new Map(
    known.map(([name, { hosted }]) => [name, { hosted: { name: hosted.name } }]),
  );
  const catalog = { versionCode: newest, machines: names, chartsOf };
  const actor = (connection: ActorConnection, name: string, key: string) =>
    access.actor(connection, name, key, connection?.isTolerant);
  const upgrade: Replicated<any>['upgrade'] = (connection, callOptions) =>
    upgradeLog(connection, newest.version, callOptions);
  const createWorker: Replicated<any>['createWorker'] = (
    settings,
    onWarning = () => {},
    diagnostics = new Diagnostics(),
  ) => {
    diagnostics.onWarning = onWarning;
    return new GroupWorker({
      ...settings,
      logicByKey: activitiesByKey(codeVersions),
      charts: chartSetOf(newest).id,
      texts: activityTextsOf(newest),
      codeVersions,
      onActionError,
      onAttemptEnded: (attempt) => diagnostics.reportAttempt(attempt),
    });
  };
  const sharding = {
    shardCount,
    shardOf: (name: string, key: string) => shardOf(storedNameOf(newest, name), key),
    shardsOf: shardsOfRequest,
  };
  const members = {
    storedNameOf: (name: string) => storedNameOf(newest, name),
    versionCode: newest,
    createWorker,
    clientMethods: (connection: ActorConnection) => clientMethods(connection, catalog),
    actor,
    upgrade,
    withActivities: (functions: ActivityFunctions) => withActivities(replicated, functions),
    list: access.list.bind(access),
    count: access.count.bind(access),
    changes: access.changes.bind(access),
    version: newest.version,
    ...sharding,
  };
  const replicated: Replicated<any> = Object.assign(create, members) as never;
  const definition: Definition = { machines, options, codeVersions };
  return Object.defineProperty(replicated, definitionKey, { value: definition });
}

function withActivities(original: Replicated<any>, functions: ActivityFunctions): Replicated<any> {
  const replacer = new ActivityReplacer(functions);
  const copyOf = (replicated: Replicated<any>): Replicated<any> => {
    const { machines, options } = definitionOf(replicated);
    const copies = Object.entries(machines).map(([name, it]) => [name, replacer.replaceIn(it)]);
    const before = options.before && { before: copyOf(options.before) };
    return replicate<any, PropertyKey>(Object.fromEntries(copies), { ...options, ...before });
  };
  const copy = copyOf(original);
  replacer.assertComplete(activitiesByKey(definitionOf(copy).codeVersions).values());
  return copy;
}

function createVersionCode(
  machines: MachinesByName,
  options: ReplicateOptions<MachinesByName>,
  earlier: VersionCode | undefined,
): VersionCode {
  const { version = 1, traps, migrate, effects, autoUpgrade } = options;
  const { stepTimeoutMs = limits.stepTimeoutMs } = options;
  if (stepTimeoutMs !== Number.POSITIVE_INFINITY)
    assertIntegerInRange('stepTimeoutMs', stepTimeoutMs, 10, 3_600_000);
  if (effects !== undefined && effects !== 'leader') {
    throw new RangeError(`effects: ${String(effects)} is not 'leader'`);
  }
  assertIntegerInRange('version', version, 1, versionsMax - 1);
  if (earlier !== undefined && earlier.version >= version)
    throw new RangeError(`version: ${version} must be higher than ${earlier.version}`);
  const entries = Object.entries(machines);
  const storedNames = storedNamesOf(Object.keys(machines), options.storedAs);
  const finalKeptMs = retentionOf(options.finalKeptMs, Object.keys(machines), storedNames);
  const inputs: Readonly<Record<string, ((key: string) => unknown) | undefined>> =
    options.input ?? {};
  const indexes = indexesOf(options.indexes as never, Object.keys(machines), storedNames);
  const creates = createsOf(options.create, Object.keys(machines));
  const hosted = new Map<string, HostedMachine>();
  const explicitMachines = new Map<string, ExplicitCause>();
  const observedMachines = new Set<string>();
  const findings = entries.flatMap(([name, machine]) => {
    const staticFindings = validateMachine(name, machine, effects);
    if (staticFindings.length > 0) return staticFindings;
    const mistakes = [
      ...(unnamedSiblingsOption in options ? [] : unnamedSiblingsIn(name, machine)),
      ...unusedSchemasIn(name, machine),
      ...unknownLinksIn(name, machine, [
        ...new Set([...Object.keys(machines), ...storedNames.values()]),
      ]),
    ];
    if (mistakes.length > 0) return mistakes;
    const input = inputs[name] ?? ((key: string) => ({ key }));
    const storedName = storedNames.get(name) ?? name;
    const hostedMachine = new HostedMachine({
      name: storedName,
      machine,
      input,
      traps,
      effects,
      storedNames,
    });
    hosted.set(storedName, hostedMachine);
    let cause: ExplicitCause | undefined = canEnd(machine.root) ? 'canEnd' : undefined;
    const trialInput = inputs[name]
      ? undefined
      : { value: observedInput(trialKey, () => (cause = 'needsInput')) };
    const problems = dryRun(hostedMachine, machine.id, trialInput, indexes.get(storedName));
    if (creates[name] !== undefined) cause = creates[name] ? undefined : 'option';
    else if (trialInput !== undefined) observedMachines.add(storedName);
    if (cause !== undefined) explicitMachines.set(storedName, cause);
    return problems;
  });
  if (findings.length > 0) throw new NotReplicable(findings);
  const payloads = validatePayloads(options.migratePayloads, machines, storedNames, version);
  const stepOptions = { explicitMachines, migrate, payloads, traps, finalKeptMs, stepTimeoutMs };
  const feeds = feedsOf(options.feeds, Object.keys(machines), storedNames);
  return {
    version,
    machines: hosted,
    indexes,
    feeds,
    storedNames,
    earlier,
    autoUpgrade,
    observedMachines,
    hasSchemas: entries.some(([, machine]) => machine.schemas !== undefined),
    ...stepOptions,
  };
}

/** Validates the option `finalKeptMs`. */
function retentionOf(
  option: ReplicateOptions<MachinesByName>['finalKeptMs'] = finalKeptMsDefault,
  names: readonly string[],
  storedNames: ReadonlyMap<string, string>,
): VersionCode['finalKeptMs'] {
  if (typeof option !== 'object' || option === null) {
    assertIntegerInRange('finalKeptMs', option, 0, limits.delayMsMax);
    return () => option;
  }
  const byStoredName = new Map<string, number>();
  for (const [name, ms = finalKeptMsDefault] of Object.entries(option)) {
    if (!names.includes(name)) throw new RangeError(`finalKeptMs: there is no machine ${name}`);
    assertIntegerInRange(`finalKeptMs.${name}`, ms, 0, limits.delayMsMax);
    byStoredName.set(storedNames.get(name) ?? name, ms);
  }
  return (address) => byStoredName.get(parseAddress(address).machine) ?? finalKeptMsDefault;
}

/** Validates the option `create`. */
function createsOf(
  option: ReplicateOptions<MachinesByName>['create'] = {},
  names: readonly string[],
): Readonly<Record<string, boolean | undefined>> {
  if (typeof option !== 'object' || option === null || Array.isArray(option))
    throw new RangeError(`create must name machines, as in { ${names[0]}: false }`);
  for (const [name, creates = true] of Object.entries(option)) {
    if (!names.includes(name)) throw new RangeError(`create: there is no machine ${name}`);
    if (typeof creates !== 'boolean') throw new RangeError(`create.${name} must be true or false`);
  }
  return Object.assign(Object.create(null), option);
}

const keptBytesDefault = 16 * 1024 * 1024;

/** Validates the option `feeds`. */
function feedsOf(
  option: ReplicateOptions<MachinesByName>['feeds'] = {},
  names: readonly string[],
  storedNames: ReadonlyMap<string, string>,
): FeedSettings {
  if (typeof option !== 'object' || option === null || Array.isArray(option))
    throw new RangeError(`feeds must name machines, as in { ${names[0]}: true }`);
  return Object.entries(option).flatMap(([name, feed = false]) => {
    if (!names.includes(name)) throw new RangeError(`feeds: there is no machine ${name}`);
    if (feed === false) return [];
    const settings = feed === true ? {} : feed;
    if (Object(settings) !== settings)
      throw new RangeError(`feeds.${name} must be true, false or { keptBytes }`);
    assertKnownOptions(`replicate: feeds.${name}`, settings, { keptBytes: true });
    const { keptBytes = keptBytesDefault } = settings;
    assertIntegerInRange(`feeds.${name}.keptBytes`, keptBytes, 1_024, 2 ** 28);
    return [[storedNames.get(name) ?? name, keptBytes] as const];
  });
}

const indexedFieldsMax = 8;

/** Validates the option `indexes`, and returns it by stored names. */
function indexesOf(
  option: Readonly<Record<string, readonly string[] | undefined>> | undefined,
  names: readonly string[],
  storedNames: ReadonlyMap<string, string>,
): ReadonlyMap<string, readonly string[]> {
  const indexes = new Map<string, readonly string[]>();
  for (const [name, paths = []] of Object.entries(option ?? {})) {
    if (!names.includes(name)) throw new RangeError(`indexes: there is no machine ${name}`);
    const isList = Array.isArray(paths) && paths.every((path) => typeof path === 'string');
    if (!isList || paths.length > indexedFieldsMax)
      throw new RangeError(`indexes.${name} must list up to ${indexedFieldsMax} names of fields`);
    if (paths.length > 0) indexes.set(storedNames.get(name) ?? name, [...new Set(paths)]);
  }
  return indexes;
}

/** Validates the names of the machines, and returns the stored names of the renamed ones. */
function storedNamesOf(
  names: readonly string[],
  storedAs: Readonly<Record<string, string | undefined>> = {},
): ReadonlyMap<string, string> {
  const renames = Object.entries(storedAs).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  const storedNames = new Map(renames);
  for (const name of [...names, ...storedNames.values()]) {
    if (name === '' || name.includes('/'))
      throw new RangeError(`${name}: a machine name must be non-empty and have no slash`);
  }
  for (const [name, storedName] of renames) {
    if (!names.includes(name)) throw new RangeError(`storedAs: there is no machine ${name}`);
    const other = names.find((it) => it !== name && (storedNames.get(it) ?? it) === storedName);
    if (other !== undefined)
      throw new RangeError(`storedAs: ${name} and ${other} would both be stored as ${storedName}`);
  }
  return storedNames;
}

function withNames<T>(byName: Readonly<Record<string, T>>, rename: (name: string) => string) {
  return Object.fromEntries(Object.entries(byName).map(([name, value]) => [rename(name), value]));
}

function assertIntegerInRange(name: string, value: number, min: number, max: number): void {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${name}: ${value} is not an integer from ${min} to ${max}`);
}

/** The key of a test-only option that creates a server's {@link Interrupter}. */
export const interrupterOption = Symbol('how steps are interrupted');

/** The key of a test-only option that allows unnamed siblings, as recorded charts may have them. */
export const unnamedSiblingsOption = Symbol('a chart of an earlier release');

const trialKey = 'a key';

/** Creates a throwaway instance, to find errors that would prevent every instance from starting. */
function dryRun(
  hosted: HostedMachine,
  rootId: string,
  input: { readonly value: unknown } | undefined,
  indexed: readonly string[] = [],
): Finding[] {
  try {
    const { state } = hosted.begin(trialKey, { at: now(), seed: 0, runsOnce: true }, input);
    for (const path of indexed) {
      const problem = fieldProblemOf(hosted.name, state.context, path, 'order');
      if (problem !== undefined) warnOnce(problem);
    }
  } catch (error) {
    // Ignore other errors: they may come from the dummy key, or from input that is missing here.
    if (!(error instanceof NotPackable || error instanceof legacy.NotDeterministic)) return [];
    const [reason = '', remedy = 'use JSON values, Map, Set, Date, Uint8Array or bigint'] =
      error.message.split('; ');
    return [{ machine: hosted.name, state: `${rootId}, at startup`, reason, remedy }];
  }
  return [];
}
