/** Gives any state machine entries that take time, and timers. Neither changes its state. */
import type { BytesStateMachine } from '../actors/applying/bytesStateMachine.js';
import type { Steps } from '../actors/applying/slicing.js';
import { minOf } from '../machines/basics/arrays.js';
import { epochMs } from './time/localTime.js';

/** While there are hooks, the next entry runs in two steps, and the second one calls them. */
export function withLongEntries(
  machine: BytesStateMachine,
  hooks: ReadonlySet<() => void>,
): BytesStateMachine {
  function* blockBefore(steps: Steps<void> | undefined): Steps<void> {
    yield;
    for (const hook of hooks) hook();
    if (steps !== undefined) yield* steps;
  }
  const { slicing } = machine;
  return {
    ...machine,
    slicing: {
      prepare(command, index, at) {
        const steps = slicing?.prepare(command, index, at);
        return hooks.size === 0 ? steps : blockBefore(steps);
      },
      read: (request, entry) => slicing?.read(request, entry),
    },
  };
}

/** Adds timers at these virtual times. Each is due until log time has reached it. */
export function withTimers(
  machine: BytesStateMachine,
  timersAtMs: readonly number[] | undefined,
  logTimeMs: () => number,
): BytesStateMachine {
  if (timersAtMs === undefined) return machine;
  const dueTimesMs = timersAtMs.map((ms) => epochMs + ms);
  const dueMs = (): number | undefined => {
    const firedMs = logTimeMs();
    const pending = dueTimesMs.filter((ms) => ms > firedMs).concat(machine.dueMs?.() ?? []);
    return pending.length === 0 ? undefined : minOf(pending);
  };
  return { ...machine, dueMs };
}
