/** Draws a few measurements over time. The lines differ in their dashes as well as in colour. */
import type { JSX } from 'preact';
import { Card } from '../../components/panels.js';
import { useSize } from '../../components/parts.js';
import type { Interval } from '../../components/timelineTypes.js';
import type { Sample } from '../history.js';
import { clockText } from './formats.js';

export interface GraphProps {
  readonly title: string;
  readonly note: string;
  readonly samples: readonly Sample[];
  readonly range: Interval;
  /** Up to four. */
  readonly series: Readonly<Record<string, (sample: Sample) => number | undefined>>;
  readonly format: (value: number | undefined) => string;
}

const strokes = [
  { stroke: 'var(--term1)' },
  { stroke: 'var(--term2)', 'stroke-dasharray': '6 4' },
  { stroke: 'var(--term3)', 'stroke-dasharray': '0.5 4' },
  { stroke: 'var(--bad)', 'stroke-dasharray': '7 4 0.5 4' },
];

export function Graph({ title, note, samples, range, series, format }: GraphProps): JSX.Element {
  const [ref, { width, height }] = useSize();
  const lines = Object.entries(series);
  const highest = lines
    .flatMap(([, read]) => samples.map((sample) => read(sample) ?? 0))
    .reduce((a, b) => Math.max(a, b), 2);
  const unit = 10 ** Math.floor(Math.log10(highest));
  const top = unit * [1, 2, 4, 6, 10].find((factor) => factor * unit >= highest)!;
  const [left, right, bottom] = [58, width - 14, height - 24];
  const x = (ms: number) =>
    left + ((ms - range.fromMs) / (range.toMs - range.fromMs)) * (right - left);
  const y = (value: number) => bottom - (value / top) * (bottom - 10);
  const pathOf = (read: (sample: Sample) => number | undefined) =>
    samples.map((sample, n) => {
      const value = read(sample);
      if (value === undefined) return '';
      const isJoined = sample.isContinued && n > 0 && read(samples[n - 1]!) !== undefined;
      const point = `${x(sample.atMs).toFixed(1)} ${y(value).toFixed(1)}`;
      // A line begins with a short stroke, so that a single value is visible.
      return isJoined ? `L${point}` : `M${point}m-3 0h3`;
    });
  const latest = samples.at(-1);
  return (
    <Card title={title} note={note} class="graph">
      <dl>
        {lines.map(([name, read], n) => (
          <div key={name}>
            <dt>
              <svg width="20" height="8" aria-hidden="true">
                <path class="line" d="M1 4H19" {...strokes[n]} />
              </svg>
              {name}
            </dt>
            <dd>{format(latest && read(latest))}</dd>
          </div>
        ))}
      </dl>
      <div class="drawing" ref={ref}>
        <svg role="img" aria-label={`${title} over time, on a scale up to ${format(top)}`}>
          {[0, top / 2, top].map((value) => (
            <g key={value}>
              <path d={`M${left} ${y(value)}H${right}`} stroke="var(--line)" />
              <text x={left - 7} y={y(value) + 4} text-anchor="end" class="small muted">
                {format(value)}
              </text>
            </g>
          ))}
          <text x={left} y={height - 8} class="small muted">
            {clockText(range.fromMs)}
          </text>
          <text x={right} y={height - 8} text-anchor="end" class="small muted">
            {clockText(range.toMs)}
          </text>
          {lines
            .map(([name, read], n) => (
              <path key={name} class="line" d={pathOf(read).join('')} {...strokes[n]} />
            ))
            .toReversed()}
        </svg>
      </div>
    </Card>
  );
}
