/** Writes metrics in Prometheus's text format, version 0.0.4. */
import { bucketBoundsMs, type HistogramData } from './histogram.js';

export const prometheusContentType = 'text/plain; version=0.0.4; charset=utf-8';

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels: Labels;
  readonly value: number | HistogramData;
}

export interface MetricFamily {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  /** The metric's description. It must be a single line without backslashes. */
  readonly help: string;
  readonly samples: readonly Sample[];
}

/** Formats the metrics, except those without samples. Converts histograms from ms to seconds. */
export function prometheusText(families: readonly MetricFamily[]): string {
  return families
    .filter(({ samples }) => samples.length > 0)
    .flatMap(({ name, type, help, samples }) => [
      `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`,
      ...samples.flatMap(({ labels, value }) =>
        typeof value === 'number' ? line(name, labels, value) : histogramLines(name, labels, value),
      ),
    ])
    .join('');
}

function histogramLines(name: string, labels: Labels, { counts, sumMs }: HistogramData): string[] {
  let total = 0;
  const buckets = counts.map((count, index) => {
    total += count;
    const le = numberText((bucketBoundsMs[index] ?? Number.POSITIVE_INFINITY) / 1_000);
    return line(`${name}_bucket`, { ...labels, le }, total);
  });
  const sum = line(`${name}_sum`, labels, sumMs / 1_000);
  return [...buckets, sum, line(`${name}_count`, labels, total)];
}

function line(name: string, labels: Labels, value: number): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escapeValue(text)}"`);
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${numberText(value)}\n`;
}

function escapeValue(text: string): string {
  return text.replaceAll(/["\\]/gu, '\\$&').replaceAll('\n', '\\n');
}

function numberText(value: number): string {
  return String(value)
    .replace(/^Infinity/u, '+Inf')
    .replace('Infinity', 'Inf');
}
