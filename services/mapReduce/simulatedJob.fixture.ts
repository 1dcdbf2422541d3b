/**
 * Runs a job in the simulator, with workers that die, stall and report twice, and with bad records.
 */
import { createActor, type SnapshotFrom } from 'xstate';
import type { FaultWindow } from '../../sim/faults/fault.js';
import { type Program, SimulatedFronts } from '../recipes/simulatedFronts.fixture.js';
import type { Assignment } from './job/assignment.js';
import { board } from './job/board.js';
import { examplePlan } from './job/examplePlan.fixture.js';
import { type Job, job } from './job/job.js';
import type { JobContext, JobEvent } from './job/jobContext.js';
import { placeText } from './job/jobPlan.js';
import {
  type BadRecord,
  fatalPlaces,
  inputFiles,
  oracle,
  SimulatedFiles,
} from './simulatedFiles.fixture.js';
import { workOn } from './worker.js';

/** A fault of one worker, at a virtual time in ms. */
export type Mishap =
  /** The worker dies, and a fresh one replaces it soon after. */
  | { readonly kind: 'dies'; readonly worker: number; readonly at: number }
  | {
      readonly kind: 'stands';
      readonly worker: number;
      readonly at: number;
      readonly dur: number;
    }
  /** The worker repeats all its earlier reports. */
  | { readonly kind: 'repeats'; readonly worker: number; readonly at: number };

export interface JobSchedule {
  readonly seed: number;
  readonly windows: readonly FaultWindow[];
  readonly mishaps: readonly Mishap[];
  /** The durations of successive attempts, in virtual ms. The list is used cyclically. */
  readonly workMs: readonly number[];
  /** Records that make the map function fail. `isSkipping` says whether to skip them. */
  readonly bad?: readonly BadRecord[];
  readonly isSkipping?: boolean;
}

export interface SimulatedEnd {
  readonly state: SnapshotFrom<Job>['value'];
  readonly context: JobContext;
  /** The lines of all published outputs, sorted. */
  readonly lines: readonly string[];
  /** The number of attempts that ran to completion, by stage. */
  readonly done: Readonly<Record<Assignment['stage'], number>>;
  /** Tasks whose winning attempt changed, which must never happen. */
  readonly changed: readonly string[];
  /** Each state that the submitter observed, with the virtual time in ms, in order. */
  readonly since: readonly (readonly [SnapshotFrom<Job>['value'], number])[];
}

const workerCount = 3;
const taskTimeoutMs = 1_000;
const reduceCount = 3;
/** High enough that random worker faults never exhaust it. */
const attemptsMax = 12;

/** Checks the invariants of a finished job. Returns a one-line violation, if any. */
export function jobFlaw(
  { state, context, lines, changed }: SimulatedEnd,
  { bad = [], isSkipping = false }: Pick<JobSchedule, 'bad' | 'isSkipping'> = {},
): string | undefined {
  const fatal = fatalPlaces(bad);
  if (fatal.length > 0 && !isSkipping) return failureFlaw(state, context, lines, fatal);
  if (state !== 'done') return `the job is ${state}`;
  if (lines.join() !== oracle(fatal).join()) return `its outputs are ${lines.join()}`;
  const skipped = context.skipped.map(({ task, from, to }) =>
    placeText({ name: inputFiles[task]!.name, from, to }),
  );
  if (skipped.sort().join() !== fatal.join()) return `the skipped records are ${skipped.join()}`;
  if (changed.length > 0) return `a winning attempt changed: ${changed.join()}`;
  const { maps, reduces, tasks } = context;
  const counted = new Set([...maps, ...reduces, ...tasks]);
  const wanted = inputFiles.length + reduceCount + 1;
  return counted.size === wanted ? undefined : `${counted.size} attempts count, not ${wanted}`;
}

/** Only the file name is checked: the last attempt may have failed without naming a record. */
function failureFlaw(
  state: SimulatedEnd['state'],
  { failure, skipped }: JobContext,
  lines: readonly string[],
  fatal: readonly string[],
): string | undefined {
  if (state !== 'failed') return `the job is ${state}`;
  if (lines.length > 0 || skipped.length > 0) return 'a failed job has outputs or skipped records';
  const names = fatal.map((place) => place.replace(/.* of/u, ' of'));
  const isNamed = names.some((name) => failure?.includes(name));
  return isNamed ? undefined : `unexpected failure message: ${failure}`;
}

/** Runs a job until it ends, or for `untilMs` of virtual time. */
export async function simulateJob(
  { seed, windows, mishaps, workMs, bad = [], isSkipping = false }: JobSchedule,
  { untilMs = 60_000, machine = job }: { untilMs?: number; machine?: typeof job } = {},
): Promise<SimulatedEnd> {
  const world = new SimulatedFronts({ job: machine, board }, { seed, windows });
  const files = new SimulatedFiles(bad);
  const done = { mapping: 0, reducing: 0, publishing: 0 };
  const workers: { program: Program; tokens: number[] }[] = [];
  let attempts = 0;
  let begun = 0;
  const begin = (place: number) => {
    const worker = `w${place}-${begun++}`;
    const one = { program: world.program(), tokens: [] as number[] };
    workers[place] = one;
    const { clock } = one.program;
    const perform = async (assignment: Assignment) => {
      const ms = workMs[attempts++ % workMs.length]!;
      await new Promise<void>((resolve) => clock.schedule(ms, resolve));
      files.perform(assignment);
      done[assignment.stage]++;
      one.tokens.push(assignment.token);
    };
    const logic = one.program.logic<Job>('job');
    void workOn({ job: logic, worker, perform, clock });
    return one;
  };
  const owner = world.program();
  const plan = examplePlan({ reduceCount, taskTimeoutMs, attemptsMax, isSkipping });
  void insist(owner, { type: 'submit', plan: { ...plan, files: inputFiles } });
  for (let place = 0; place < workerCount; place++) begin(place);
  for (const mishap of mishaps) {
    world.clock.schedule(mishap.at, () => {
      const { program, tokens } = workers[mishap.worker % workerCount]!;
      if (mishap.kind === 'stands') {
        program.stand();
        world.clock.schedule(world.nowMs + mishap.dur, () => program.goOn());
      } else if (mishap.kind === 'dies') {
        program.die();
        world.clock.schedule(world.nowMs + 100, () => begin(mishap.worker % workerCount));
      } else {
        for (const token of tokens) tell(program, { type: 'report', token });
      }
    });
  }
  const seen = watch(owner, () => world.nowMs);
  for (let at = 1_000; at <= untilMs && !seen.isOver(); at += 1_000) await world.runUntil(at);
  const { value: state, context } = seen.latest();
  const { changed, since } = seen;
  return { state, context, lines: files.published(), done, changed, since };
}

/** Sends an event once, without waiting for the result. */
function tell(program: Program, event: JobEvent): void {
  const job = program.logic<Job>('job');
  job.execute(event).catch(() => {});
}

/** Sends an event, retrying until it is acknowledged. */
async function insist(program: Program, event: JobEvent): Promise<void> {
  for (;;) {
    const answer = await program
      .logic<Job>('job')
      .execute(event)
      .catch(() => undefined);
    if (answer !== undefined) return;
  }
}

/** Records a job's states, and any change of a task's winning attempt. */
function watch(owner: Program, nowMs: () => number) {
  const actor = createActor(owner.logic<Job>('job'));
  const changed: string[] = [];
  const since: [SnapshotFrom<Job>['value'], number][] = [];
  let latest = actor.getSnapshot() as SnapshotFrom<Job>;
  const counted = new Map<string, number>();
  actor.subscribe((snapshot) => {
    latest = snapshot as SnapshotFrom<Job>;
    if (since.at(-1)?.[0] !== latest.value) since.push([latest.value, nowMs()]);
    const { maps, reduces, tasks } = latest.context;
    const isMapping = maps.length === 0;
    const lists = { map: isMapping ? tasks : maps, reduce: reduces };
    for (const [name, tokens] of Object.entries(lists)) {
      tokens.forEach((token, task) => {
        if (token === 0) return;
        const before = counted.get(`${name} ${task}`) ?? token;
        if (before !== token) changed.push(`${name} ${task}: ${before}, then ${token}`);
        counted.set(`${name} ${task}`, token);
      });
    }
  });
  actor.start();
  return { changed, since, latest: () => latest, isOver: () => latest.status !== 'active' };
}
