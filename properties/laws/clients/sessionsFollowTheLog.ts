/**
 * Sessions are a function of the log (thesis §6.3): the outcome of a session command depends only
 * on the preceding entries. The check builds its own session table from the applied entries. The
 * check does not know the table's capacity or the session lifetime, so a session may expire at any
 * entry. But sessions must expire in LRU order, and must stay expired.
 */
import type { Applied } from '../../../actors/serverActor.js';
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

/** The size of a session's window of sequence numbers, from the first unacknowledged one. */
const requestsInFlightMax = 256;

export const sessionsFollowTheLog: Law = {
  name: 'Sessions Follow the Log',
  sentence:
    'The outcome of a session command follows from the log: new commands are applied, ' +
    'duplicates get the cached result, and an expired session stays expired.',
  watch: () => new SessionsWatch(),
};

interface Session {
  firstUnacknowledged: number;
  /** The index at which each command was applied, by sequence. */
  readonly applied: Map<number, number>;
}

/** The index at which a command was applied, or the reason why it was not applied. */
type CommandOutcome = number | 'expired' | 'unknown' | 'notDone';

class SessionsWatch implements Watch {
  readonly sometimes = { 'a session was opened': 0 };
  /** The open sessions in LRU order, oldest first. */
  readonly #sessions = new Map<number, Session>();
  #lastIndex = 0;

  applied(server: ServerId, { entry, outcome }: Applied): string | undefined {
    // Skip entries that another server has already applied. The rest arrive in log order.
    if (entry.index <= this.#lastIndex) return undefined;
    this.#lastIndex = entry.index;
    const { kind, sessionId, index } = entry;
    if (kind === 'openSession') {
      this.sometimes['a session was opened']++;
      this.#sessions.set(index, { firstUnacknowledged: 1, applied: new Map() });
    } else if (kind === 'closeSession') {
      this.#sessions.delete(sessionId);
    } else if (kind === 'command' && sessionId !== 0) {
      return this.#checkCommand(server, entry, actualOutcome(outcome));
    }
    return undefined;
  }

  #checkCommand(server: ServerId, entry: Entry, actual: CommandOutcome): string | undefined {
    const { sessionId, sequence, index } = entry;
    const session = this.#sessions.get(sessionId);
    if (actual === 'expired' && session !== undefined) this.#expire(sessionId);
    const expected =
      session === undefined || actual === 'expired' ? 'expired' : expectedOutcome(session, entry);
    if (session !== undefined && actual !== 'expired')
      this.#recordSessionUse(sessionId, session, entry);
    if (actual === expected) return undefined;
    const name = `command ${sequence} of session ${sessionId}, entry ${index},`;
    return `${name} got ${actual} from ${server}, where the log says ${expected}`;
  }

  /** Expires a session, and all sessions that were used less recently. */
  #expire(sessionId: number): void {
    for (const id of this.#sessions.keys()) {
      this.#sessions.delete(id);
      if (id === sessionId) return;
    }
  }

  #recordSessionUse(id: number, session: Session, entry: Entry): void {
    const { firstUnacknowledged, sequence, index } = entry;
    session.firstUnacknowledged = Math.max(session.firstUnacknowledged, firstUnacknowledged);
    if (expectedOutcome(session, entry) === index) session.applied.set(sequence, index);
    this.#sessions.delete(id);
    this.#sessions.set(id, session);
  }
}

function actualOutcome(outcome: Applied['outcome']): CommandOutcome {
  switch (outcome.type) {
    case 'answered':
      return outcome.answer.index;
    case 'done':
    case 'threw':
      return outcome.index;
    default:
      return outcome.type;
  }
}

function expectedOutcome(session: Session, entry: Entry): CommandOutcome {
  const { firstUnacknowledged, sequence, index } = entry;
  const windowStart = Math.max(session.firstUnacknowledged, firstUnacknowledged);
  if (sequence < windowStart) return 'unknown';
  if (sequence >= windowStart + requestsInFlightMax) return 'notDone';
  return session.applied.get(sequence) ?? index;
}
