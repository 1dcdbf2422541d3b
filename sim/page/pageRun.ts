/**
 * The view model of a run for its page and diagram: lanes (servers), arrows (messages), bands
 * (faults) and bars (client operations), in virtual ms. It is plain JSON, which the page embeds.
 */
import { scheduleText } from '../format/scheduleFormat.js';
import type { Violation } from '../law.js';
import type { TraceEvent } from '../trace.js';
import { type Arrow, arrowsOf } from './arrows.js';
import { type Band, bandsOf } from './bands.js';
import { type Bar, barsOf } from './bars.js';
import { type ChartNode, chartNodes } from './charts.js';
import { type PageEvent, pageEvents } from './events.js';
import type { Film } from './film.js';
import type { Futures } from './futures.js';
import { type Lane, lanesOf } from './lanes.js';

export interface PageRun {
  /** The version of this format. */
  readonly version: 1;
  readonly ok: boolean;
  /** The first violation, if any. */
  readonly violation?: Violation;
  readonly seed: number;
  readonly digest: string;
  /** The number of messages, timers and disk completions delivered to servers. */
  readonly happenings: number;
  readonly endMs: number;
  /** The schedule, as a file that `raftchart replay` reads. */
  readonly schedule: string;
  /** The replay command. */
  readonly command?: string;
  /** In order: the event with number n is at index n - 1. */
  readonly events: readonly PageEvent[];
  /** The state hierarchy of a server. */
  readonly chart: readonly ChartNode[];
  readonly lanes: readonly Lane[];
  readonly arrows: readonly Arrow[];
  readonly bands: readonly Band[];
  readonly bars: readonly Bar[];
  /** The verdict of the linearizability check, if one was made. */
  readonly linearization?: 'linearizable' | 'violated' | 'undecided';
  /** Why the history is not linearizable. */
  readonly explanation?: string;
  readonly futures?: Futures;
}

/** Additional information to show on the page of a run. */
export interface PageOptions {
  /** The replay command. */
  readonly command?: string | undefined;
  /** The failure rates of forks of the run. */
  readonly futures?: Futures | undefined;
}

export function pageRun(film: Film, { command, futures }: PageOptions = {}): PageRun {
  const { run, seed, schedule, servers, linearization } = film;
  const trace = requireComplete(film.trace);
  const [violation] = run.violations;
  return {
    version: 1,
    ok: run.ok,
    ...(violation && { violation }),
    seed,
    digest: run.digest,
    happenings: run.events,
    endMs: run.virtualMs,
    schedule: scheduleText({ schedule, seed }),
    ...(command !== undefined && { command }),
    events: pageEvents(film, trace),
    chart: chartNodes(),
    lanes: lanesOf(film),
    arrows: arrowsOf(servers, trace),
    bands: bandsOf(servers, trace, run.virtualMs),
    bars: barsOf(film),
    ...(linearization && { linearization: linearization.verdict }),
    ...(linearization?.explanation !== undefined && { explanation: linearization.explanation }),
    ...(futures && { futures }),
  };
}

/** Returns the trace. Throws unless its events are numbered consecutively from 1. */
function requireComplete(trace: readonly TraceEvent[]): readonly TraceEvent[] {
  const gapIndex = trace.findIndex(({ number }, index) => number !== index + 1);
  if (gapIndex < 0) return trace;
  throw new RangeError(
    `event ${gapIndex + 1} is missing from the trace; the whole trace is required`,
  );
}
