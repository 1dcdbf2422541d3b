/** The clock of a model. */
import type { EventObject } from 'xstate';
import { type OwnParams, ownActions, type Performed } from '../machines/xstateInternals.js';

export interface ModelTimer {
  readonly event: EventObject;
  readonly id: string | undefined;
  readonly dueMs: number;
}

export interface ModelClock {
  readonly nowMs: number;
  /** The armed timers, ordered by due time. */
  readonly timers: readonly ModelTimer[];
}

export const initialClock: ModelClock = { nowMs: 0, timers: [] };

/** Returns the clock after a step's actions have armed or cancelled timers. */
export function clockAfter(clock: ModelClock, performed: readonly Performed[]): ModelClock {
  let { timers } = clock;
  for (const { type, params } of performed) {
    const { event, id, sendId, delay } = Object(params) as OwnParams;
    if (type === ownActions.cancel) {
      const last = timers.findLast((timer) => timer.id === sendId);
      timers = timers.filter((timer) => timer !== last);
    } else if (type === ownActions.raise && delay !== undefined) {
      timers = [...timers, { event, id, dueMs: clock.nowMs + delay }];
    }
  }
  return { ...clock, timers: timers.toSorted((a, b) => a.dueMs - b.dueMs) };
}

/** Advances the clock to its next timer and removes that timer. */
export function clockAtNextTimer({ nowMs, timers }: ModelClock): ModelClock {
  return { nowMs: Math.max(nowMs, timers[0]!.dueMs), timers: timers.slice(1) };
}

/** Advances the clock to 1 ms before its next timer. */
export function clockBeforeNextTimer(clock: ModelClock): ModelClock {
  const nowMs = Math.max(clock.nowMs, (clock.timers[0]?.dueMs ?? 0) - 1);
  return { ...clock, nowMs };
}
