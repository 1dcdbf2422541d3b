/** The servers of a run, as lanes that show their roles and the growth of their logs over time. */
import type { ServerId } from '../../machines/entry.js';
import type { StepEvent } from '../trace.js';
import type { Film } from './film.js';

/** A period in which a server had one role and term. */
export interface RoleSpan {
  readonly from: number;
  readonly to: number;
  readonly role: string;
  readonly term: number;
}

/** The last index and the commit index of a log, from this time on. */
export interface LogPoint {
  readonly at: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
}

export interface Lane {
  readonly id: ServerId;
  /** In time order. The server was down during any gaps. */
  readonly spans: readonly RoleSpan[];
  readonly log: readonly LogPoint[];
}

export function lanesOf({ servers, trace, ends, run }: Film): Lane[] {
  const steps = trace.filter((event): event is StepEvent => event.type === 'step');
  return servers.map((id) => {
    const ownSteps = steps.filter(({ server }) => server === id);
    const deathTimes = ends.filter(({ server }) => server === id).map(({ at }) => at);
    return { id, spans: spansOf(ownSteps, deathTimes, run.virtualMs), log: logOf(ownSteps) };
  });
}

function spansOf(steps: readonly StepEvent[], ends: readonly number[], endMs: number): RoleSpan[] {
  const changes = steps.filter((step, index) => {
    const before = steps[index - 1];
    const isSame = before?.role === step.role && before.term === step.term;
    return !isSame || step.event === 'Restart';
  });
  return changes.map(({ at, role, term }, index) => {
    const next = changes[index + 1];
    const until = next?.at ?? endMs;
    const diedAt = ends.find((end) => end >= at && end < until);
    // If no end of the process was recorded, the span lasts until the next one.
    return { from: at, to: diedAt ?? until, role, term };
  });
}

function logOf(steps: readonly StepEvent[]): LogPoint[] {
  const points: LogPoint[] = [];
  for (const { at, lastIndex, commitIndex } of steps) {
    const last = points.at(-1);
    if (last?.lastIndex === lastIndex && last.commitIndex === commitIndex) continue;
    points.push({ at, lastIndex, commitIndex });
  }
  return points;
}
