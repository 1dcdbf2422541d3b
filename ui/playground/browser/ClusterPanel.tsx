/** The cluster at the cursor. Clicks on it go to the current tool. */
import type { JSX } from 'preact';
import { Cluster, type ClusterServer } from '../../components/Cluster.js';
import { faultText } from '../faultText.js';
import type { PendingChange } from '../pendingChanges.js';
import {
  leaderAmong,
  lostAtSender,
  type RecordedFault,
  type RecordedMessage,
  roleIn,
  type ServerState,
  serverName,
} from '../recording.js';
import { toggleLink } from '../tools.js';
import type { Session } from './session.js';

const keyOf = ({ from, to, number, dueAt }: RecordedMessage) => `${from} ${to} ${number} ${dueAt}`;

export function ClusterPanel({ session }: { readonly session: Session }): JSX.Element {
  const { ms, servers, activeFaults, messagesInFlight } = session.player;
  const picksMessage = session.mode?.target === 'message';
  const voters = servers[leaderAmong(servers) ?? -1]?.voters.flat();
  return (
    <section class="card cluster" aria-label="Cluster">
      <h2>
        Cluster <span class="wide">drag across links to cut them</span>
      </h2>
      <Cluster
        servers={servers.flatMap((server, id) =>
          server.status === 'spare'
            ? []
            : withPending(
                serverOf(server, id, ms, activeFaults, voters?.includes(id) ?? true),
                session.pendingChanges,
              ),
        )}
        messages={messagesInFlight.map((message) => ({
          ...message,
          key: keyOf(message),
          progress: (ms - message.sentAt) / (message.dueAt - message.sentAt),
          isMinor: message.kind === 'heartbeat' && !picksMessage,
          isLost: message.lostAfter === lostAtSender,
        }))}
        isCut={(from, to) => activeFaults.some((fault) => cuts(fault, from, to))}
        selected={session.linkStart ?? session.selected}
        onServer={(id) => session.clickServer(id)}
        onMessage={
          picksMessage
            ? (key) => session.clickMessage(messagesInFlight.find((it) => keyOf(it) === key)!)
            : undefined
        }
        onSwipe={(links) =>
          session.edit((moment) =>
            links.reduce(
              (scenario, [a, b]) => toggleLink({ ...moment, scenario }, a, b),
              moment.scenario,
            ),
          )
        }
      />
    </section>
  );
}

/** Marks a server that a pending change affects. The latest change replaces its warning. */
function withPending(server: ClusterServer, changes: readonly PendingChange[]): ClusterServer {
  const change = changes.findLast((it) => it.server === server.id);
  if (change === undefined) return server;
  const text = change.text.replace(`${server.name} `, '').replace(` at ${server.name}`, '');
  return { ...server, isPending: true, warning: `pending: ${text}` };
}

/** The faults that the drawing shows by other means than a warning. */
const drawnKinds = new Set(['kill', 'crash', 'pause', 'isolate', 'mute', 'deafen']);

function serverOf(
  server: ServerState,
  id: number,
  ms: number,
  faults: readonly RecordedFault[],
  isVoter: boolean,
): ClusterServer {
  const { status, term, votes, timer } = server;
  const [name, role] = [serverName(id), roleIn(server)];
  const own = faults.filter((fault) => fault.server === id);
  const warnings = own.filter(({ fault }) => !drawnKinds.has(fault.kind));
  const stop = own.find(({ fault }) => fault.kind === 'kill' || fault.kind === 'crash');
  const withoutName = (fault: RecordedFault) => faultText(fault).replace(`${name} `, '');
  const captions = {
    up: role.endsWith('andidate')
      ? `${role === 'candidate' ? role : 'pre-candidate'}, ${votes} yes`
      : isVoter
        ? role
        : 'not a voter',
    paused: `paused ${role}`,
    down: stop ? withoutName(stop) : 'stopped',
    removed: 'removed',
    spare: '',
  };
  const isTiming = status === 'up' && timer !== undefined;
  return {
    id,
    name,
    role,
    term,
    absence: status === 'up' ? undefined : status,
    caption: captions[status],
    warning: warnings.length > 1 ? `${warnings.length} faults` : warnings.map(withoutName)[0],
    timeLeft: isTiming ? Math.max(0, (timer[1] - ms) / (timer[1] - timer[0])) : undefined,
  };
}

function cuts({ fault, server }: RecordedFault, from: number, to: number): boolean {
  const leaves = (a: number, b: number, peer = b) => a === server && b === peer;
  switch (fault.kind) {
    case 'isolate':
      return leaves(from, to, fault.peer) || leaves(to, from, fault.peer);
    case 'mute':
      return leaves(from, to, fault.peer);
    case 'deafen':
      return to === server;
    case 'partition':
      return fault.side.includes(from) !== fault.side.includes(to);
    default:
      return false;
  }
}
