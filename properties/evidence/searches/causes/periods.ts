/** Arithmetic on periods of virtual time. */
import type { Operation } from '../../../../sim/run.js';
import type { Period } from '../../../../sim/timeline.js';

export const always: Period = { fromMs: 0, untilMs: Number.POSITIVE_INFINITY };

export function periodOf({ called, returned = always.untilMs }: Operation): Period {
  return { fromMs: called, untilMs: returned };
}

function overlaps(a: Period, b: Period): boolean {
  return a.fromMs <= b.untilMs && b.fromMs <= a.untilMs;
}

export function within<P extends Period>(period: Period, periods: readonly P[]): P[] {
  return periods.filter((other) => overlaps(period, other));
}

export function prolonged<P extends Period>(periods: readonly P[], ms: number): P[] {
  return periods.map((period) => ({ ...period, untilMs: period.untilMs + ms }));
}

export function lengthOf({ fromMs, untilMs }: Period): number {
  return untilMs - fromMs;
}

/** Returns the parts of `period` that none of `periods` covers. */
export function gapsIn(period: Period, periods: readonly Period[]): Period[] {
  const gaps: Period[] = [];
  let { fromMs } = period;
  for (const other of within(period, periods).sort((a, b) => a.fromMs - b.fromMs)) {
    if (other.fromMs > fromMs) gaps.push({ fromMs, untilMs: other.fromMs });
    fromMs = Math.max(fromMs, other.untilMs);
  }
  return fromMs < period.untilMs ? [...gaps, { fromMs, untilMs: period.untilMs }] : gaps;
}

export function uncoveredMs(period: Period, periods: readonly Period[]): number {
  return gapsIn(period, periods).reduce((sum, gap) => sum + lengthOf(gap), 0);
}

export function coveredMs(period: Period, periods: readonly Period[]): number {
  return lengthOf(period) - uncoveredMs(period, periods);
}

export function formatPeriod({ fromMs, untilMs }: Period): string {
  return `from ${Math.floor(fromMs)} to ${Math.ceil(untilMs)} ms`;
}
