/** The formats of numbers, times and values in the live view. */

const wholeNumber = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });

export function countText(count: number | undefined): string {
  return count === undefined ? '–' : wholeNumber.format(count);
}

export function durationText(ms: number | undefined): string {
  if (ms === undefined) return '–';
  if (ms < 1_000) return `${Number(ms.toPrecision(3))} ms`;
  return ms < 120_000 ? `${Math.round(ms / 1_000)} s` : `${countText(ms / 60_000)} min`;
}

export function clockText(ms: number): string {
  return new Date(ms).toTimeString().slice(0, 8);
}

/** Returns the local time, with the date unless it is today. */
export function timeText(ms: number): string {
  const date = new Date(ms);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? clockText(ms) : `${date.toLocaleDateString('sv')} ${clockText(ms)}`;
}

const jsonLengthMax = 20_000;

/** Replaces the stored form of an error with its fields. */
function withErrorFields(_key: string, value: unknown): unknown {
  const { $error } = Object(value) as { readonly $error?: Record<string, unknown> };
  return typeof $error === 'object' ? { ...$error, $classes: undefined } : value;
}

export function jsonText(value: unknown, indent = 2): string {
  const text = JSON.stringify(value, withErrorFields, indent) ?? '';
  const omitted = text.length - jsonLengthMax;
  return omitted > 0
    ? `${text.slice(0, jsonLengthMax)}\n… ${countText(omitted)} more characters`
    : text;
}
