/** Draws a statechart with its active states, or with a number of instances in each state. */
import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import { type ChartLayout, isWithin } from './chartLayout.js';
import { termColour } from './theme.js';

export interface StateChartProps {
  readonly layout: ChartLayout;
  /** The text alternative. */
  readonly label: string;
  /** The paths of the innermost active states. */
  readonly active?: readonly string[];
  /** The state that was active before the last step. The arrow that was taken is emphasized. */
  readonly previous?: string | undefined;
  /** The number of instances by path. A state that has any is drawn as active. */
  readonly counts?: Readonly<Record<string, number>>;
  /** The term whose colour the active states get. */
  readonly term?: number;
}

export function StateChart(props: StateChartProps): JSX.Element {
  const { layout, label, active = [], previous = '', counts, term = 2 } = props;
  const marker = useId();
  const colour = termColour(term);
  const isActive = (path: string) => active.some((state) => isWithin(state, path));
  return (
    <svg
      role="img"
      aria-label={label}
      viewBox={`0 0 ${layout.width} ${layout.height}`}
      style={{ display: 'block', width: '100%', maxWidth: `${layout.width}px`, margin: 'auto' }}
    >
      <marker id={marker} viewBox="0 0 8 8" refX="7" refY="4" orient="auto" {...markerSize}>
        <path d="M0 0L8 4L0 8z" fill="var(--muted)" />
      </marker>
      {layout.states.map(({ path, box: [x, y, width, height] }) => {
        const count = counts && (Object.hasOwn(counts, path) ? counts[path]! : 0);
        const isOn = isActive(path) || Boolean(count);
        const isSolid = active.includes(path);
        const textY = y + (height > 44 ? 17 : height / 2 + 4.5);
        const style = { fontSize: '12.5px', fontWeight: isOn ? 700 : 500 };
        return (
          <g key={path}>
            <rect
              {...{ x, y, width, height }}
              rx="7"
              fill={isOn ? termColour(term, !isSolid) : 'var(--panel)'}
              stroke={isOn ? colour : 'var(--muted)'}
              stroke-width={isOn ? 2 : 1.1}
            />
            <text x={x + 9} y={textY} class={isSolid ? 'inverse' : ''} style={style}>
              {path.slice(path.lastIndexOf('.') + 1)}
            </text>
            {count !== undefined && (
              <text x={x + width - 9} y={textY} text-anchor="end" style={style}>
                {count.toLocaleString('en')}
              </text>
            )}
          </g>
        );
      })}
      {layout.arrows.map(({ from, to, route, label: text }) => {
        const isTaken = isWithin(previous, from) && !isActive(from) && isActive(to);
        return (
          <g key={route}>
            <path
              d={route}
              fill="none"
              stroke={isTaken ? 'var(--accent)' : 'var(--muted)'}
              stroke-width={isTaken ? 3 : 1.2}
              marker-end={`url(#${marker})`}
            />
            {text && (
              <text x={text[1]} y={text[2]} text-anchor="middle" class="small muted">
                {text[0]}
              </text>
            )}
          </g>
        );
      })}
    </svg>
  );
}

const markerSize = { markerUnits: 'userSpaceOnUse', markerWidth: 9, markerHeight: 9 } as const;
