/** Draws a statechart with its active states, or with a number of instances in each state. */
import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import { type ChartLayout, isWithin, type TakenArrow } from './chartLayout.js';
import { actionProps } from './parts.js';
import { termColour } from './theme.js';

export interface StateChartProps {
  readonly layout: ChartLayout;
  /** The text alternative. */
  readonly label: string;
  /** The paths of the innermost active states. */
  readonly active?: readonly string[];
  /** The arrows of each step so far. They are coloured, and those of the last step emphasized. */
  readonly taken?: readonly (readonly TakenArrow[])[];
  /** The active states after each step so far. They get a coloured border. */
  readonly trail?: readonly (readonly string[])[];
  /** The number of instances by path. A state that has any is drawn as active. */
  readonly counts?: Readonly<Record<string, number>>;
  /** The number of instances that need attention, by path. */
  readonly alerts?: Readonly<Record<string, number>>;
  /** Makes each state a button. */
  readonly onSelect?: (path: string) => void;
  readonly selected?: string | undefined;
  /** The term whose colour the active states get. */
  readonly term?: number;
}

export function StateChart(props: StateChartProps): JSX.Element {
  const { layout, label, active = [], taken = [], counts, term = 2 } = props;
  const { alerts = {}, onSelect, selected } = props;
  const marker = useId();
  const colour = termColour(term);
  const isActive = (path: string) => active.some((state) => isWithin(state, path));
  const hasChildren = (path: string) => layout.states.some((it) => it.path.startsWith(`${path}.`));
  return (
    <svg
      role={onSelect ? 'group' : 'img'}
      aria-label={label}
      viewBox={`0 0 ${layout.width} ${layout.height}`}
      style={{ display: 'block', width: '100%', maxWidth: `${layout.width}px`, margin: 'auto' }}
    >
      {['muted', 'accent'].map((tone) => (
        <marker
          key={tone}
          id={marker + tone}
          viewBox="0 0 8 8"
          refX="7"
          refY="4"
          orient="auto"
          {...markerSize}
        >
          <path d="M0 0L8 4L0 8z" fill={`var(--${tone})`} />
        </marker>
      ))}
      {layout.states.map(({ path, box: [x, y, width, height] }) => {
        const count = counts && (Object.hasOwn(counts, path) ? counts[path]! : 0);
        const isOn = isActive(path) || Boolean(count);
        const alertCount = Object.hasOwn(alerts, path) ? alerts[path]! : 0;
        const isSolid = (active.includes(path) || path === selected) && !hasChildren(path);
        const wasActive = props.trail?.some((states) => states.some((it) => isWithin(it, path)));
        const countText = count?.toLocaleString('en') ?? '';
        const alertText = alertCount > 0 ? `, ${alertCount} failed or retrying` : '';
        const name = `${path}: ${countText}${alertText}`;
        const textY = y + (height > 44 ? 17 : height / 2 + 4.5);
        const style = { fontSize: '12.5px', fontWeight: isOn ? 700 : 500 };
        return (
          <g key={path}>
            <rect
              {...{ x, y, width, height }}
              rx="7"
              fill={isOn ? termColour(term, !isSolid) : 'var(--panel)'}
              stroke={isOn || wasActive ? colour : 'var(--muted)'}
              stroke-width={path === selected ? 4 : isOn || wasActive ? 2 : 1.1}
            />
            <text x={x + 9} y={textY} class={isSolid ? 'inverse' : ''} style={style}>
              {path.slice(path.lastIndexOf('.') + 1)}
            </text>
            {count !== undefined && (
              <text
                x={x + width - 9}
                y={textY}
                text-anchor="end"
                class={isSolid ? 'inverse' : ''}
                style={style}
              >
                {countText}
              </text>
            )}
            {alertCount > 0 && (
              <Alert
                count={alertCount}
                right={x + width - 15 - countText.length * digitWidth}
                y={textY}
              />
            )}
            {onSelect && (
              <g {...actionProps(name, () => onSelect(path))} aria-pressed={path === selected}>
                <rect
                  class="focus-ring"
                  {...{ x, y, width, height }}
                  rx="7"
                  stroke-dasharray="4 3"
                />
              </g>
            )}
          </g>
        );
      })}
      {layout.arrows.map(({ from, to, route, labels = [] }) => {
        const steps = taken.map((step) => step.filter((it) => it.from === from && it.to === to));
        const [isLatest, wasTaken] = [Boolean(steps.at(-1)?.length), steps.flat().length > 0];
        const takenLabels = new Set(steps.flat().map((it) => it.label));
        return (
          <g key={route}>
            <path
              d={route}
              fill="none"
              stroke={wasTaken ? 'var(--accent)' : 'var(--muted)'}
              stroke-width={isLatest ? 3 : wasTaken ? 2.2 : 1.2}
              marker-end={`url(#${marker}${wasTaken ? 'accent' : 'muted'})`}
            />
            {labels.map(([text, x, y]) => (
              <text
                key={text}
                {...{ x, y }}
                text-anchor="middle"
                class="small muted"
                style={takenLabels.has(text) ? { fill: 'var(--accent)' } : {}}
              >
                {text}
              </text>
            ))}
          </g>
        );
      })}
    </svg>
  );
}

/** Draws a count in a red pill that ends at `right`, on the baseline `y`. */
function Alert({ count, right, y }: { count: number; right: number; y: number }): JSX.Element {
  const text = count.toLocaleString('en');
  const width = 12 + text.length * 7;
  return (
    <g class="lettering">
      <rect
        x={right - width}
        y={y - 12.5}
        width={width}
        height="16"
        rx="8"
        fill="var(--bad)"
        stroke="var(--panel)"
      />
      <text
        x={right - width / 2}
        y={y - 0.7}
        text-anchor="middle"
        class="small inverse"
        font-weight="700"
      >
        {text}
      </text>
    </g>
  );
}

/** The estimated width of a digit in a state's count, in px. */
const digitWidth = 8.3;
const markerSize = { markerUnits: 'userSpaceOnUse', markerWidth: 9, markerHeight: 9 } as const;
