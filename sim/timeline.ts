/**
 * The timeline of a run: when and where each fault was active, and which disruptions followed.
 *
 * A schedule does not tell that. Its faults may wait for a trigger, select their server by its role
 * or be skipped, and workloads add faults of their own. Recording does not affect a run.
 */
import type { ServerStep } from '../actors/serverActor.js';
import type { CallOutcome } from '../machines/client/clientContext.js';
import { roleOf } from '../machines/server.js';
import type { Halves } from '../machines/state/quorum.js';
import type { Fault } from './faults/fault.js';

type ShardRange = Readonly<Record<'first' | 'last', number>>;

/** The fields of each kind of incident. Servers and processes are numbered from 0. */
interface IncidentFields {
  fault: { fault: Fault; server: number | undefined };
  /** The schedule has dropped or delayed one message. */
  deviation: { from: number; to: number; extraMs: number };
  /** The server does not run: it was killed, has failed or was removed. */
  down: { server: number };
  /** A disk that the schedule makes slow syncs without a break. */
  busyDisk: { server: number };
  /** Many of the leader's entries are not yet committed on this server. */
  backlog: { server: number };
  /** A process has closed Redis connections, because their buffers exceeded its limit. */
  eviction: { process: number };
  /** A group has refused a request of another process for overload. */
  refusal: object;
  cutOff: object;
  groupLoss: object;
  /** The operator has removed the addresses of a group from the plan. */
  noAddresses: object;
  /** The simulator has failed a call of a Redis front end. */
  portFault: { process: number; outcome: 'notDone' | 'unknown' };
  /** The simulator has kept a response from the coordinator of a transaction. */
  lostResponse: object;
  workerFault: { worker: string };
  /** A Redis connection is open. */
  connection: { process: number; connection: number };
  /** A Redis client has closed its own connection. */
  abort: { connection: number };
  /** A server leads. A change of the voters begins a new incident. */
  leadership: { server: number; term: number; voters: Halves };
  /** A leader hands over, on request or by itself. */
  transfer: { server: number; term: number; isRequested: boolean };
  /** Lasts from a server's first pre-vote until it becomes a candidate. */
  candidacy: { server: number; term: number; isTransfer: boolean };
  /** A server has stored its leader's snapshot, or has finished restoring it. */
  snapshot: { server: number };
  /** The shard status of a group has changed. */
  shards: {
    owned: readonly ShardRange[];
    moving: readonly (ShardRange & { to: string })[];
    isRecovering: boolean;
  };
  /** The operation with this index in the history went to a server, without a session. */
  proposal: { server: number; operation: number };
  /** An attempt of an activity has begun. `durationMs` is infinite if it will not succeed. */
  attempt: {
    id: string;
    number: number;
    key: string;
    shard: number;
    worker: string | undefined;
    term: number;
    durationMs: number;
  };
  /** A request in a session that has failed or was slow. */
  call: SessionCall & { outcome: CallOutcome['type']; cause: string | undefined };
}

interface SessionCall {
  client: number;
  timeoutMs: number;
  /** The group of the server that makes the call, if it is no user's. */
  caller?: string | undefined;
}

export type IncidentKind = keyof IncidentFields;

/** A period in virtual ms. `untilMs` is infinite until it has ended. */
export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** `group` is empty in a run of one cluster, and for an incident outside the groups. */
export type Incident<K extends IncidentKind = IncidentKind> = {
  [P in K]: Readonly<{ kind: P; group: string } & IncidentFields[P]> & Period;
}[K];

/** A successful call is recorded only if it took this long, in ms. */
const slowCallMs = 50;
/** A disk counts as busy once it has synced for this long, in ms. */
const busyDiskMs = 20;
const backlogEntriesMin = 8;

export class Timeline {
  readonly incidents: Incident[];
  readonly #clock: { readonly nowMs: number };
  readonly #group: string;
  /** The functions that end the lasting incidents of servers, by kind and server. */
  readonly #endings = new Map<string, () => void>();
  readonly #preVoteStartsMs: (number | undefined)[] = [];
  /** Each server's latest unbroken series of syncs. */
  readonly #syncSeries: (Incident<'busyDisk'> & { untilMs: number })[] = [];
  readonly #hasBacklog: boolean[] = [];
  #leaderLastIndex = 0;

  constructor(clock: { readonly nowMs: number }, group = '', incidents: Incident[] = []) {
    this.#clock = clock;
    this.#group = group;
    this.incidents = incidents;
  }

  /** Returns a timeline that adds the incidents of one group to this one. */
  forGroup(group: string): Timeline {
    return new Timeline(this.#clock, group, this.incidents);
  }

  /** Records an incident that lasts until the returned function is called. */
  begin<K extends IncidentKind>(
    kind: K,
    fields: IncidentFields[K],
    fromMs = this.#clock.nowMs,
  ): () => void {
    const incident = { kind, group: this.#group, ...fields, fromMs, untilMs: Infinity };
    this.incidents.push(incident as Incident);
    return () => {
      incident.untilMs = Math.min(incident.untilMs, this.#clock.nowMs);
    };
  }

  /** Records an incident that ends at this moment. */
  record<K extends IncidentKind>(kind: K, fields: IncidentFields[K], fromMs?: number): void {
    this.begin(kind, fields, fromMs)();
  }

  /** Returns the function that takes the outcome of a call which begins at this moment. */
  beginCall(call: SessionCall): (outcome: CallOutcome) => void {
    const fromMs = this.#clock.nowMs;
    return (outcome) => {
      const cause = 'cause' in outcome ? outcome.cause : undefined;
      if (cause !== undefined || this.#clock.nowMs - fromMs >= slowCallMs)
        this.record('call', { ...call, outcome: outcome.type, cause }, fromMs);
    };
  }

  /** Takes a sync that begins at this moment. */
  onSync(server: number, durationMs: number): void {
    const [fromMs, group] = [this.#clock.nowMs, this.#group];
    if (fromMs > (this.#syncSeries[server]?.untilMs ?? -Infinity) + 1)
      this.#syncSeries[server] = { kind: 'busyDisk', group, server, fromMs, untilMs: fromMs };
    const series = this.#syncSeries[server]!;
    const isRecorded = series.untilMs - series.fromMs >= busyDiskMs;
    series.untilMs = Math.max(series.untilMs, fromMs + durationMs);
    if (!isRecorded && series.untilMs - series.fromMs >= busyDiskMs) this.incidents.push(series);
  }

  onDown(server: number): void {
    this.#setBacklog(server, false);
    this.#set('leadership', server, undefined);
    this.#set('transfer', server, undefined);
    this.#set('down', server, { server });
  }

  onStep(server: number, { event, before, after }: ServerStep): void {
    if (event === undefined) this.#set('down', server, undefined);
    if (event?.type === 'snapshotStored') this.record('snapshot', { server });
    const { leadership, configuration, currentTerm: term, log, commitIndex } = after.context;
    if (leadership) this.#leaderLastIndex = log.lastIndex;
    this.#setBacklog(server, this.#leaderLastIndex - commitIndex >= backlogEntriesMin);
    const previous = event && before?.context;
    const isNewTerm = term !== previous?.currentTerm;
    const { voters } = configuration;
    if (
      isNewTerm ||
      !leadership !== !previous.leadership ||
      voters !== previous.configuration.voters
    )
      this.#set('leadership', server, leadership && { server, term, voters });
    if (!leadership?.transfer !== !previous?.leadership?.transfer) {
      const isRequested = event?.type === 'TransferLeadership';
      this.#set('transfer', server, leadership?.transfer && { server, term, isRequested });
    }
    const [role, startMs] = [roleOf(after), this.#preVoteStartsMs[server]];
    if (isNewTerm && role === 'candidate') {
      const isTransfer = event?.type === 'TimeoutNowRequest';
      this.record('candidacy', { server, term, isTransfer }, startMs);
    }
    this.#preVoteStartsMs[server] =
      role === 'preCandidate' ? (startMs ?? this.#clock.nowMs) : undefined;
  }

  #setBacklog(server: number, hasBacklog: boolean): void {
    if (hasBacklog === this.#hasBacklog[server]) return;
    this.#hasBacklog[server] = hasBacklog;
    this.#set('backlog', server, hasBacklog ? { server } : undefined);
  }

  /** Ends a server's incident of this kind, and begins another if `fields` is given. */
  #set<K extends IncidentKind>(
    kind: K,
    server: number,
    fields: IncidentFields[K] | undefined,
  ): void {
    const key = `${kind} ${server}`;
    this.#endings.get(key)?.();
    if (fields !== undefined) this.#endings.set(key, this.begin(kind, fields));
  }
}
