/**
 * Makes the timers of one machine actor match its new chart. The timer of a deadline is only
 * renamed here, and the upgrade's step starts or moves it (`evaluation/deadlineTimers.ts`).
 */
import type { AnyStateNode, EventObject } from 'xstate';
import { deadlineOf } from '../../../../machines/xstate/replicatedParts.js';
import {
  afterEventType,
  implementationsOf,
  parseBuiltInEvent,
} from '../../../../machines/xstate/xstateInternals.js';
import { copyJson } from '../../model/packing/pack.js';
import { resolveSnapshot } from '../../model/packing/packedState.js';
import type { Timer } from '../../model/state/instance.js';
import { reach } from '../../model/state/storedCharts.js';
import { timerDelayMs } from '../../model/stepResult.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { assertDelay } from '../evaluation/checkedDelays.js';
import { timerNameOf } from '../evaluation/finishedWork.js';
import { unavailableEvent } from '../evaluation/upgradeStep.js';
import { actionLabelsOf } from './actionLabels.js';
import {
  type ActorChange,
  type Adaptation,
  finishedIn,
  isRunning,
  updateRecord,
} from './actorChange.js';
import type { ActorVersion } from './addedStates.js';
import { assertTimersUnshifted, type Delayed } from './matchWork.js';
import { handlesEvent, reactionTo } from './reactions.js';

export function adaptTimers(instance: Adaptation, change: ActorChange): void {
  for (const { number, actor = 0, event } of instance.timers) {
    const { type } = event as unknown as EventObject;
    if (actor === change.number && !parseBuiltInEvent(type))
      change.keptTimers.set(number, { types: [type, type] });
  }
  adaptAfterTimers(instance, change);
  assertEventsHandled(instance, change);
}

/** Without a record, a timer that would have ended its state cannot have been taken. */
export function couldHaveFired(old: Delayed, next: Delayed): boolean {
  return Math.min(next.reach, old.reach) < reach.exits;
}

function adaptAfterTimers(instance: Adaptation, change: ActorChange): void {
  const isAfterTimer = ({ id, event, actor = 0, to = 0 }: Timer) =>
    actor === change.number &&
    to === actor &&
    id !== undefined &&
    parseBuiltInEvent((event as unknown as EventObject).type)?.kind === 'after';
  const pending = new Map(instance.timers.filter(isAfterTimer).map((timer) => [timer.id!, timer]));
  const { number, before, after, matches, finished } = change;
  const nowMs = instance.stepContext.at;
  const written = delaysIn(instance, before, number).map((it) => ({
    ...it,
    timer: pending.get(typeOf(it)),
  }));
  // A deadline without a time has no timer, but must not count as fired.
  const unset = written.filter(
    ({ isDeadline, timer, node, name }) => isDeadline && !timer && !finished.get(node)!.has(name),
  );
  const olds = written.filter((it) => !unset.includes(it));
  const news = delaysIn(instance, after, number).filter(
    ({ isDeadline, node, delay }) =>
      !isDeadline || !unset.some((it) => it.node === matches.get(node) && it.delay === delay),
  );
  const entryOf = (node: AnyStateNode | undefined): number | undefined =>
    olds
      .map((it) => (it.node === node ? armedMsOf(it, nowMs) : undefined))
      .find((ms) => ms !== undefined);
  const pairs = instance.rules.matcher.timers(olds, news, matches, ({ node, delay }) => {
    const ms = entryOf(matches.get(node));
    return (
      ms !== undefined && ms + (computeDelayMs(instance, delay, number, after, ms) ?? 0) > nowMs
    );
  });
  if (instance.semantics.refusesGuesses) assertTimersUnshifted(pairs);
  const fired = news.filter((next) => {
    const old = pairs.get(next);
    if (old === undefined) return finishedIn(change, next.node)?.has(next.name);
    if (old.timer !== undefined) return false;
    return finished.get(old.node)!.has(old.name) || instance.rules.couldHaveFired(old, next);
  });
  // The entry into a state starts its new timers, whose delays may depend on its entry actions.
  for (const it of news)
    if (change.entered.includes(it.node) && !pairs.has(it) && !it.isDeadline)
      change.delays.push(it);
  const timers = news
    .filter((it) => !fired.includes(it) && !change.delays.includes(it))
    .flatMap((next) => {
      const [old, type] = [pairs.get(next), typeOf(next)];
      if (next.isDeadline) return old?.timer ? { ...old.timer, id: type, event: { type } } : [];
      return timerOf(instance, change, next, old, entryOf(old?.node ?? matches.get(next.node)));
    });
  updateRecord(change, olds, pairs, ({ timer }) => timer === undefined);
  for (const next of fired) {
    const old = pairs.get(next);
    if (next.isDeadline && finishedIn(change, next.node) === undefined) {
      const problem = `${next.name} in ${next.node.id} has fired, and would fire again`;
      throw new Error(`${problem}; rename or move one state in each deploy`);
    }
    change.past.push({
      name: `the timer ${next.name}`,
      handler: [next.node, typeOf(next)],
      oldHandler: old?.delay === next.delay ? [old.node, typeOf(old)] : undefined,
    });
    instance.rules.checkPast(change, next, typeOf(next), old?.reach);
    finishedIn(change, next.node)?.set(next.name, next.reach);
  }
  instance.timers = instance.timers.filter((timer) => !isAfterTimer(timer)).concat(timers);
}

function delaysIn(instance: Adaptation, version: ActorVersion, number: number): Delayed[] {
  const { entersStates } = instance.semantics;
  const labels = entersStates ? actionLabelsOf(version.chart.original) : undefined;
  return version.nodes.flatMap((node) =>
    [...new Set(node.after.map(({ delay }) => delay as Delay))].map((delay) => {
      const reaction = reactionTo(version.chart, node, typeOf({ node, delay }));
      const delayMs = computeDelayMs(instance, delay, number, version, instance.stepContext.at);
      const code = labels?.[node.id]?.[`code ${typeOf({ node, delay })}`]?.[0] ?? reaction.code;
      const isDeadline = deadlineOf(implementationOf(delay, version)) !== undefined;
      return { node, delay, delayMs, isDeadline, ...reaction, code, name: timerNameOf(delay) };
    }),
  );
}

/** An `after` counts from the entry into its state if that is known, or else from the upgrade. */
function timerOf(
  instance: Adaptation,
  change: ActorChange,
  next: Delayed,
  old?: Delayed,
  enteredMs?: number,
): Timer {
  const [{ number, before, after }, { node, delay }, type] = [change, next, typeOf(next)];
  const startMs = enteredMs ?? instance.stepContext.at;
  const delayMs = computeDelayMs(instance, delay, number, after, startMs);
  if (old?.timer !== undefined && old.delay === delay) {
    const oldDelayMs = computeDelayMs(instance, delay, number, before, startMs);
    // A skeleton has no functions, so it cannot tell whether a computed delay has changed.
    const isComputed =
      implementationOf(delay, before) === undefined &&
      typeof implementationOf(delay, after) === 'function';
    const keepsDeadline =
      isComputed || delayMs === undefined || delayMs === oldDelayMs || enteredMs === undefined;
    const dueMs = keepsDeadline ? old.timer.dueMs : startMs + delayMs;
    const { armedMs } = old.timer;
    const differs = (): boolean | undefined => {
      const [ms, again] = [1, 2].map((seed) =>
        computeDelayMs(instance, delay, number, after, armedMs!, seed),
      );
      return ms === undefined || ms !== again ? undefined : armedMs! + ms !== dueMs;
    };
    if (keepsDeadline && armedMs !== undefined)
      change.keptTimers.set(old.timer.number, { types: [typeOf(old), type], differs });
    return { ...old.timer, id: type, event: { type }, dueMs };
  }
  if (delayMs === undefined) {
    const problem = `the new delay ${delay} of ${node.id} cannot be computed without an event`;
    throw new Error(`${problem}; compute it from the context, as a number`);
  }
  const actor = number === 0 ? {} : { actor: number, to: number };
  const armedField = typeof delay === 'string' ? { armedMs: startMs } : {};
  const [dueMs, timerNumber] = [startMs + delayMs, old?.timer?.number ?? ++instance.lastNumber];
  return { id: type, dueMs, number: timerNumber, event: { type }, ...actor, ...armedField };
}

/** Computes a delay as of the time `atMs`. Returns undefined if it fails or reads the event. */
function computeDelayMs(
  instance: Adaptation,
  delay: Delay,
  number: number,
  version: ActorVersion,
  atMs: number,
  seed = instance.stepContext.seed,
): number | undefined {
  if (typeof delay === 'number') return timerDelayMs(delay);
  const { machine } = version.chart;
  const implementation = implementationOf(delay, version);
  if (implementation === undefined || deadlineOf(implementation)) return undefined;
  if (typeof implementation !== 'function') return timerDelayMs(implementation as number);
  const context = { ...instance.stepContext, at: atMs, seed };
  const salt = `delay ${instance.address} ${number}`;
  try {
    const evaluate = (): number => {
      const snapshot = resolveSnapshot(machine, copyJson(version.state));
      const ms = implementation({ context: snapshot.context, event: unavailableEvent });
      assertDelay(delay, ms);
      return timerDelayMs(ms);
    };
    return inSandbox(context, salt, evaluate, instance.semantics.enterSandbox);
  } catch {
    return undefined;
  }
}

/** Throws if a delayed event is pending for this actor, and only the old chart handles it. */
function assertEventsHandled(instance: Adaptation, { number, before, after }: ActorChange): void {
  for (const { event, to = 0, actor } of instance.timers) {
    const { type } = event as unknown as EventObject;
    if (to !== number || parseBuiltInEvent(type) || !isRunning(instance, actor)) continue;
    const handles = ({ chart }: ActorVersion): boolean => handlesEvent(chart.machine.root, type);
    if (!handles(before) || handles(after)) continue;
    const problem = `a timer will send ${type}, which the new chart does not handle`;
    throw new Error(`${problem}; keep a transition for it`);
  }
}

type Delay = number | string;

function implementationOf(delay: Delay, { chart }: ActorVersion) {
  return implementationsOf(chart.original).delays[delay];
}

function typeOf({ node, delay }: Pick<Delayed, 'node' | 'delay'>): string {
  return afterEventType(node.id, delay);
}

/** A deadline's timer may have been set long after the entry into its state. */
function armedMsOf({ timer, delayMs, isDeadline }: Delayed, nowMs: number): number | undefined {
  if (timer === undefined || timer.number === 0 || isDeadline) return undefined;
  return (
    timer.armedMs ?? (delayMs === undefined ? undefined : Math.min(nowMs, timer.dueMs - delayMs))
  );
}
