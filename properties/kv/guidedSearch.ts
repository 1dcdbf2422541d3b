/**
 * A heuristic search for a valid serial order of a history. It saves work by guessing when each
 * step took effect. A guess only excludes candidate orders, so any order that is found proves the
 * history correct. Finding no order proves nothing.
 */
import { checkLinearizable } from '../../sim/linearizability/checkLinearizable.js';
import type { Model } from '../../sim/linearizability/model.js';
import type { Operation } from '../../sim/linearizability/operation.js';
import type { KvOperation } from './kvClients.js';
import type { Execution } from './portCalls.js';

export interface GuidedStep {
  readonly keys: readonly string[];
  readonly slots: readonly number[];
  /** The time at which the step's written values first appeared in a log, in ms, if they did. */
  readonly loggedMs: number | undefined;
  /**
   * The earliest time at which the reply may have been ready, in ms. The client can receive it
   * later, because a connection delivers its replies in order.
   */
  readonly readyMs: number;
  /** The time at which the previous reply on the same connection was ready, in ms. */
  readonly turnMs: number;
  /** Whether the step has an unknown outcome, and no log shows that it ran. */
  readonly isDoubtful: boolean;
  /** What the process saw of the step's operation, if the operation can be recognized there. */
  readonly execution: Execution | undefined;
  /** When the client sent the request, in ms. */
  readonly calledMs: number;
  /** When the client got the reply or lost its connection, in ms. Infinite if it still waits. */
  readonly endedMs: number;
}

type ReplyTimes = Pick<GuidedStep, 'readyMs' | 'turnMs'>;

/** Estimates the earliest time at which a completed step took effect, in ms. */
type Estimate = (step: GuidedStep) => number;

/** The estimates to try, strictest first. The constants are typical reply delays, in ms. */
const estimates: readonly Estimate[] = [
  ({ loggedMs, readyMs, turnMs }) => loggedMs ?? Math.max(turnMs - 4, readyMs - 40),
  ({ loggedMs, readyMs }) => loggedMs ?? readyMs - 8,
  ({ loggedMs, turnMs }) => loggedMs ?? turnMs - 20,
  ({ loggedMs }) => loggedMs ?? 0,
];

/** Guesses of how long before its end an execution took effect, in ms. */
const executionLagsMs = [10, Number.POSITIVE_INFINITY];

/** A step with an unknown outcome rarely runs later than this after a disconnection, in ms. */
const lateEffectMs = 250;

type Steps<I, O> = readonly Operation<I, O>[];

/**
 * Returns the indexes of the steps in a valid order, or undefined if no order is found. Each value
 * of `stateLimits` caps how many states one search visits. Each limit is tried with every estimate.
 */
export function findGuidedOrder<S, I extends GuidedStep, O>(
  steps: Steps<I, O>,
  model: Model<S, I, O>,
  stateLimits: readonly number[],
): readonly number[] | undefined {
  const points: { readonly index: number; readonly ms: number }[] = [];
  for (const component of independentComponents(observableSteps(steps))) {
    const order = findComponentOrder(component, model, stateLimits);
    if (order === undefined) return undefined;
    let ms = 0;
    for (const step of order) {
      ms = Math.max(ms, step.called);
      points.push({ index: steps.indexOf(step), ms });
    }
  }
  return points.sort((a, b) => a.ms - b.ms).map(({ index }) => index);
}

function findComponentOrder<S, I extends GuidedStep, O>(
  steps: Steps<I, O>,
  model: Model<S, I, O>,
  stateLimits: readonly number[],
): Steps<I, O> | undefined {
  const certainSteps = observableSteps(steps.filter(({ input }) => !input.isDoubtful));
  const candidates: { kept: Steps<I, O>; model: Model<any, I, O> }[] = [
    { kept: certainSteps, model },
  ];
  if (certainSteps.length < steps.length)
    candidates.push({ kept: steps, model: withDeadlines(model) }, { kept: steps, model });
  const submitted = steps.filter(({ input }) => input.execution !== 'never');
  const attempts = [
    ...executionLagsMs.map((lagMs) => ({
      kept: submitted,
      model,
      narrow: (step: Operation<I, O>) => narrowToExecution(step, lagMs),
    })),
    ...candidates.flatMap((item) =>
      estimates.map((estimate) => ({
        ...item,
        narrow: (step: Operation<I, O>) => narrowInterval(step, estimate),
      })),
    ),
  ];
  const failedAttempts = new Set<(typeof attempts)[number]>();
  for (const states of stateLimits) {
    for (const attempt of attempts) {
      if (failedAttempts.has(attempt)) continue;
      const { kept, narrow } = attempt;
      const verdict = checkLinearizable(kept.map(narrow), attempt.model, { states });
      if (verdict.verdict === 'linearizable') return verdict.order.map((index) => kept[index]!);
      if (verdict.verdict === 'violated') failedAttempts.add(attempt);
    }
  }
  return undefined;
}

/**
 * Wraps a model so that a step of unknown outcome may not run after a much later step. Otherwise
 * the search would try that step again at every later dead end.
 */
function withDeadlines<S, I extends GuidedStep, O>(
  model: Model<S, I, O>,
): Model<{ readonly state: S; readonly nowMs: number }, I, O> {
  return {
    initial: { state: model.initial, nowMs: 0 },
    step({ state, nowMs }, input, output) {
      const isKnown = output !== undefined;
      if (!isKnown && nowMs > Math.max(input.endedMs, input.loggedMs ?? 0) + lateEffectMs)
        return false;
      const next = model.step(state, input, output);
      return (
        next !== false && { state: next, nowMs: isKnown ? Math.max(nowMs, input.calledMs) : nowMs }
      );
    },
    footprint: (input) => input.slots,
    isReadOnly: (input, output) => model.isReadOnly!(input, output),
    canonical: ({ state, nowMs }) => `${nowMs} ${String(model.canonical!(state))}`,
    answer: ({ state }, input) => model.answer!(state, input),
  };
}

function narrowInterval<I extends GuidedStep, O>(step: Operation<I, O>, estimate: Estimate) {
  const { input, called, returned } = step;
  if (returned === undefined) return { ...step, called: earliestEffectMs(step) };
  return { ...step, called: Math.min(returned, Math.max(called, estimate(input))) };
}

/** Narrows a step to its execution. A step that was executed must run, even if it has no reply. */
function narrowToExecution<I extends GuidedStep, O>(
  step: Operation<I, O>,
  lagMs: number,
): Operation<I, O> {
  const { execution, loggedMs, readyMs } = step.input;
  if (typeof execution !== 'object') return narrowInterval(step, () => loggedMs ?? readyMs - lagMs);
  const { sentMs, firstDoneMs, lastDoneMs } = execution;
  if (firstDoneMs === undefined)
    return { ...step, called: Math.max(step.called, loggedMs ?? sentMs) };
  const returned = Math.min(step.returned ?? Number.POSITIVE_INFINITY, lastDoneMs!);
  const called = Math.min(returned, Math.max(sentMs, loggedMs ?? firstDoneMs - lagMs));
  const isCertain = step.outcome === 'done' || execution.isUnique;
  return isCertain ? { ...step, called, returned, outcome: 'done' } : { ...step, called };
}

function earliestEffectMs({ input, called }: Operation<GuidedStep>): number {
  return Math.max(called, input.loggedMs ?? 0);
}

/** Returns the completed steps, plus the steps of unknown outcome that could have affected them. */
function observableSteps<I extends GuidedStep, O>(steps: Steps<I, O>): Steps<I, O> {
  const unknownSteps = steps.filter(({ outcome }) => outcome !== 'done');
  const observable = new Set<Operation<I, O>>();
  const doneSteps = steps.filter(({ outcome }) => outcome === 'done');
  // Visit the latest completed steps first. Each step of unknown outcome is then first reached with
  // its latest possible deadline for taking effect.
  for (const step of doneSteps.toSorted((a, b) => b.returned! - a.returned!)) {
    const chain = [step];
    observable.add(step);
    for (const { input } of chain) {
      for (const other of unknownSteps) {
        if (observable.has(other) || earliestEffectMs(other) > step.returned!) continue;
        if (!other.input.keys.some((key) => input.keys.includes(key))) continue;
        observable.add(other);
        chain.push(other);
      }
    }
  }
  return steps.filter((step) => observable.has(step));
}

/** Partitions the steps into independent sets, such that no two sets share a slot. */
export function independentComponents<I extends GuidedStep, O>(
  steps: Steps<I, O>,
): readonly Steps<I, O>[] {
  let slotSets: (readonly number[])[] = [];
  for (const { slots } of steps.map(({ input }) => input)) {
    const sharesSlot = (set: readonly number[]) => slots.some((slot) => set.includes(slot));
    const merged = new Set([...slotSets.filter(sharesSlot).flat(), ...slots]);
    slotSets = [...slotSets.filter((set) => !sharesSlot(set)), [...merged]];
  }
  return slotSets.map((set) => steps.filter(({ input }) => set.includes(input.slots[0]!)));
}

/** Estimates when each operation's reply, and the reply before it, were ready at the server. */
export function replyTimesOf(
  history: readonly KvOperation[],
): ReadonlyMap<KvOperation, ReplyTimes> {
  const times = new Map<KvOperation, ReplyTimes>();
  const latestByConnection = new Map<number, KvOperation>();
  for (const operation of history) {
    const { connection, called, returned = called } = operation;
    // Skip SCAN, because its later pages are requested after subsequent operations were sent.
    if (operation.commands[0]![0] === 'SCAN') continue;
    const previous = latestByConnection.get(connection);
    const turnMs = previous?.returned ?? 0;
    times.set(
      operation,
      returned === turnMs ? times.get(previous!)! : { readyMs: returned, turnMs },
    );
    latestByConnection.set(connection, operation);
  }
  return times;
}
