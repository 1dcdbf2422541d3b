/**
 * The operator of the workload `admin`. It runs one `raftchart shards` command after another, while
 * Redis clients work, and compares each outcome and report with the true state of the groups.
 */
import { backoffMs } from '../../../../../actors/time/retry.js';
import { filledArray } from '../../../../../machines/basics/arrays.js';
import { slotCount } from '../../../../../services/platform/redis/protocol/keySlot.js';
import {
  AdminClient,
  type AdminReply,
  type SendAdminCommand,
} from '../../../../../services/platform/sharding/admin/adminClient.js';
import type { GroupDirectory } from '../../../../../services/platform/sharding/admin/groupDirectory.js';
import type { PlanRequest } from '../../../../../services/platform/sharding/admin/planRequests.js';
import type { RepairRequest } from '../../../../../services/platform/sharding/admin/repairRequests.js';
import type { CheckReport } from '../../../../../services/platform/sharding/admin/shardsCheck.js';
import {
  type ProcedureOutcome,
  ShardsProcedure,
} from '../../../../../services/platform/sharding/admin/shardsProcedure.js';
import type { ShardsReport } from '../../../../../services/platform/sharding/admin/shardsReport.js';
import {
  type Shards,
  subtractRange,
} from '../../../../../services/platform/sharding/shardable/shardRanges.js';
import { isRecovering } from '../../../../../services/platform/sharding/shards/identity/groupIdentity.js';
import {
  incarnationOf,
  isMember,
  pendingRecoveryOf,
  supersedes,
  unplanned,
} from '../../../../../services/platform/sharding/shards/shardConfiguration.js';
import { serverAddresses, sitesOf } from '../../../../../sim/groups/groupPlacement.js';
import type { GroupsLaw } from '../../../../../sim/groups/groupsLaw.js';
import { simulateGroups } from '../../../../../sim/groups/simulatedGroups.js';
import type { WorkloadContext } from '../../../../../sim/groups/workload.js';
import type { Run } from '../../../../../sim/run.js';
import { exactClock } from '../../../../../sim/time/exactClock.js';
import { NewestShardStatuses } from '../../../../laws/shards/moveLaws.js';
import { KvOperator } from '../../../../services/kv/kvOperator.js';
import type { KvSchedule } from '../../../../services/kv/kvSchedules.js';
import { slotView } from '../../../../services/kv/kvWorkload.js';
import { kvSimulation } from '../../../../services/kv/playKv.js';
import { redisPortOf } from '../../../../services/kv/simulatedProcess.js';
import { describeWrongMoves, isFulfilled, isValid, type Placement } from './planModel.js';

export const operatorLawName = 'Shard Commands Are Truthful';

export interface OperatorStep {
  readonly request: PlanRequest | RepairRequest;
  /** The operator presses Ctrl-C after this time, and goes on to the next step at once. */
  readonly interruptAfterMs?: number;
  /** A group that the request needs. All its servers are down during the step. */
  readonly down?: string;
}

export interface OperatorSchedule extends KvSchedule {
  readonly operator: { readonly at: number; readonly steps: readonly OperatorStep[] };
}

/** A sequential program in virtual time. It yields a function that resumes it with a result. */
type Program<T = void> = Generator<(resume: (result?: unknown) => void) => void, T>;

const pollMs = 20;
/** A command waits 10 s for a silent group, and each of its reports takes up to 4 s. */
const [silenceMsMin, silenceMsMax] = [10_000, 30_000];

export function playOperator(testCase: { schedule: OperatorSchedule; seed: number }): Run {
  const simulation = kvSimulation(testCase);
  return simulateGroups({
    ...simulation,
    workload(context) {
      const workload = simulation.workload!(context);
      const { law } = new ShardOperator(testCase.schedule, context);
      return Object.assign(workload, { laws: [law, ...workload.laws] });
    },
  });
}

const rangesText = (ranges: readonly Shards[]) =>
  ranges.map(({ first, last }) => `${first}-${last}`).join();

class ShardOperator {
  readonly #schedule: OperatorSchedule;
  readonly #context: WorkloadContext;
  readonly #send: SendAdminCommand;
  readonly #statuses = new NewestShardStatuses(slotView);
  readonly #isCalm: boolean;
  readonly #sometimes: Record<string, number> = {};
  /** What the operator is doing, until it has finished. */
  #task: string | undefined = 'the first plan';
  #problem: string | undefined;
  #areFaultsOver = false;

  readonly law: GroupsLaw = {
    name: operatorLawName,
    sentence: 'A command does what it previews and reports, and a rejected one moves nothing.',
    watch: () => ({
      sometimes: this.#sometimes,
      appliedIn: (applied) => {
        this.#statuses.record(applied);
        return this.#problem;
      },
      faultsEnded: () => {
        this.#areFaultsOver = true;
      },
      isWaiting: () => this.#task !== undefined && this.#problem === undefined,
      allLeftAlone: () => this.#problem ?? (this.#task && `${this.#task} does not end`),
      ended: () => this.#problem,
    }),
  };
  #endNoAddresses: (() => void) | undefined;

  constructor(schedule: OperatorSchedule, context: WorkloadContext) {
    this.#schedule = schedule;
    this.#context = context;
    this.#send = new KvOperator(context).send;
    this.#isCalm = schedule.windows.length + (schedule.cutOffs?.length ?? 0) === 0;
    const program = this.#main();
    const resume = (result?: unknown): void => {
      const step = program.next(result);
      if (step.done !== true) step.value(resume);
    };
    context.clock.schedule(schedule.operator.at, resume);
  }

  *#main(): Program {
    const { groups, operator } = this.#schedule;
    yield* this.#until(
      () => groups.every((name) => this.#plan.identities?.[name] !== undefined) && this.#isSettled,
    );
    for (const { request, interruptAfterMs, down } of operator.steps) {
      this.#task = JSON.stringify(request);
      if (request.type === 'locate' || request.type === 'repair') yield* this.#repair(request);
      else if (down !== undefined) yield* this.#changeWithout(down, request);
      else yield* this.#change(request, interruptAfterMs);
    }
    yield* this.#until(() => this.#isSettled);
    this.#task = 'the final report';
    if (this.#isCalm) yield* this.#checkReports();
    this.#task = 'the shutdown of removed groups';
    const hasLeft = (name: string) => !isMember(this.#plan, name);
    // The first group of a process stops last.
    const removed = sitesOf(this.#schedule).flatMap((site) =>
      site.slice(site.every(hasLeft) ? 0 : 1).filter(hasLeft),
    );
    yield* this.#until(() => removed.every((name) => this.#hasStopped(name)));
    this.#expect(
      groups.every((name) => removed.includes(name) || !this.#hasStopped(name)),
      'stopped another group',
    );
    this.#task = undefined;
  }

  *#change(request: PlanRequest, interruptAfterMs: number | undefined): Program {
    const before = this.#placement();
    const isPredictable = this.#isCalm && before.isSettled;
    const isExpected = isValid(request, before, this.#schedule.groups);
    const preview = yield* this.#ask('PREVIEW', JSON.stringify(request));
    if (isPredictable)
      this.#expect((preview.type === 'json') === isExpected, `has the preview ${preview.text}`);
    const outcome = yield* this.#runProcedure(request, interruptAfterMs);
    if (outcome.type === 'undecided' && interruptAfterMs !== undefined) return;
    if (isPredictable)
      this.#expect(
        outcome.type === (isExpected ? 'done' : 'failed'),
        `ended with ${JSON.stringify(outcome)}`,
      );
    if (outcome.type === 'done')
      this.#expect(isFulfilled(request, this.#placement()), 'is reported as done too early');
    yield* this.#until(() => this.#isSettled);
    if (!before.isSettled) return;
    const after = this.#placement();
    if (outcome.type === 'failed')
      this.#expect(
        after.owners.every((owner, slot) => owner === before.owners[slot]),
        'failed, but moved slots',
      );
    if (outcome.type !== 'done') return;
    const problem = describeWrongMoves(
      request,
      before,
      after,
      preview.type === 'json' ? JSON.parse(preview.text) : undefined,
    );
    this.#expect(problem === undefined, problem!);
  }

  /** A move away from a silent group is accepted, and waits. Other changes must be rejected. */
  *#changeWithout(down: string, request: PlanRequest): Program {
    const { clock, groups } = this.#context;
    // The clients must finish first, because the schedule's faults would not explain their errors.
    yield* this.#until(() => this.#areFaultsOver);
    yield (resume) => clock.schedule(1_000, resume);
    const [group, before] = [groups.get(down)!, this.#placement()];
    const heals = group.servers.map((_, server) => group.begin({ kind: 'crash', server }));
    const startMs = clock.nowMs;
    const outcome = yield* this.#runProcedure(request);
    const tookMs = clock.nowMs - startMs;
    const mustWait = request.type === 'move' && request.group !== down;
    this.#expect(
      outcome.type === (mustWait ? 'undecided' : 'failed') && outcome.message.includes(down),
      `without ${down} ended with ${JSON.stringify(outcome)}`,
    );
    this.#expect(
      tookMs < silenceMsMax && (!mustWait || tookMs >= silenceMsMin),
      `took ${tookMs} ms`,
    );
    const { problems }: CheckReport = JSON.parse((yield* this.#ask('CHECK')).text);
    this.#expect(
      problems.length > 0 && problems.every((problem) => problem.groups.includes(down)),
      `is followed by the problems ${JSON.stringify(problems)}`,
    );
    for (const heal of heals) heal();
    yield (resume) => clock.schedule(3_000, resume);
    yield* this.#until(() => this.#isSettled);
    this.#expect(
      mustWait ? isFulfilled(request, this.#placement()) : this.#plan.number === before.plan.number,
      `had another effect than ${outcome.type} says`,
    );
  }

  *#runProcedure(request: PlanRequest, interruptAfterMs?: number): Program<ProcedureOutcome> {
    const outcome: ProcedureOutcome = yield (resume) => {
      const clock = exactClock(this.#context.clock);
      const client = new AdminClient(this.#addresses, this.#send);
      const procedure = new ShardsProcedure(request, { client, clock, slotCount }, resume);
      if (interruptAfterMs !== undefined)
        clock.schedule(interruptAfterMs, () => procedure.interrupt());
    };
    this.#count(`shards ${request.type} ended as ${outcome.type}`);
    return outcome;
  }

  /** Runs `shards locate` or `shards repair`, which must move no slot of a healthy cluster. */
  *#repair(request: RepairRequest): Program {
    const before = this.#placement();
    const names = request.type === 'repair' ? request.groups : Object.keys(request.groups);
    const removesAddresses =
      request.type === 'locate' && Object.values(request.groups).flat().length === 0;
    if (removesAddresses)
      this.#endNoAddresses = this.#context.tracer.timeline.begin('noAddresses', {});
    const reply = yield* this.#ask('PLAN', JSON.stringify(request));
    if (request.type === 'locate' && !removesAddresses) this.#endNoAddresses?.();
    this.#count(`shards ${request.type} got a reply of the type ${reply.type}`);
    if (this.#isCalm)
      this.#expect(
        (reply.type === 'json') === names.every((name) => isMember(before.plan, name)),
        `got ${reply.text}`,
      );
    if (reply.type === 'json' && request.type === 'locate') {
      this.#expect(
        names.every((name) => String(this.#plan.groups[name]) === String(request.groups[name])),
        'left other addresses in the plan',
      );
      // A request that crosses the change of the epoch makes its route back off.
      yield (resume) => this.#context.clock.schedule(backoffMs('unavailable') + 100, resume);
      // A group without an address learns of no plan until the next step names it.
      if (names.some((name) => request.groups[name]!.length === 0)) return;
    } else if (reply.type === 'json')
      yield* this.#until(() =>
        names.every((name) => incarnationOf(this.#plan, name) > incarnationOf(before.plan, name)),
      );
    yield* this.#until(() => this.#isSettled);
    if (before.isSettled)
      this.#expect(
        this.#placement().owners.every((owner, slot) => owner === before.owners[slot]),
        'moved slots',
      );
  }

  *#checkReports(): Program {
    const report: ShardsReport = JSON.parse((yield* this.#ask('SHARDS')).text);
    const directory: GroupDirectory = JSON.parse((yield* this.#ask('GROUPS')).text);
    for (const [name, { owned }] of this.#statuses.all) {
      const reported = report.groups.find((group) => group.name === name);
      const listed = directory.groups.find((group) => group.name === name)?.servers ?? [];
      const addresses = Object.values(serverAddresses(this.#schedule, name)).join();
      const isTrue = isMember(this.#plan, name)
        ? reported?.leaving.length === 0 &&
          [reported.ranges, reported.rangesPlanned].every(
            (ranges) => rangesText(ranges) === rangesText(owned),
          ) &&
          reported.servers.join() === addresses &&
          listed.map(({ address, front }) => front && address).join() === addresses
        : report.left.includes(name) && directory.left.includes(name);
      this.#expect(isTrue, `is wrong about ${name}: ${JSON.stringify([report, directory])}`);
    }
  }

  /** The Redis addresses of the processes that host a member of the plan. */
  get #addresses(): string[] {
    const { servers } = this.#schedule;
    return sitesOf(this.#schedule).flatMap((site, n) =>
      site.some((name) => name in this.#plan.groups)
        ? Array.from({ length: servers }, (_, k) => `127.0.0.1:${redisPortOf(n * servers + k)}`)
        : [],
    );
  }

  get #plan(): Placement['plan'] {
    return this.#statuses.all.reduce(
      (newest, [, { plan }]) => (supersedes(plan, newest) ? plan : newest),
      unplanned,
    );
  }

  get #isSettled(): boolean {
    const plan = this.#plan;
    if (plan.leaving !== undefined || pendingRecoveryOf(plan) !== undefined) return false;
    return this.#statuses.all.every(
      ([name, status]) =>
        !isMember(plan, name) ||
        (status.plan.number === plan.number &&
          status.open.length === 0 &&
          !isRecovering(status) &&
          rangesText(status.owned) ===
            rangesText(plan.ranges.filter(({ group }) => group === name))),
    );
  }

  #placement(): Placement {
    const owners = filledArray(slotCount, '');
    for (const [name, { owned, open }] of this.#statuses.all)
      for (const { first, last } of open.reduce(subtractRange, owned))
        owners.fill(name, first, last + 1);
    return { plan: this.#plan, owners, isSettled: this.#isSettled };
  }

  #hasStopped(group: string): boolean {
    return this.#context.groups.get(group)!.surroundings.hosts.every(({ isRetired }) => isRetired);
  }

  *#ask(...words: string[]): Program<AdminReply> {
    return yield (resume) => this.#send(this.#addresses[0]!, ['RAFTCHART', ...words], 0, resume);
  }

  *#until(isTrue: () => boolean): Program {
    while (!isTrue()) yield (resume) => this.#context.clock.schedule(pollMs, resume);
  }

  #count(situation: string): void {
    this.#sometimes[situation] = (this.#sometimes[situation] ?? 0) + 1;
  }

  #expect(isTrue: boolean, problem: string): void {
    if (!isTrue) this.#problem ??= `${this.#task} ${problem}`;
  }
}
