/** The lessons. Each is a schedule, and steps that wait for events of its run. */
import type { Recording, Scenario } from './recording.js';

export interface LessonStep {
  /** The step ends at the next event whose sentence starts with `until[0]` and has `until[1]`. */
  readonly until: readonly [start: string, part: string];
  /** Virtual ms to continue after that event, so that its messages are visible. */
  readonly plusMs?: number;
  /** The server whose statechart is shown. */
  readonly focus: number;
  readonly title: string;
  /** If set, the title is a question, and the text is revealed by an answer. */
  readonly ask?: { readonly choices: readonly string[]; readonly answer: number };
  readonly say: string;
  /** Runs the same schedule with this known bug. */
  readonly bug?: string;
}

export interface Lesson {
  readonly id: string;
  readonly title: string;
  /** The part of the Raft paper. */
  readonly source: string;
  readonly scenario: Scenario;
  readonly steps: readonly LessonStep[];
}

/**
 * Returns the index of the event at which a step ends, or -1. The search starts after the previous
 * step, or at the start of the run if that step has another bug.
 */
export function eventOfStep(lesson: Lesson, step: number, { events }: Recording): number {
  const { until, bug } = lesson.steps[step]!;
  const continues = step > 0 && lesson.steps[step - 1]!.bug === bug;
  const previous = continues ? eventOfStep(lesson, step - 1, { events } as Recording) : -1;
  return events.findIndex(
    ({ text }, index) => index > previous && text.startsWith(until[0]) && text.includes(until[1]),
  );
}

export const lessons: readonly Lesson[] = [];
