/** Records a run together with its trace. */
import type { Run } from './run.js';
import { type SimulationOptions, simulate } from './simulation.js';
import type { TraceEvent } from './trace.js';

export interface Recording {
  readonly run: Run;
  readonly trace: readonly TraceEvent[];
}

/** Runs a schedule to its end, like `simulate`, and also returns the trace. */
export function record<C, R>(options: SimulationOptions<C, R>): Recording {
  const trace: TraceEvent[] = [];
  const run = simulate({ ...options, onEvent: (event) => trace.push(event) });
  return { run, trace };
}
