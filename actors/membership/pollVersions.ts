/** Asks the members of a group which versions of the state machine's code they have and need. */
import type { ServerId } from '../../machines/state/entry.js';
import { decodeReport } from '../membersFormat.js';
import type { Clock } from '../time/clock.js';
import type { ForwardAnswer, Transport } from '../transport/transport.js';
import type { ServerVersions, VersionsByServer } from '../versionStatus.js';

export interface VersionPoll {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly term: number;
  readonly peerIds: readonly ServerId[];
  /** Returns the id and the versions of this server. */
  readonly own: () => readonly [ServerId, ServerVersions | undefined];
}

const timeoutMs = 1_000;

/** Calls `done` once, asynchronously, when all peers have responded or the timeout has passed. */
export function pollVersions(poll: VersionPoll, done: (versions: VersionsByServer) => void): void {
  const { transport, clock, term, peerIds, own } = poll;
  const responses = new Map<ServerId, ServerVersions | undefined>();
  const streams = peerIds.map((id) => transport.forward(id, term));
  let isFinished = false;
  const finish = () => {
    if (isFinished) return;
    isFinished = true;
    cancelTimer();
    const versions = new Map([own(), ...peerIds.map((id) => [id, responses.get(id)] as const)]);
    for (const stream of streams) stream.close();
    done(versions);
  };
  const cancelTimer = clock.schedule(peerIds.length === 0 ? 0 : timeoutMs, finish);
  const header = { sessionId: 0, sequence: 0, firstUnacknowledged: 0 };
  for (const [position, stream] of streams.entries()) {
    stream.request({ kind: 'members', ...header, bytes: new Uint8Array(0) }, (response) => {
      responses.set(peerIds[position]!, versionsIn(response));
      if (responses.size === peerIds.length) finish();
    });
  }
}

function versionsIn(response: ForwardAnswer): ServerVersions | undefined {
  try {
    return response.type === 'done' ? decodeReport(response.bytes).versions : undefined;
  } catch {
    return undefined;
  }
}
