/** The ends of all logs as a grid, and the faults that are active. */
import type { JSX } from 'preact';
import { maxOf } from '../../../machines/arrays.js';
import { Crown, useSize } from '../../components/parts.js';
import { termColour } from '../../components/theme.js';
import { withHealed } from '../edits.js';
import { faultText } from '../faultText.js';
import { type LogTail, leaderAmong, roleIn, type ServerState, serverName } from '../recording.js';
import type { Session } from './session.js';

export function LogsPanel({ session }: { readonly session: Session }): JSX.Element {
  const { servers, activeFaults } = session.player;
  const faults = activeFaults.filter(({ fault }) => fault.kind !== 'change');
  return (
    <section class="card logs" aria-label="Logs">
      <h2>
        Logs <span>number = term, solid = committed</span>
      </h2>
      <LogGrid servers={servers} />
      <div class="faults" role="group" aria-label="Active faults">
        {session.pendingChanges.map(({ text }) => (
          <span class="chip pending">{text} (pending)</span>
        ))}
        {faults.length + session.pendingChanges.length === 0 && (
          <span class="muted">No fault is active.</span>
        )}
        {faults.map((fault) => (
          <button
            type="button"
            class="chip"
            aria-label={`${faultText(fault)}: end this fault`}
            onClick={() => session.edit(({ scenario, at }) => withHealed(scenario, at, [fault]))}
          >
            {faultText(fault)} <span aria-hidden="true">✕</span>
          </button>
        ))}
      </div>
    </section>
  );
}

function entryAt({ entries, lastIndex }: LogTail, index: number) {
  return entries[entries.length - 1 - (lastIndex - index)];
}

/** Returns an entry of an earlier term that a majority holds, but the leader has not committed. */
function uncommittedOnMajority(servers: readonly ServerState[], leader: ServerState | undefined) {
  if (leader === undefined) return undefined;
  const voters = leader.voters[0] ?? [];
  for (let index = leader.log.lastIndex; index > leader.commitIndex; index--) {
    const term = entryAt(leader.log, index)?.term;
    if (term === undefined) return undefined;
    if (term === leader.term) continue;
    const holders = voters.filter((id) => entryAt(servers[id]!.log, index)?.term === term);
    const isKnown = holders.every((id) => (leader.progress?.[id]?.[0] ?? index) >= index);
    if (isKnown && holders.length > voters.length / 2) return { index, holders, voters };
  }
  return undefined;
}

function LogGrid({ servers }: { readonly servers: readonly ServerState[] }): JSX.Element {
  const [ref, { width, height }] = useSize();
  const rows = [...servers.entries()].filter(([, { status }]) => status !== 'spare');
  const leader = servers[leaderAmong(servers) ?? -1];
  const lastIndex = maxOf(rows.map(([, { log }]) => log.lastIndex));
  const digits = String(lastIndex + 1).length;
  const [left, top, noteWidth] = [62, 28, width > 420 ? 90 + 12 * digits : 58 + 8 * digits];
  const room = Math.max(0, width - left - noteWidth);
  const count = Math.max(2, Math.min(Math.floor(room / 46), Math.max(5, lastIndex + 1)));
  const first = Math.max(1, lastIndex + 2 - count);
  const indexes = Array.from({ length: count }, (_, n) => first + n);
  const marked = uncommittedOnMajority(servers, leader);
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
        {rows.map(([id, server], row) => {
          const { log, commitIndex, status } = server;
          const progress = leader?.progress?.[id];
          const terms = indexes.flatMap((index) => entryAt(log, index)?.term ?? []);
          const label =
            `${serverName(id)}: last index ${log.lastIndex}, commit index ${commitIndex}, ` +
            `last terms ${terms.join(' ')}`;
          const isRunning = status === 'up' || status === 'paused';
          const hasTwoLines = progress !== undefined && rowHeight > 30 && noteWidth > 100;
          return (
            <g
              role="img"
              aria-label={label}
              transform={`translate(0 ${top + (row + 0.5) * rowHeight})`}
            >
              <text x="14" y="5" class={`strong ${isRunning ? '' : 'muted'}`}>
                {serverName(id)}
              </text>
              {isRunning && roleIn(server) === 'leader' && (
                <Crown x={46} y={5} scale={0.7} fill={termColour(server.term)} />
              )}
              {indexes.map((index, n) => (
                <g transform={`translate(${left + n * pitch} 0)`} text-anchor="middle">
                  <Cell server={server} index={index} box={cell} />
                  {marked?.index === index && marked.holders.includes(id) && (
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
                {isRunning ? `commit ${commitIndex}` : status}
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
            {marked.holders.length} of {marked.voters.length} hold entry {marked.index}, and it is
            not committed
          </text>
        )}
      </svg>
    </div>
  );
}

function Cell(props: {
  server: ServerState;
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
