/** The clients and the operator of a simulated key-value cluster, and the checks on replies. */

import { decoder } from '../../../actors/wire/utf8.js';
import { kvService } from '../../../services/kv/service/kvService.js';
import { HostProcess } from '../../../services/platform/host/hostProcess.js';
import type { CommandPort } from '../../../services/platform/redis/commandPort.js';
import type { RedisLimits } from '../../../services/platform/redis/limits.js';
import { slotCount } from '../../../services/platform/redis/protocol/keySlot.js';
import type { Linearization } from '../../../sim/analysis/linearization.js';
import { type SiteProcess, sitesOf } from '../../../sim/groups/groupPlacement.js';
import type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../../../sim/groups/groupsLaw.js';
import type { GroupLoadItem, GroupLoss } from '../../../sim/groups/groupsSchedule.js';
import type { Workload, WorkloadContext } from '../../../sim/groups/workload.js';
import { undecidedLaw } from '../../laws/clients/linearizability.js';
import { NewestShardStatuses, statusView } from '../../laws/shards/moveLaws.js';
import { hasPermanentFault } from '../shards/groupSituations.js';
import { withCoWrittenParts } from '../shards/lostData.js';
import { Deliveries, isBehindEndlessWait, isEndlessWait } from './delivery.js';
import { DepartingClients } from './departingClients.js';
import { KeyChanges } from './keyChanges.js';
import { backupRequest, KvBackups } from './kvBackups.js';
import { KvClients, type KvOperation } from './kvClients.js';
import { blockingOf, isKeyAt, isWrite, keysOf, kvCommands, parseRequest } from './kvCommands.js';
import { checkKvHistory, slotOfKey } from './kvHistory.js';
import { KvOperator } from './kvOperator.js';
import { KvPubSub, pubSubRequest } from './kvPubSub.js';
import { joinEventFor, type KvSchedule } from './kvSchedules.js';
import { countKvSituations, kvSituations } from './kvSituations.js';
import { appendOnlyKeysOf, appendsAcrossSlots, findListAnomaly } from './listAppends.js';
import type { Pipeline } from './loadWriter.js';
import { readAllCommands } from './model/collectionCommands.js';
import type { Words } from './model/command.js';
import { groupReadsOf } from './model/streamCommands.js';
import { tokenNamesIn } from './observedValues.js';
import { launchKvProcess } from './simulatedProcess.js';
import { withTinyStructures } from './tinyStructures.js';

export const slotView = statusView(slotCount);

/** The number of the client that reads all keys at the end of a run, retrying until it succeeds. */
const finalReader = 7;
/**
 * The timeout for one attempt at the final reads, in ms. The client then tries the next process.
 */
const attemptTimeoutMs = 1_500;
/** With tiny buffers, each request of a pipeline waits for the previous one this long, in ms. */
const roundTripMs = 10;
const retryDelayMs = 100;
/** The final reads are repeated at this interval while an element is undelivered, in ms. */
const deliveryPollMs = 1_000;
/** When the operator adds the groups that run in separate processes, in ms. */
const joinAtMs = 600;
/** The delay from the end of the faults to the final reads if keys expire, in ms. */
const expiryDelayMs = 1_500;

export interface KvWorkloadOptions {
  /** Patches the port of each process, so that some calls of its Redis front end fail. */
  readonly failCalls?: (port: CommandPort, siteProcess: SiteProcess) => void;
  /** Receives the port of each process that starts. */
  readonly onCommandPort?: (port: CommandPort, siteProcess: SiteProcess) => void;
  readonly redisLimits?: Partial<RedisLimits> | undefined;
  readonly drainMs?: number | undefined;
}

export class KvWorkload implements Workload<Pipeline> {
  readonly laws: readonly GroupsLaw[];
  readonly #schedule: KvSchedule;
  readonly #context: WorkloadContext;
  readonly #options: KvWorkloadOptions;
  readonly #clients: KvClients;
  readonly #backups: KvBackups;
  readonly #pubSub: KvPubSub;
  readonly #departures: DepartingClients;
  readonly #operator: KvOperator;
  readonly #keyChanges: KeyChanges;
  readonly #states = new NewestShardStatuses(slotView);
  /**
   * Maps each key whose group may have been lost to the time of that loss. Clients then switch to a
   * replacement key in the same slot, for which the checks tolerate no data loss.
   */
  readonly #lostKeys = new Map<string, number>();
  readonly #loggedTokens = new Set<string>();
  readonly #appliedIndexes = new Map<string, number>();
  /** The latest start of each process, and how many of its evictions the timeline has. */
  readonly #hosts = new Map<number, { readonly host: HostProcess; evictedClients: number }>();
  #settledMs = Number.POSITIVE_INFINITY;
  /** The violation, if any, found when the history was checked with pipeline order enforced. */
  #orderViolation: string | undefined;
  #undecidedReason: string | undefined;
  /** Why the final reads have not succeeded yet. */
  #finalReadProblem: string | undefined;
  /** Describes an undelivered element or an unserved client, as of the latest final reads. */
  #deliveryProblem: string | undefined;
  readonly #slicedCounts = { 'an entry ran in slices': 0, 'a read ran in slices': 0 };

  constructor(schedule: KvSchedule, context: WorkloadContext, options: KvWorkloadOptions = {}) {
    this.#options = options;
    this.#schedule = schedule;
    this.#context = context;
    this.#clients = new KvClients(context, (number) => this.#recordEvictions(number));
    this.#operator = new KvOperator(context);
    this.#keyChanges = new KeyChanges(context.clock);
    this.#backups = new KvBackups(context);
    this.#pubSub = new KvPubSub(context);
    this.#departures = new DepartingClients(context);
    this.laws = [
      this.#deliveryLaw(),
      this.#serializabilityLaw(),
      this.#orderLaw(),
      this.#availabilityLaw(),
      this.#backups.law,
      this.#pubSub.law,
      this.#departures.law,
      undecidedLaw(() => this.#undecidedReason),
    ];
    // The groups in the first group's processes join automatically. The operator adds the others.
    const remoteGroups = sitesOf(schedule).slice(1).flat();
    if (remoteGroups.length === 0) return;
    context.clock.schedule(joinAtMs, () =>
      this.#operator.change(joinEventFor(schedule, remoteGroups)),
    );
  }

  get history(): readonly KvOperation[] {
    return this.#clients.history;
  }

  launch(siteProcess: SiteProcess): void {
    const { onCommandPort, redisLimits, drainMs } = this.#options;
    launchKvProcess(
      siteProcess,
      this.#schedule,
      this.#context,
      {
        onSliced: (work) => this.#slicedCounts[`${work} ran in slices`]++,
        onCommandPort: (port) => {
          onCommandPort?.(port, siteProcess);
          this.#options.failCalls?.(port, siteProcess);
        },
      },
      (options, platform) => {
        const host = new HostProcess(
          { ...options, drainMs },
          { ...platform, redisLimits: { ...platform.redisLimits, ...redisLimits } },
          this.#keyChanges.observe(kvService(platform)),
        );
        this.#hosts.set(siteProcess.number, { host, evictedClients: 0 });
        return host;
      },
    );
  }

  #recordEvictions(number: number): void {
    if (this.#schedule.clientBytes === undefined) return;
    const known = this.#hosts.get(number)!;
    // The statistics have all totals, although their type lists only those with a metric.
    const { evictedClients } = {
      evictedClients: 0,
      ...known.host.monitoredSource().keyValue!().redis,
    };
    if (evictedClients > known.evictedClients)
      this.#context.tracer.timeline.record('eviction', { process: number });
    known.evictedClients = evictedClients;
  }

  within(run: () => void): void {
    withTinyStructures(this.#schedule.tinyStructures, run);
  }

  request({ client, command = [], abortAfterMs, stallMs }: GroupLoadItem<Pipeline>): void {
    if (command[0] === backupRequest) return this.#backups.start(client, abortAfterMs);
    if (command[0] === pubSubRequest) return this.#pubSub.start();
    const requests = command.map((request) => this.#withLiveKeys(parseRequest(request)));
    this.#keyChanges.follow(requests.flat());
    if (requests.length > 0) this.#clients.send(client, requests, { abortAfterMs, stallMs });
  }

  /** Checks the history so far for linearizability. `isOrdered` also enforces pipeline order. */
  linearize(isOrdered = true, workMax?: number): Linearization {
    return checkKvHistory(this.history, {
      isOrdered,
      hasSteadyClocks: this.#clockFaultCount === 0,
      settledMs: this.#settledMs,
      lostKeys: this.#lostKeys,
      loggedTokens: this.#loggedTokens,
      commits: this.#keyChanges.commits,
      ...(workMax !== undefined && { workMax }),
    });
  }

  #withLiveKeys(commands: readonly Words[]): readonly Words[] {
    const liveKey = (key: string): string =>
      this.#lostKeys.has(key) ? liveKey(`${key.includes('{') ? key : `{${key}}`}'`) : key;
    return commands.map((words) =>
      words.map((word, n) => (isKeyAt(words, n) ? liveKey(word) : word)),
    );
  }

  #onApplied(applied: AppliedInGroup): undefined {
    const { group, index, bytes } = applied;
    this.#states.record(applied);
    if (index <= (this.#appliedIndexes.get(group) ?? 0)) return;
    this.#appliedIndexes.set(group, index);
    for (const token of tokenNamesIn(decoder.decode(bytes))) this.#loggedTokens.add(token);
    this.#keyChanges.onApplied(applied);
  }

  #onLoss(loss: GroupLoss): void {
    // Assume that every write was logged: a surviving server may apply entries we never saw.
    for (const { input = '' } of this.history) {
      for (const token of tokenNamesIn(input)) this.#loggedTokens.add(token);
    }
    this.#appliedIndexes.delete(loss.group);
    const keysByWrite = this.history
      .filter(({ commands }) => commands.some(isWrite))
      .map(({ commands }) => keysOf(commands));
    const usedKeys = this.history.flatMap(({ commands }) => keysOf(commands));
    const hostedKeys = usedKeys.filter((key) => this.#states.isHeldBy(loss.group, slotOfKey(key)));
    const lost = withCoWrittenParts(hostedKeys, keysByWrite);
    for (const key of lost)
      if (!this.#lostKeys.has(key)) this.#lostKeys.set(key, this.#context.clock.nowMs);
    this.#keyChanges.onLoss(loss.group, lost);
    this.#states.forget(loss);
    if (loss.survivor === undefined) this.#operator.change({ type: 'lose', groups: [loss.group] });
  }

  /** Reads every key, and then runs the cluster's consistency check, `RAFTCHART CHECK`. */
  #readAllKeys(): void {
    // The reader's protected buffers may exceed the limit, which evicts the operator's connection.
    if (this.#schedule.clientBytes !== undefined && this.#operator.unfinished !== undefined)
      return void this.#context.clock.schedule(retryDelayMs, () => this.#readAllKeys());
    const reads = () => {
      const keys = this.history.flatMap(({ commands }) => keysOf(commands));
      const liveKeys = new Set(keysOf(this.#withLiveKeys(keys.map((key) => ['GET', key]))));
      const commands = this.history.flatMap((operation) => operation.commands);
      const types = new Set(commands.flatMap(([name]) => kvCommands[name!]?.type ?? []));
      // A key may have any type that the run has used. The other reads get WRONGTYPE.
      const readsOf = (key: string) => [
        `GET ${key}`,
        ...[...types].map((type) => readAllCommands[type](key)),
        ...(types.has('stream') ? groupReadsOf(key) : []),
      ];
      const protection = this.#schedule.clientBytes === undefined ? [] : ['CLIENT NO-EVICT ON'];
      return [...protection, ...[...liveKeys].flatMap(readsOf), 'KEYS *', 'RAFTCHART CHECK'];
    };
    const isGood = ({ input, output }: KvOperation) =>
      input !== 'RAFTCHART CHECK' ||
      (typeof output === 'string' &&
        (JSON.parse(output) as { problems: [] }).problems.length === 0);
    this.#repeat(reads, isGood, (finalReads) => this.#checkDeliveries(finalReads));
  }

  #checkDeliveries(finalReads: readonly KvOperation[]): void {
    const deliveries = new Deliveries(this.history, this.#lostKeys);
    const mayPopsHang = hasPermanentFault(this.#schedule);
    this.#deliveryProblem =
      deliveries.findLoss(finalReads, mayPopsHang) ??
      (mayPopsHang ? undefined : deliveries.findMissedWakeUp(finalReads));
    if (this.#deliveryProblem !== undefined)
      this.#context.clock.schedule(deliveryPollMs, () => this.#readAllKeys());
    else if (!mayPopsHang && this.#mayTestDepartures()) this.#departures.start();
  }

  /** Whether the run has blocking commands, and no pending request that would see further keys. */
  #mayTestDepartures(): boolean {
    const seesAllKeys = ({ commands, returned }: KvOperation) =>
      returned === undefined && ['KEYS', 'SCAN', 'FLUSHALL'].includes(commands[0]![0]!);
    const { history } = this;
    return history.some(({ commands }) => blockingOf(commands)) && !history.some(seesAllKeys);
  }

  /** Sends a pipeline to one process after another, until every reply passes `isGood`. */
  #repeat(
    pipeline: () => Pipeline,
    isGood: (operation: KvOperation) => boolean,
    onSuccess: (operations: readonly KvOperation[]) => void,
  ): void {
    const done = (operations: readonly KvOperation[]) => {
      const failedOperation = operations.find((item) => item.outcome !== 'done' || !isGood(item));
      if (operations.length > 0 && failedOperation === undefined) {
        this.#finalReadProblem = undefined;
        return onSuccess(operations);
      }
      const reply = JSON.stringify(failedOperation?.output) ?? 'no reply';
      this.#finalReadProblem = failedOperation
        ? `${failedOperation.input} still gets ${reply}`
        : 'no process listens';
      this.#clients.failOver(finalReader);
      this.#context.clock.schedule(retryDelayMs, () => this.#repeat(pipeline, isGood, onSuccess));
    };
    const send = (requests: Pipeline, onReplies: typeof done) =>
      this.#clients.send(finalReader, requests.map(parseRequest), {
        abortAfterMs:
          attemptTimeoutMs + (this.#schedule.bufferBytes ? roundTripMs * requests.length : 0),
        done: onReplies,
      });
    // A process that cannot reach every group would leave the whole pipeline unanswered.
    send([...pipeline().slice(0, 1), 'KEYS *'], (probes) =>
      probes.at(-1)?.outcome === 'done' ? send(pipeline(), done) : done(probes),
    );
  }

  get #clockFaultCount(): number {
    const kinds = this.#schedule.windows.map(({ fault }) => fault.kind);
    return kinds.filter((kind) => kind === 'clockJump' || kind === 'strobe').length;
  }

  #deliveryLaw(): GroupsLaw {
    const watch: GroupsWatch = {
      sometimes: {},
      isWaiting: () => this.#deliveryProblem !== undefined,
      allLeftAlone: () => this.#deliveryProblem,
      ended: () => {
        const deliveries = new Deliveries(this.history, this.#lostKeys);
        // If a group is lost, so are the results of its pops, and their clients may be dropped.
        // So may a client whose buffers exceed the limit, or whose pop has an unknown outcome.
        // Wrong clocks that no server outvotes can expire the session of a pop.
        const { losses = [], clientBytes, servers, founders = servers } = this.#schedule;
        const mayDrop =
          losses.length > 0 ||
          this.#clockFaultCount >= Math.min(2, founders) ||
          (clientBytes ?? this.#options.failCalls) !== undefined;
        return deliveries.findDuplicate() ?? (mayDrop ? undefined : deliveries.findDroppedClient());
      },
    };
    return {
      name: 'Delivery',
      sentence:
        'Pops deliver each element once, and a blocked client that stays connected is served.',
      watch: () => watch,
    };
  }

  #serializabilityLaw(): GroupsLaw {
    const sometimes = {
      'a history was strictly serializable': 0,
      'list-append transactions across slots were strictly serializable': 0,
      'a recovered group served again': 0,
      'a shards command ended with success': 0,
      ...this.#slicedCounts,
      ...Object.fromEntries(kvSituations.map((situation) => [situation, 0])),
    };
    const watch: GroupsWatch = {
      sometimes,
      appliedIn: (applied) => this.#onApplied(applied),
      groupLost: (loss) => this.#onLoss(loss),
      ended: () => {
        const appendOnlyKeys = appendOnlyKeysOf(this.history, this.#lostKeys);
        const anomaly = findListAnomaly(this.history, appendOnlyKeys);
        if (anomaly !== undefined) return anomaly;
        if (this.history.some((item) => appendsAcrossSlots(item, appendOnlyKeys)))
          sometimes['list-append transactions across slots were strictly serializable']++;
        const ordered = this.linearize();
        if (ordered.verdict === 'violated') {
          this.#orderViolation = ordered.explanation;
          const unordered = this.linearize(false);
          return unordered.verdict === 'violated' ? unordered.explanation : undefined;
        }
        if (ordered.verdict === 'undecided') this.#undecidedReason = ordered.explanation;
        else sometimes['a history was strictly serializable']++;
        const isServing = ({ group }: GroupLoss) =>
          this.#states.all.some(([name, { owned }]) => name === group && owned.length > 0);
        if (this.#schedule.losses?.some(isServing)) sometimes['a recovered group served again']++;
        Object.assign(sometimes, this.#slicedCounts);
        sometimes['a shards command ended with success'] = this.#operator.doneCount;
        countKvSituations(this.history, sometimes);
        return undefined;
      },
    };
    return {
      name: 'Strict Serializability',
      sentence: 'One order of all requests explains every reply, and respects real time.',
      watch: () => watch,
    };
  }

  #orderLaw(): GroupsLaw {
    return {
      name: 'Connection Order',
      sentence: 'The requests of a connection on one slot take effect in their order.',
      watch: () => ({ sometimes: {}, ended: () => this.#orderViolation }),
    };
  }

  /** The groups in the first group's processes must join the plan without an operator. */
  #describeUnjoinedGroup(): string | undefined {
    const hosted = sitesOf(this.#schedule)[0]!;
    if (hosted.length === 1 || (this.#schedule.losses ?? []).length > 0) return undefined;
    const [group] =
      this.#states.all.find(([name, { plan }]) => hosted.includes(name) && plan.number === 0) ?? [];
    return group && `${group} has not joined the plan`;
  }

  #availabilityLaw(): GroupsLaw {
    const sometimes = { 'every key was read after the faults': 0 };
    const describeProblem = () => {
      if (this.#operator.unfinished !== undefined) return this.#operator.unfinished;
      if (this.#finalReadProblem !== undefined) return this.#finalReadProblem;
      const hanging = this.history.find(
        (item) =>
          item.returned === undefined &&
          !isEndlessWait(item) &&
          !isBehindEndlessWait(item, this.history),
      );
      if (hanging === undefined || hasPermanentFault(this.#schedule))
        return this.#describeUnjoinedGroup();
      return `${hanging.input} of client ${hanging.client} has waited since ${hanging.called} ms`;
    };
    const watch: GroupsWatch = {
      sometimes,
      faultsEnded: () => {
        const { clock } = this.#context;
        const hasTtl = ([name, ...args]: Words) => kvCommands[name!]?.ttlMs?.(args) !== undefined;
        const mayExpire = this.history.some(({ commands }) => commands.some(hasTtl));
        const finalReadDelayMs = mayExpire ? expiryDelayMs : 0;
        this.#settledMs = clock.nowMs + finalReadDelayMs;
        this.#finalReadProblem = 'the final reads get no reply';
        clock.schedule(finalReadDelayMs, () => this.#readAllKeys());
      },
      isWaiting: () => describeProblem() !== undefined,
      allLeftAlone() {
        if (describeProblem() === undefined) sometimes['every key was read after the faults']++;
        return describeProblem();
      },
    };
    return {
      name: 'Availability',
      sentence:
        'Once the faults are over, every request and command ends, and every key is served.',
      watch: () => watch,
    };
  }
}
