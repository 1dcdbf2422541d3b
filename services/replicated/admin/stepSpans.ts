/** Reports the span of a step that belongs to a trace; see `../tracing.ts`. */
import type { Clock } from '../../../actors/time/clock.js';
import type { HistoryCause } from '../../operations/admin/actorAdmin.js';
import { runDetached } from '../activities/nodeActivityScope.js';
import { clipEvent, shortMessageOf } from '../listing/instanceSummary.js';
import type { Packed } from '../packing/pack.js';
import { parseAddress } from '../state/instance.js';
import { isTracing, startSpan } from '../tracing.js';

export interface TracedStep {
  readonly trace: string;
  readonly address: string;
  readonly cause: HistoryCause;
  readonly event: Packed;
  /** The state value after the step, or the step's error. */
  readonly outcome: Packed | Error;
}

/** The span marks when the step was committed. The SDK runs later, outside the log entry. */
export function traceStep(
  { trace, address, cause, event, outcome }: TracedStep,
  clock: Clock,
): void {
  if (!isTracing()) return;
  const { machine, key } = parseAddress(address);
  const name = `${machine} ${clipEvent(event, 0).type}`;
  const error = outcome instanceof Error ? shortMessageOf(outcome) : undefined;
  const state = error === undefined && {
    state: typeof outcome === 'string' ? outcome : JSON.stringify(outcome),
  };
  clock.defer(() =>
    runDetached(
      () => isTracing() && startSpan(name, trace, { machine, key, cause, ...state }).end(error),
    ),
  );
}
