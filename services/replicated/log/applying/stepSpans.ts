/** Reports the span of a step that belongs to a trace; see `model/tracing.ts`. */
import type { Clock } from '../../../../actors/time/clock.js';
import type { HistoryCause } from '../../../platform/operations/admin/actorAdmin.js';
import type { Packed } from '../../model/packing/pack.js';
import { parseAddress } from '../../model/state/instance.js';
import { isTracing, startSpan } from '../../model/tracing.js';
import { clipEvent, shortMessageOf } from '../../reads/listing/instanceSummary.js';
import { runDetached } from '../../sandbox/nodeActivityScope.js';
import type { VersionCode } from '../../step/machineVersions.js';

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
  versionCodes: readonly VersionCode[],
): void {
  if (!isTracing()) return;
  const { machine, key } = parseAddress(address);
  const { type } = clipEvent(event, 0);
  const isNamed = versionCodes.some((it) =>
    it.machines.get(machine)?.chart.machine.events.includes(type),
  );
  const name = `${machine} ${isNamed ? type : kindOf(type)}`;
  const error =
    outcome instanceof Error
      ? { name: outcome.name, code: Reflect.get(outcome, 'code'), message: shortMessageOf(outcome) }
      : undefined;
  const state = error === undefined && {
    state: typeof outcome === 'string' ? outcome : JSON.stringify(outcome),
  };
  clock.defer(() =>
    runDetached(
      () =>
        isTracing() &&
        startSpan(name, trace, { machine, key, cause, event: type, ...state }).end(error),
    ),
  );
}

/**
 * Stands for an event type that the chart does not name. Tracing systems index the names of spans,
 * so those must not contain the ids of children, or whatever a client has sent.
 */
function kindOf(type: string): string {
  return (
    /^xstate\.(?:(?:done|error)\.actor|after|init|snapshot|replicated)\b/u.exec(type)?.[0] ?? '*'
  );
}
