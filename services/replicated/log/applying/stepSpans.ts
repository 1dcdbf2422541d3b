/** Reports the span of a step that belongs to a trace; see `model/tracing.ts`. */
import type { Clock } from '../../../../actors/time/clock.js';
import type { HistoryCause } from '../../../operations/admin/actorAdmin.js';
import type { Packed } from '../../model/packing/pack.js';
import { parseAddress } from '../../model/state/instance.js';
import { isTracing, startSpan } from '../../model/tracing.js';
import { clipEvent, shortMessageOf } from '../../reads/listing/instanceSummary.js';
import { runDetached } from '../../sandbox/nodeActivityScope.js';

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
