/** The ends of all logs as a grid, and the faults that are active. */
import type { JSX } from 'preact';
import { LogGrid, type LogMark, type LogRow } from '../../components/LogGrid.js';
import { entryAt } from '../../logTail.js';
import { withHealed } from '../edits.js';
import { faultText } from '../faultText.js';
import {
  leaderAmong,
  type RecordedFault,
  roleIn,
  type ServerState,
  serverName,
} from '../recording.js';
import type { Session } from './session.js';

export function LogsPanel({ session }: { readonly session: Session }): JSX.Element {
  const { servers, activeFaults } = session.player;
  // If two faults have stopped a server, the end of either one restarts it.
  const isOver = ({ fault, server = -1 }: RecordedFault) =>
    (fault.kind === 'kill' || fault.kind === 'crash') && servers[server]?.status === 'up';
  const faults = activeFaults.filter((it) => it.fault.kind !== 'change' && !isOver(it));
  const end = (text: string) => {
    const ended = faults.filter((fault) => faultText(fault) === text);
    session.edit(({ scenario, at }) => withHealed(scenario, at, ended));
  };
  const leader = servers[leaderAmong(servers) ?? -1];
  return (
    <section class="card logs" aria-label="Logs">
      <h2>
        Logs <span>number = term, solid = committed</span>
      </h2>
      <LogGrid rows={rowsOf(servers, leader)} marked={uncommittedOnMajority(servers, leader)} />
      <div class="faults" role="group" aria-label="Active faults">
        {session.pendingChanges.map(({ text }) => (
          <span class="chip pending">{text} (pending)</span>
        ))}
        {faults.length + session.pendingChanges.length === 0 && (
          <span class="muted">No fault is active.</span>
        )}
        {[...new Set(faults.map(faultText))].map((text) => (
          <button
            type="button"
            class="chip"
            aria-label={`${text}: end this fault`}
            onClick={() => end(text)}
          >
            {text} <span aria-hidden="true">✕</span>
          </button>
        ))}
      </div>
    </section>
  );
}

function rowsOf(servers: readonly ServerState[], leader: ServerState | undefined): LogRow[] {
  return servers.flatMap((server, id) => {
    const { status } = server;
    if (status === 'spare') return [];
    return {
      ...server,
      name: serverName(id),
      isLeader: roleIn(server) === 'leader',
      absence: status === 'up' || status === 'paused' ? undefined : status,
      progress: leader?.progress?.[id],
    };
  });
}

/** Returns an entry of an earlier term that a majority holds, but the leader has not committed. */
function uncommittedOnMajority(
  servers: readonly ServerState[],
  leader: ServerState | undefined,
): LogMark | undefined {
  if (leader === undefined) return undefined;
  const voters = leader.voters[0] ?? [];
  for (let index = leader.log.lastIndex; index > leader.commitIndex; index--) {
    const term = entryAt(leader.log, index)?.term;
    if (term === undefined) return undefined;
    if (term === leader.term) continue;
    const holders = voters.filter((id) => entryAt(servers[id]!.log, index)?.term === term);
    const isKnown = holders.every((id) => (leader.progress?.[id]?.[0] ?? index) >= index);
    if (!isKnown || holders.length <= voters.length / 2) continue;
    const share = `${holders.length} of ${voters.length}`;
    const text = `${share} hold entry ${index}, and it is not committed`;
    return { index, names: holders.map(serverName), text };
  }
  return undefined;
}
