/**
 * The timers of the `after` transitions whose delays come from `at`.
 *
 * XState does not start these timers. At the end of each step, also that of a deploy, the deadlines
 * of the active states are computed from the final context, and compared with the pending timers.
 * So one rule covers entering a state, `assign`, a change in place and new code. XState still
 * cancels a timer when its state is exited, and `finishedWork.ts` records that one has fired.
 *
 * Invariant: after a step, an active state has a timer for exactly those of its deadlines that have
 * a time and have not fired since the state was entered.
 */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode, EventObject } from 'xstate';
import { type DeadlineTime, deadlineOf } from '../../../../machines/xstate/replicatedParts.js';
import { statesIn } from '../../../../machines/xstate/stateNodes.js';
import {
  activeNodes,
  afterEventType,
  implementationsOf,
} from '../../../../machines/xstate/xstateInternals.js';
import { firstNumberOf, type Timer } from '../../model/state/instance.js';
import { type TimerCommand, timerDelayMs } from '../../model/stepResult.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { now, running } from '../../sandbox/stepContext.js';
import { deadlineMsOf } from '../deadline.js';
import { misplacedDeadlineError } from './checkedDelays.js';
import { timerNameOf } from './finishedWork.js';

interface StateDeadline {
  readonly delay: string;
  /** The type of the timer's event, which is also the timer's id. */
  readonly type: string;
  readonly time: DeadlineTime;
}

/** The deadlines of a machine, by the ids of their states. */
export type Deadlines = ReadonlyMap<string, readonly StateDeadline[]>;

/** Returns the functions that a machine has passed to `at`, by the names of their delays. */
export function deadlinesByName(machine: AnyStateMachine): ReadonlyMap<string, DeadlineTime> {
  const delays = Object.entries(implementationsOf(machine).delays);
  return new Map(delays.flatMap(([name, it]) => (deadlineOf(it) ? [[name, deadlineOf(it)!]] : [])));
}

/**
 * Removes the actions that would start the timers of deadlines, and returns the deadlines, if there
 * are any. Changes the machine in place, so it must be a private copy.
 */
export function takeDeadlines(machine: AnyStateMachine): Deadlines | undefined {
  const times = deadlinesByName(machine);
  if (times.size === 0) return undefined;
  const takeFrom = (node: AnyStateNode): StateDeadline[] => {
    const own = [...times]
      .filter(([name]) => node.after.some(({ delay }) => delay === name))
      .map(([delay, time]) => ({ delay, time, type: afterEventType(node.id, delay) }));
    const startsTimer = (action: unknown): boolean =>
      own.some(({ type }) => type === (Object(action).event as EventObject | undefined)?.type);
    Object.assign(node, { entry: node.entry.filter((action) => !startsTimer(action)) });
    return own;
  };
  const deadlines = new Map(statesIn(machine.root).map((node) => [node.id, takeFrom(node)]));
  // Only a `raise` or a `sendTo` can still ask for these delays.
  const delays = { ...implementationsOf(machine).delays };
  for (const name of times.keys())
    delays[name] = () => {
      throw misplacedDeadlineError(`'${name}'`);
    };
  Object.assign(machine.implementations, { delays });
  return deadlines;
}

/** A running machine actor at the end of a step. */
export interface DeadlineOwner {
  /** Its number as timers store it. */
  readonly actor: number | undefined;
  readonly deadlines: Deadlines;
  readonly snapshot: AnyMachineSnapshot;
  /** Whether the timer of this name has fired since its state was entered. */
  hasFired(stateId: string, name: string): boolean;
}

/** Returns the commands that make `timers`, as they are after `commands`, match the deadlines. */
export function deadlineCommands(
  owners: readonly DeadlineOwner[],
  timers: readonly Timer[],
  commands: readonly TimerCommand[],
): TimerCommand[] {
  const cancellations: TimerCommand[] = [];
  const starts: (readonly [dueMs: number, command: TimerCommand])[] = [];
  for (const owner of owners) {
    const { actor, deadlines, snapshot } = owner;
    for (const { id: stateId } of activeNodes(snapshot)) {
      for (const { delay, type: id, time } of deadlines.get(stateId)!) {
        if (owner.hasFired(stateId, timerNameOf(delay))) continue;
        const isOwn = (it: Pick<Timer, 'id' | 'actor'>) => it.id === id && it.actor === actor;
        const isCancelled = commands.some((it) => it.type === 'cancel' && isOwn(it));
        const pending = isCancelled ? undefined : timers.find(isOwn);
        // In a deploy, the number 0 marks the timer on whose event the instance has failed.
        if (pending?.number === 0) continue;
        const compute = () => deadlineMsOf(`'${delay}'`, time, snapshot.context);
        const dueMs = compute();
        if (pending !== undefined && keepsDeadline(pending, dueMs, compute)) continue;
        if (pending !== undefined) cancellations.push({ type: 'cancel', id, actor });
        if (dueMs === undefined) continue;
        const moved = pending && { firstNumber: firstNumberOf(pending) };
        starts.push([dueMs, { ...startCommand(id, actor, dueMs), ...moved }]);
      }
    }
  }
  // Deadlines that have passed are all due now, so only their numbers keep them in order.
  return [...cancellations, ...starts.sort(([a], [b]) => a - b).map(([, command]) => command)];
}

/**
 * The passing of time alone moves no deadline. Otherwise, "the next 9:00" would skip a day if a
 * step came between 9:00 and its timer. So a timer also stays if the function gives its deadline
 * with the clock at which the timer was set.
 */
function keepsDeadline(
  { dueMs, armedMs }: Timer,
  latestMs: number | undefined,
  compute: () => number | undefined,
): boolean {
  if (latestMs === dueMs) return true;
  if (armedMs === undefined) return false;
  const { context, name } = running.step!;
  const earlierMs = inSandbox({ ...context, at: armedMs }, name, compute);
  return earlierMs !== undefined && Math.max(earlierMs, armedMs) === dueMs;
}

function startCommand(id: string, actor: number | undefined, dueMs: number): TimerCommand {
  const [armedMs, address] = [now(), actor === undefined ? {} : { actor, to: actor }];
  const delayMs = timerDelayMs(dueMs - armedMs);
  return { type: 'arm', id, delayMs, event: { type: id }, ...address, armedMs };
}
