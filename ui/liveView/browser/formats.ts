/** The number formats of the live view. */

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
