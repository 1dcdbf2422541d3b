/**
 * Runs a job in the simulator, with workers that die, stall and report twice, and with bad records.
 */
import type { SnapshotFrom } from 'xstate';
import type { FaultWindow } from '../../../sim/faults/fault.js';
import {
  type Program,
  SimulatedClients,
} from '../../replicated/testSupport/simulatedClients.fixture.js';
import type { Assignment } from '../job/assignment.js';
import { initialContext, type Job, job } from '../job/job.js';
import type { JobContext, JobEvent } from '../job/jobContext.js';
import { formatLocation } from '../job/jobPlan.js';
import { board } from '../job/jobQueue.js';
import { watchState } from '../watchState.js';
import { workOn } from '../worker.js';
import { examplePlan } from './examplePlan.fixture.js';
import {
  type BadRecord,
  fatalLocations,
  inputFiles,
  oracle,
  SimulatedFiles,
} from './simulatedFiles.fixture.js';

/** A fault of one worker, at a virtual time in ms. */
export type WorkerFault =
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
  readonly mishaps: readonly WorkerFault[];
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
export function checkJob(
  { state, context, lines, changed }: SimulatedEnd,
  { bad = [], isSkipping = false }: Pick<JobSchedule, 'bad' | 'isSkipping'> = {},
): string | undefined {
  const fatal = fatalLocations(bad);
  if (fatal.length > 0 && !isSkipping) return checkFailedJob(state, context, lines, fatal);
  if (state !== 'done') return `the job is ${state}`;
  if (lines.join() !== oracle(fatal).join()) return `its outputs are ${lines.join()}`;
  const skipped = context.skipped.map(({ task, from, to }) =>
    formatLocation({ name: inputFiles[task]!.name, from, to }),
  );
  if (skipped.sort().join() !== fatal.join()) return `the skipped records are ${skipped.join()}`;
  if (changed.length > 0) return `a winning attempt changed: ${changed.join()}`;
  const { maps, reduces, tasks } = context;
  const counted = new Set([...maps, ...reduces, ...tasks]);
  const expectedCount = inputFiles.length + reduceCount + 1;
  return counted.size === expectedCount
    ? undefined
    : `${counted.size} attempts count, not ${expectedCount}`;
}

/** Only the file name is checked: the last attempt may have failed without naming a record. */
function checkFailedJob(
  state: SimulatedEnd['state'],
  { failure, skipped }: JobContext,
  lines: readonly string[],
  fatal: readonly string[],
): string | undefined {
  if (state !== 'failed') return `the job is ${state}`;
  if (lines.length > 0 || skipped.length > 0) return 'a failed job has outputs or skipped records';
  const names = fatal.map((location) => location.replace(/.* of/u, ' of'));
  const isNamed = names.some((name) => failure?.includes(name));
  return isNamed ? undefined : `unexpected failure message: ${failure}`;
}

/** Runs a job until it ends, or for `untilMs` of virtual time. */
export async function simulateJob(
  { seed, windows, mishaps, workMs, bad = [], isSkipping = false }: JobSchedule,
  { untilMs = 60_000, machine = job }: { untilMs?: number; machine?: typeof job } = {},
): Promise<SimulatedEnd> {
  const world = new SimulatedClients(
    { job: machine, board },
    { seed, windows, options: { create: { job: true } } },
  );
  const files = new SimulatedFiles(bad);
  const done = { mapping: 0, reducing: 0, publishing: 0 };
  const workers: { program: Program; tokens: number[] }[] = [];
  let attempts = 0;
  let startedCount = 0;
  const startWorker = (slot: number) => {
    const worker = `w${slot}-${startedCount++}`;
    const instance = { program: world.program(), tokens: [] as number[] };
    workers[slot] = instance;
    const { clock } = instance.program;
    const perform = async (assignment: Assignment) => {
      const ms = workMs[attempts++ % workMs.length]!;
      await new Promise<void>((resolve) => clock.schedule(ms, resolve));
      files.perform(assignment);
      done[assignment.stage]++;
      instance.tokens.push(assignment.token);
    };
    const logic = instance.program.logic<Job>('job');
    // A worker learns of a job only after its submission.
    void submitted.then(() => workOn({ job: logic, worker, perform, clock }));
    return instance;
  };
  const owner = world.program();
  const plan = examplePlan({ reduceCount, taskTimeoutMs, attemptsMax, isSkipping });
  const submitted = sendUntilAcknowledged(owner, {
    type: 'submit',
    plan: { ...plan, files: inputFiles },
  });
  for (let slot = 0; slot < workerCount; slot++) startWorker(slot);
  for (const fault of mishaps) {
    world.clock.schedule(fault.at, () => {
      const { program, tokens } = workers[fault.worker % workerCount]!;
      if (fault.kind === 'stands') {
        program.pause();
        world.clock.schedule(world.nowMs + fault.dur, () => program.resume());
      } else if (fault.kind === 'dies') {
        program.kill();
        world.clock.schedule(world.nowMs + 100, () => startWorker(fault.worker % workerCount));
      } else {
        for (const token of tokens) sendOnce(program, { type: 'report', token });
      }
    });
  }
  const observed = watch(owner, () => world.nowMs);
  for (let timeMs = 1_000; timeMs <= untilMs && !observed.isOver(); timeMs += 1_000)
    await world.runUntil(timeMs);
  const { value: state, context } = observed.latest();
  const { changed, since } = observed;
  return { state, context, lines: files.published(), done, changed, since };
}

/** Sends an event once, without waiting for the result. */
function sendOnce(program: Program, event: JobEvent): void {
  const job = program.logic<Job>('job');
  job.execute(event).catch(() => {});
}

/** Sends an event, retrying until it is acknowledged. */
async function sendUntilAcknowledged(program: Program, event: JobEvent): Promise<void> {
  for (;;) {
    const result = await program
      .logic<Job>('job')
      .execute(event, { rejectUnhandled: false })
      .catch(() => undefined);
    if (result !== undefined) return;
  }
}

/** Records a job's states, and any change of a task's winning attempt. */
function watch(owner: Program, nowMs: () => number) {
  const changed: string[] = [];
  const since: [SnapshotFrom<Job>['value'], number][] = [];
  let latest = job.resolveState({ value: 'waiting', context: initialContext });
  const counted = new Map<string, number>();
  watchState(owner.logic<Job>('job'), (snapshot) => {
    latest = snapshot;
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
  return { changed, since, latest: () => latest, isOver: () => latest.status !== 'active' };
}
