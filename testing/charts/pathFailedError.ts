/** The error of a model-based test whose system diverges from its machine. */
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { eventsText, jsonText, messageOf } from './formatState.js';

/** A message shows this many characters of a context. */
const contextTextMax = 2_000;

/** Thrown if the system under test behaves differently from the machine that specifies it. */
export class PathFailed extends Error {
  /** The events that were sent until the system and the machine first differed. */
  readonly events: readonly EventObject[];
  /** The machine's snapshot at that moment. */
  readonly expected: AnyMachineSnapshot | undefined;
  /** The events and waits, in the form that `testEvents` replays. */
  readonly replay: readonly EventObject[];
  constructor(
    events: readonly EventObject[],
    cause: unknown,
    expected?: AnyMachineSnapshot,
    replay: readonly EventObject[] = events,
    notes: readonly string[] = [],
  ) {
    const whenText = events.length === 0 ? 'at the beginning' : `after ${eventsText(events)}`;
    const details = expected && [
      `Expected state: ${jsonText(expected.value)}`,
      `Expected context: ${jsonText(expected.context).slice(0, contextTextMax)}`,
      `Replay with testEvents: ${jsonText(replay)}`,
    ];
    super([`${whenText}: ${messageOf(cause)}`, ...notes, ...(details ?? [])].join('\n'), { cause });
    this.name = 'PathFailed';
    this.events = events;
    this.expected = expected;
    this.replay = replay;
  }
}
