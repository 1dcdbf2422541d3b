/**
 * Tries single edits of a random chart, with or without migration and old code, and deploys one.
 *
 * The manual's tables predict for each instance whether it fits, and its timers and activities
 * afterwards. The server's check with its shortcuts, `findUnfitInstances` and `upgrade` must refuse
 * exactly the instances that cannot be adapted.
 */

import type { Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { stepSemanticsOf } from '../../log/stepSemanticsOf.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { toStored } from '../../model/state/commandCodec.js';
import type { Instance } from '../../model/state/instance.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import type { ComputedDraft } from '../../model/stepResult.js';
import {
  definitionOf,
  type Replicated,
  replicate,
  unnamedSiblingsOption,
} from '../../replicate.js';
import {
  type AfterPlan,
  type ChartPlan,
  chartEdits,
  drawChart,
  type JobPlan,
  logicLabels,
  machineFrom,
  type StatePlan,
} from '../../testSupport/editedCharts.fixture.js';
import { InstantGroup, viaJson } from '../../testSupport/instantGroup.fixture.js';
import { CodeVersions, type Migrate } from '../machineVersions.js';
import { upgradeDraft } from './adaptInstance.js';
import { oncePerShape } from './fittingShapes.js';
import { chartSetOf, previousCodeOf } from './skeleton.js';

const common = { create: { m: true }, [unnamedSiblingsOption]: true };

interface Deploy {
  readonly edit: keyof typeof chartEdits;
  readonly old: ChartPlan;
  readonly next: ChartPlan;
  readonly migrates: boolean;
  readonly hasOldCode: boolean;
  readonly nowMs: number;
}

const stateIdOf = ({ path }: StatePlan): string => `c.${path.join('.')}`;
const timerTypeOf = (state: StatePlan, { delay }: AfterPlan): string =>
  `xstate.after.${delay}.${stateIdOf(state)}`;
const isIn = (value: any, { path }: StatePlan): boolean => value[path[0]!].work === path[2];
const jobsOf = ({ states }: ChartPlan): JobPlan[] => states.flatMap(({ jobs }) => jobs);

function counterpartOf<T extends { readonly tag: string }>(
  part: T,
  parts: readonly T[],
): T | undefined {
  return parts.find(({ tag }) => tag === part.tag);
}

/** Follows renamed states, and moves from a removed state to its sibling. */
function migrationOf({ old, next }: Deploy): Migrate {
  const convert = (actor: any): any => {
    const value: Record<string, unknown> = Object.fromEntries(
      next.states.map(({ path }) => [path[0], 'idle']),
    );
    for (const state of old.states.filter((it) => isIn(actor.value, it))) {
      const path: unknown[] = (counterpartOf(state, next.states) ?? next.states[0]!).path;
      Object.assign(
        value,
        path.reduceRight((inner, name) => ({ [name as string]: inner })),
      );
    }
    return { ...actor, value, history: undefined };
  };
  return (it) =>
    old.role === 'root'
      ? convert(it)
      : { ...it, children: { inner: convert(it.children!['inner']) } };
}

/** What the manual says about one instance. */
class Prediction {
  isUnfit = false;
  /** Whether work without a unique name may be refused as ambiguous. It must never be mixed up. */
  mayBeAmbiguous = false;
  /** Whether a fired and a pending timer with equal transitions change their order. */
  hasShiftedTimers = false;
  readonly timers: Record<string, number> = {};
  /** By its tag, the number of each activity that continues, or `new`. */
  readonly activities: Record<string, number | 'new'> = {};
  readonly #deploy: Deploy;
  readonly #stored: Pick<Instance, 'timers' | 'activities'>;
  readonly #context: any;

  constructor(deploy: Deploy, stored: Instance) {
    const [{ old, next, migrates }, root] = [deploy, JSON.parse(stored.text)];
    const { value, context, history = {} } = old.role === 'root' ? root : root.actors[0].state;
    [this.#deploy, this.#stored, this.#context] = [deploy, stored.failure ?? stored, context];
    const pingMs = this.#dueMsOf('ping.now');
    if (pingMs !== undefined) this.timers['ping.now'] = pingMs;
    const regions = next.states.map(({ path }) => path[0]);
    this.isUnfit =
      (pingMs !== undefined && next.pingKey === 'other') ||
      (!migrates && old.states.some((it) => !regions.includes(it.path[0])));
    const delays = old.states
      .flatMap((it) => (isIn(value, it) ? it.afters : []))
      .map((it) => it.tag);
    this.mayBeAmbiguous = deploy.edit === 'renameRegions' && new Set(delays).size < delays.length;
    for (const state of old.states) {
      const kept = counterpartOf(state, next.states);
      const isGone = kept === undefined || stateIdOf(kept) !== stateIdOf(state);
      const isNeeded =
        isIn(value, state) || Object.values(history).flat().includes(stateIdOf(state));
      this.isUnfit ||= isGone && isNeeded && !migrates;
      this.#adaptSpawns(state, kept?.jobs ?? [], isGone);
      if (!isIn(value, state)) continue;
      const from = kept ? state : { ...state, afters: [], jobs: [] };
      this.#adaptTimers(from, kept ?? next.states[0]!);
      this.#noteShifts(from, kept ?? next.states[0]!);
      this.#adaptInvocations(from, kept ?? next.states[0]!);
    }
  }

  #dueMsOf(type: string): number | undefined {
    return this.#stored.timers.find(({ event }) => Object(event).type === type)?.dueMs;
  }

  #numberOf({ tag }: JobPlan): number | undefined {
    return this.#stored.activities.find(({ input }) => input === tag)?.number;
  }

  #delayMsOf({ delay }: StatePlan['afters'][number], { fixedMs, factor }: ChartPlan): number {
    const { n } = this.#context;
    const named = { fixed: fixedMs, computed: (n + 1) * factor, picky: n ? 60 : NaN, ofEvent: NaN };
    return typeof delay === 'number' ? delay : named[delay];
  }

  #adaptTimers(from: StatePlan, to: StatePlan): void {
    const { next, nowMs, hasOldCode } = this.#deploy;
    const knowsEntry = from.afters.some((it) => this.#dueMsOf(timerTypeOf(from, it)));
    for (const after of to.afters) {
      const [{ delay, effect }, before] = [after, counterpartOf(after, from.afters)];
      const pendingMs = before && this.#dueMsOf(timerTypeOf(from, before));
      const startMs: number = knowsEntry ? this.#context[from.tag] : nowMs;
      let dueMs = startMs + this.#delayMsOf(after, next);
      if (pendingMs && (delay === 'ofEvent' || (delay === 'computed' && !hasOldCode)))
        dueMs = pendingMs;
      if (before && !pendingMs) {
        this.isUnfit ||= effect !== before.effect;
        continue;
      }
      this.isUnfit ||= Number.isNaN(dueMs);
      this.timers[timerTypeOf(to, after)] = dueMs;
    }
  }

  #noteShifts(from: StatePlan, to: StatePlan): void {
    const { old, next } = this.#deploy;
    const timers = from.afters.map((before) => {
      const after = counterpartOf(before, to.afters);
      return {
        effect: before.effect,
        isPending: this.#dueMsOf(timerTypeOf(from, before)) !== undefined,
        oldMs: this.#delayMsOf(before, old),
        newMs: after === undefined ? NaN : this.#delayMsOf(after, next),
      };
    });
    for (const fired of timers.filter((it) => !it.isPending))
      this.hasShiftedTimers ||= timers.some(
        ({ effect, isPending, oldMs, newMs }) =>
          isPending && effect === fired.effect && (oldMs - fired.oldMs) * (newMs - fired.newMs) < 0,
      );
  }

  #adaptSpawns(from: StatePlan, jobs: readonly JobPlan[], isGone: boolean): void {
    for (const job of from.jobs.filter((it) => it.isSpawned && this.#numberOf(it))) {
      this.activities[job.tag] = this.#numberOf(job)!;
      if (job.src) this.isUnfit ||= !jobs.some(({ src }) => src === job.src);
      else this.isUnfit ||= !counterpartOf(job, jobs) || (isGone && !job.id);
      this.#noteRivals(job, from.jobs, jobs);
    }
  }

  #adaptInvocations(from: StatePlan, to: StatePlan): void {
    for (const job of to.jobs.filter((it) => !it.isSpawned && !counterpartOf(it, from.jobs))) {
      this.activities[job.tag] = 'new';
      this.isUnfit ||= job.input === 'ofEvent' || (job.input === 'picky' && this.#context.n === 0);
    }
    for (const job of from.jobs.filter((it) => !it.isSpawned)) {
      this.#noteRivals(job, from.jobs, to.jobs);
      const isReplaced = this.#deploy.edit === 'replaceJob' && !counterpartOf(job, to.jobs);
      if (this.#numberOf(job) === undefined) {
        this.isUnfit ||= isReplaced && job.id === undefined;
        if (isReplaced) delete this.activities['new'];
        continue;
      }
      if (counterpartOf(job, to.jobs)) this.activities[job.tag] = this.#numberOf(job)!;
      else this.isUnfit ||= isReplaced;
    }
  }

  #noteRivals(job: JobPlan, before: readonly JobPlan[], after: readonly JobPlan[]): void {
    const { edit } = this.#deploy;
    if (job.id !== undefined) return;
    const counts = [before, after].map(
      (jobs) => jobs.filter((it) => it.src === job.src && it.isSpawned === job.isSpawned).length,
    );
    this.mayBeAmbiguous ||=
      (counts[0] !== counts[1] && counts[1]! > 0) ||
      edit === 'renameRegions' ||
      (edit === 'reorderJobs' && counts[0]! > 1);
  }
}

function timersOf({ timers }: Pick<Instance, 'timers'>): object {
  return Object.fromEntries(timers.map(({ event, dueMs }) => [Object(event).type, dueMs]));
}

function activitiesOf(adapted: Pick<Instance, 'activities'>, lastNumber: number): object {
  const pairs = adapted.activities.map(({ input, number }) => [
    input,
    number > lastNumber ? 'new' : number,
  ]);
  checkEqual(
    'the number of distinct activities',
    new Set(pairs.map(([tag]) => tag)).size,
    pairs.length,
  );
  return Object.fromEntries(pairs);
}

/** Adapts a copy of an instance, compares it with the prediction, and returns whether it fits. */
function checkAdaptation(
  deploy: Deploy,
  store: InstanceStore,
  stored: Instance,
  codeVersions: CodeVersions,
): boolean {
  const [expected, versionCode] = [new Prediction(deploy, stored), codeVersions.newest];
  const [{ lastNumber }, what] = [store, `after ${deploy.edit}, ${stored.address}`];
  const stepContext = { at: deploy.nowMs, seed: 0, runsOnce: true };
  const options = {
    stepContext,
    semantics: stepSemanticsOf(newestSemantics),
    lastNumber,
    finalKeptMs: () => 0,
  };
  let draft: ComputedDraft;
  try {
    draft = upgradeDraft(
      { previous: previousCodeOf(stored, store, codeVersions), versionCode },
      stored,
      options,
    );
  } catch (error) {
    const isExpected = expected.isUnfit
      ? !(error instanceof TypeError)
      : (expected.mayBeAmbiguous && /`id`|ambiguous|invokes .* while /u.test(String(error))) ||
        (expected.hasShiftedTimers && String(error).includes('their delays shift'));
    check(isExpected, `${what} is refused without a reason:`, String(error), deploy);
    return false;
  }
  check(!expected.isUnfit, `${what} is accepted, but does not fit`, deploy);
  checkEqual(`${what}.status`, draft.state.status, stored.failure ? 'error' : 'active');
  draft = { ...draft, ...draft.failure };
  checkEqual(`${what}.timers`, timersOf(draft), expected.timers);
  checkEqual(`${what}.activities`, activitiesOf(draft, lastNumber), expected.activities);
  const { actors = [], ...root } = draft.state;
  const owner = deploy.old.role === 'root' ? undefined : actors[0]!;
  check(
    draft.timers.every(({ to }) => to === owner?.number),
    `${what} has a timer for another actor`,
  );
  for (const { input, source, id, actor } of draft.activities) {
    const job = [...jobsOf(deploy.next), ...jobsOf(deploy.old)].find(({ tag }) => tag === input)!;
    const label = logicLabels.get(versionCode.machines.get('m')!.activityLogic(source)!);
    checkEqual(`${what}: the function for ${job.tag}`, label, job.src ?? job.tag);
    if (job.isSpawned) continue;
    const state = deploy.next.states.find(({ jobs }) => jobs.includes(job))!;
    const position = state.jobs.filter((it) => !it.isSpawned).indexOf(job);
    checkEqual(`${what}: the id of ${job.tag}`, id, job.id ?? `${position}.${stateIdOf(state)}`);
    checkEqual(`${what}: the child ${id}`, new Map((owner?.state ?? root).childIds).get(id), actor);
  }
  return true;
}

/** Leaves instances in several states, with some timers fired and some activities ended. */
function populate(dice: Dice, group: InstantGroup, { states, role }: ChartPlan): void {
  const types = ['pa', ...dice.subset(0, 2, ['arm', states.at(-1)!.tag])];
  for (const key of dice.subset(2, 4, ['0', '1', '2', '3'])) {
    for (const type of dice.oneIn(4) ? [dice.pick(['pb', 'arm', 'none'])] : types)
      group.send(key, type);
    for (const { number, claim } of group.store.get(`m/${key}`)!.activities)
      if (dice.oneIn(5)) {
        const error = role === 'root' && dice.oneIn(2) ? 'unhandled' : undefined;
        group.append(toStored({ kind: 'settle', number, token: claim!.token, error }));
      }
    group.clock.advance(dice.pick([0, 0, 10, 30]));
  }
}

/** Tries a random edit on all instances. Returns its code, and the keys that do not fit. */
function tryEdit(
  dice: Dice,
  { store, clock }: InstantGroup,
  old: ChartPlan,
  before: Replicated<any>,
) {
  const [next, edit] = [
    viaJson(old),
    dice.pick([...Object.keys(chartEdits), 'addJob', 'addAfter']) as Deploy['edit'],
  ];
  chartEdits[edit](dice, next.states[0]!, next);
  const migrates = dice.oneIn(3) !== /^rename|State$/u.test(edit);
  const hasOldCode = migrates && dice.oneIn(2);
  const deploy = { edit, old, next, migrates, hasOldCode, nowMs: clock.wallMs() };
  const options = { version: 2, migrate: migrationOf(deploy), ...(hasOldCode && { before }) };
  const second = replicate({ m: machineFrom(next) }, { ...common, ...(migrates && options) });
  const [{ codeVersions }, instances] = [definitionOf(second), [...store.table.instances()]];
  const unfit = instances.filter((it) => !checkAdaptation(deploy, store, it, codeVersions));
  for (const instance of unfit) {
    const isTried = oncePerShape(store, chartSetOf(codeVersions.newest), () => true);
    for (const other of instances) if (!unfit.includes(other)) isTried(other);
    check(isTried(instance), `after ${edit}, the check skips the unfit ${instance.address}`);
  }
  return { ...deploy, second, unfit: unfit.map(({ address }) => address.slice(2)).sort() };
}

/** The stored instances must have the predicted timers too, unless one may have fired. */
function checkSwitchedTimers(deploy: Deploy, oldStore: InstanceStore, group: InstantGroup): void {
  if (group.clock.wallMs() > deploy.nowMs) return;
  for (const old of oldStore.table.instances()) {
    const [{ timers }, next] = [new Prediction(deploy, old), group.store.get(old.address)!];
    if (Object.values(timers).every((dueMs) => dueMs > deploy.nowMs))
      checkEqual(`the timers after ${deploy.edit}`, timersOf(next.failure ?? next), timers);
  }
}

export async function playSingleEdits(dice: Dice): Promise<void> {
  const old = drawChart(dice);
  const first = replicate({ m: machineFrom(old) }, common);
  const group = new InstantGroup(first);
  const { clock, store, connection } = group;
  populate(dice, group, old);
  const deploy = dice.pick(dice.list(4, 4, () => tryEdit(dice, group, old, first)));
  const { edit, second, unfit, migrates, hasOldCode } = deploy;
  if (dice.oneIn(2)) return;
  if (dice.oneIn(4)) {
    const report = await findUnfitInstances(second, actorAdmin(connection));
    checkEqual(
      'the result of findUnfitInstances',
      report.unfit.map(({ key }) => key),
      unfit,
    );
    checkEqual('the number of checked instances', report.instanceCount, store.instanceCount);
  }
  group.restart(second);
  await clock.pass();
  if (hasOldCode) {
    const error = await clock.errorOf(second.upgrade(connection));
    checkEqual('the refusal of upgrade()', error?.reason, unfit.length > 0 ? 'unfit' : undefined);
    if (unfit.length === 0) checkSwitchedTimers(deploy, store, group);
  } else {
    const found = group.instances.deployment()!.unfit?.map(([it]) => it.address.slice(2)) ?? [];
    checkEqual(`the result of the server's check after ${edit}`, found.sort(), unfit);
    if (unfit.length > 0) return;
    await clock.pass(30);
  }
  checkEqual('the version', group.store.machinesVersion, migrates && unfit.length === 0 ? 2 : 1);
  check(!group.instances.deployment()!.lacksCode, 'a deploy that fits does not finish');
  for (const it of group.store.table.instances())
    check(
      !it.failure?.refusedBy && group.store.charts!.hasActiveLayout(it),
      'an instance is not adapted:',
      it,
    );
}
