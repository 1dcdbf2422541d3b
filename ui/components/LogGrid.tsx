/** The ends of all logs as a grid: a row for each server, and a column for each index. */
import type { JSX } from 'preact';
import { maxOf } from '../../machines/basics/arrays.js';
import { entryAt, type LogTail } from '../logTail.js';
import { Crown, useSize } from './parts.js';
import { termColour } from './theme.js';

export interface LogRow {
  readonly name: string;
  readonly log: LogTail;
  readonly term: number;
  readonly commitIndex: number;
  readonly isLeader: boolean;
  /** Why the server is not running, such as `down`. */
  readonly absence?: string | undefined;
  /** The leader's `matchIndex` and `nextIndex` for this server. */
  readonly progress?: readonly [match: number, next: number] | undefined;
}

/** Outlines an index in the rows with these names, and says why below the grid. */
export interface LogMark {
  readonly index: number;
  readonly names: readonly string[];
  readonly text: string;
}

interface Props {
  readonly rows: readonly LogRow[];
  readonly marked?: LogMark | undefined;
  /** An index that stays in view, even if the logs end much later. */
  readonly focusIndex?: number | undefined;
}

export function LogGrid({
  rows,
  marked,
  focusIndex = Number.POSITIVE_INFINITY,
}: Props): JSX.Element {
  const [ref, { width, height }] = useSize();
  const lastIndex = maxOf(rows.map(({ log }) => log.lastIndex));
  const digits = String(lastIndex + 1).length;
  const [left, top, noteWidth] = [62, 28, width > 420 ? 90 + 12 * digits : 58 + 8 * digits];
  const room = Math.max(0, width - left - noteWidth);
  const count = Math.max(2, Math.min(Math.floor(room / 46), Math.max(5, lastIndex + 1)));
  const first = Math.max(1, Math.min(focusIndex - 1, lastIndex + 2 - count));
  const indexes = Array.from({ length: count }, (_, n) => first + n);
  const [pitch, rowHeight] = [room / count, Math.max(0, height - top - 20) / rows.length];
  const cellHeight = Math.max(0, Math.min(44, rowHeight - 7));
  const cell = { y: -cellHeight / 2, width: Math.max(0, pitch - 6), height: cellHeight, rx: 5 };
  return (
    <div class="drawing" ref={ref}>
      <svg role="group" aria-label="The last entries of each log">
        {indexes.map((index, n) => (
          <text x={left + (n + 0.5) * pitch - 3} y={20} text-anchor="middle" class="muted">
            {n === 0 || pitch > 58 ? `index ${index}` : index}
          </text>
        ))}
        {rows.map((server, row) => {
          const { name, log, commitIndex, absence, progress } = server;
          const terms = indexes.flatMap((index) => entryAt(log, index)?.term ?? []);
          const label =
            `${name}: last index ${log.lastIndex}, commit index ${commitIndex}, ` +
            `last terms ${terms.join(' ')}`;
          const isRunning = absence === undefined;
          const hasTwoLines = progress !== undefined && rowHeight > 30 && noteWidth > 100;
          return (
            <g
              role="img"
              aria-label={label}
              transform={`translate(0 ${top + (row + 0.5) * rowHeight})`}
            >
              <text x="14" y="5" class={`strong ${isRunning ? '' : 'muted'}`}>
                {name}
              </text>
              {isRunning && server.isLeader && (
                <Crown x={46} y={5} scale={0.7} fill={termColour(server.term)} />
              )}
              {indexes.map((index, n) => (
                <g transform={`translate(${left + n * pitch} 0)`} text-anchor="middle">
                  <Cell server={server} index={index} box={cell} />
                  {marked?.index === index && marked.names.includes(name) && (
                    <rect
                      x="-3"
                      y={cell.y - 3}
                      width={cell.width + 6}
                      height={cell.height + 6}
                      rx="8"
                      fill="none"
                      stroke="var(--bad)"
                      stroke-width="2"
                    />
                  )}
                </g>
              ))}
              {log.lastIndex < first && (
                <text x={left + 6} y="4" class="muted halo">
                  ← ends at {log.lastIndex}
                </text>
              )}
              <text x={left + room + 2} y={hasTwoLines ? -2 : 4} class={isRunning ? '' : 'muted'}>
                {absence ?? `commit ${commitIndex}`}
              </text>
              {hasTwoLines && (
                <text x={left + room + 2} y="12" class="muted small">
                  match {progress[0]}, next {progress[1]}
                </text>
              )}
            </g>
          );
        })}
        {marked && (
          <text x={left} y={height - 6} class="bad" font-weight="600">
            {marked.text}
          </text>
        )}
      </svg>
    </div>
  );
}

function Cell(props: {
  server: LogRow;
  index: number;
  box: { y: number; width: number; height: number; rx: number };
}): JSX.Element {
  const { server, index, box } = props;
  const entry = entryAt(server.log, index);
  const x = box.width / 2;
  if (entry === undefined) {
    return (
      <>
        <rect {...box} fill="none" stroke="var(--line)" stroke-dasharray="2 4" />
        {index <= server.log.lastIndex && (
          <text x={x} y="4" class="small muted">
            {index <= server.log.baseIndex ? 'snap' : '…'}
          </text>
        )}
      </>
    );
  }
  const isCommitted = index <= server.commitIndex;
  const [hasLabel, ink] = [box.height > 32, isCommitted ? 'inverse' : ''];
  return (
    <>
      <rect
        {...box}
        fill={termColour(entry.term, !isCommitted)}
        stroke={termColour(entry.term)}
        stroke-width="2"
        stroke-dasharray={isCommitted ? undefined : '5 3'}
      />
      <text x={x} y={hasLabel ? -1 : 5} class={`strong ${ink}`}>
        {entry.term}
      </text>
      {hasLabel && (
        <text x={x} y="13" class={`small ${ink}`}>
          {entry.label}
        </text>
      )}
    </>
  );
}
