/**
 * Finds Redis clients that were dropped, refused or kept waiting without a cause. Real clients
 * resend after a lost connection, so a running process must report an unknown outcome in a reply.
 * `docs/3-reference/store.md` lists the causes of that reply.
 */
import type { Incident, Period } from '../../../../sim/timeline.js';
import type { KvOperation } from '../../../services/kv/kvClients.js';
import { blockingOf, keysOf } from '../../../services/kv/kvCommands.js';
import { slotOfKey } from '../../../services/kv/kvHistory.js';
import { isError } from '../../../services/kv/respClient.js';
import type { Causes } from './causes.js';
import {
  coveredMs,
  formatPeriod,
  lengthOf,
  periodOf,
  prolonged,
  uncoveredMs,
  within,
} from './periods.js';

/** The shortest timeout of a request in a process, on a clock that runs fast, in ms. */
const timeoutMsMin = 4_000;
/** A process that has lost a response checks its leader twice in this time, in ms. */
const recoveryMs = 1_000;
/** A write to a remote group uses up its attempts in no less than this time, in ms. */
const attemptsMsMin = 700;
/** A simulated connection survives a shorter cut, in ms. */
const cutMsMin = 180;
/** The time in which a client notices the end of its connection, in ms. */
const noticeMs = 2;
/** A client that stalls notices it this much later, in ms. */
const stallMsMax = 60;
/** A healthy cluster answers within this time, even behind locks and backups, in ms. */
const healthyMsMax = 900;

/** One connection, and the process at its other end. */
class Connection {
  readonly operations: readonly KvOperation[];
  readonly incident: Incident<'connection'>;
  readonly #causes: Causes;
  readonly #server: number;
  readonly #site: readonly string[];

  constructor(causes: Causes, history: readonly KvOperation[], incident: Incident<'connection'>) {
    const { servers, sites } = causes.setup;
    this.operations = history.filter(({ connection }) => connection === incident.connection);
    this.incident = incident;
    this.#causes = causes;
    this.#server = incident.process % servers;
    this.#site = sites![Math.floor(incident.process / servers)]!;
  }

  get unanswered(): KvOperation[] {
    return this.operations.filter((it) => it.outcome === 'unknown' && !it.wasToldUnknown);
  }

  get drift(): number {
    return this.#causes.drift(this.#site[0]!);
  }

  isEndExplained(): boolean {
    const [causes, { connection, untilMs }] = [this.#causes, this.incident];
    if (causes.all('abort').some((abort) => abort.connection === connection)) return true;
    const evictions = within({ fromMs: untilMs - stallMsMax, untilMs }, causes.all('eviction'));
    if (evictions.some(({ process }) => process === this.incident.process)) return true;
    const period = {
      fromMs: Math.min(this.unanswered[0]?.called ?? untilMs, untilMs - noticeMs),
      untilMs,
    };
    return this.#isDown(period);
  }

  /** Returns the writes that were told, without a cause, that their outcome is unknown. */
  unexplainedUnknowns(): KvOperation[] {
    const told = this.operations.filter(({ wasToldUnknown }) => wasToldUnknown);
    return told.filter((operation, position) => {
      // The fault of an earlier write may take the writes behind it along.
      if (position > 0 && operation.called <= told[position - 1]!.returned!) return false;
      const untilMs = operation.returned!;
      const period = { fromMs: Math.min(operation.called, untilMs - noticeMs), untilMs };
      return !this.#isDown(period) && !this.#isUnknownExplained(operation, period);
    });
  }

  #isDown(period: Period): boolean {
    return this.#site.every((group) => within(period, this.#stops(group)).length > 0);
  }

  isRefusalExplained(operation: KvOperation): boolean {
    const moves = this.#causes.groups.flatMap((group) => this.#causes.moves(group));
    const obstacles = prolonged([...this.obstacles(), ...moves], recoveryMs);
    return within(periodOf(operation), obstacles).length > 0;
  }

  /** A request may wait for locks or for earlier requests, and so for any group. */
  obstacles(): Period[] {
    const causes = this.#causes;
    const [group, ...others] = causes.groups;
    const faults =
      others.length > 0
        ? causes.disturbancesAnywhere()
        : [...causes.outages(group!), ...causes.impairmentsOf(group!, this.#server)];
    return [...faults, ...this.#portFaults()];
  }

  #isUnknownExplained(operation: KvOperation, period: Period): boolean {
    const causes = this.#causes;
    if (within(period, this.#portFaults()).some(({ outcome }) => outcome === 'unknown'))
      return true;
    // `unexplainedRedisDelays` checks how much of the timeout the faults explain.
    if (lengthOf(period) >= timeoutMsMin && within(period, this.obstacles()).length > 0)
      return true;
    const slots = [operation, ...operation.watches]
      .flatMap(({ commands }) => keysOf(commands))
      .map(slotOfKey);
    const groups =
      slots.length === 0
        ? causes.groups
        : slots.flatMap((slot) => causes.holdersOf(slot, period.untilMs));
    return groups.some((group) => {
      if (causes.all('groupLoss', group).some(({ fromMs }) => fromMs <= period.untilMs))
        return true;
      const isLocal = this.#site.includes(group) && within(period, this.#stops(group)).length === 0;
      const hasSession = !isLocal || blockingOf(operation.commands) !== undefined;
      if (hasSession && causes.hasWrongClock(group, period.untilMs)) return true;
      if (isLocal) return this.#losesLocalResult(group, period);
      return this.#site.includes(group) || this.#losesRemoteResult(group, period);
    });
  }

  #losesLocalResult(group: string, period: Period): boolean {
    const causes = this.#causes;
    if (within(period, this.#own(causes.all('snapshot', group))).length > 0) return true;
    // A server that times out on its leader closes the connection, although the leader stays.
    const own = prolonged(causes.impairmentsOf(group, this.#server), causes.settings.heartbeatMs);
    const recent = { ...period, fromMs: period.fromMs - recoveryMs };
    if (within(period, own).some(({ effect }) => effect === 'loss')) return true;
    const ofLink = own.filter(({ effect }) => effect !== 'down' && effect !== 'disk');
    return (
      within(period, ofLink).length > 0 &&
      coveredMs(recent, ofLink) >= cutMsMin - causes.settings.heartbeatMs
    );
  }

  /** A write runs in a session, which hides one short fault. */
  #losesRemoteResult(group: string, period: Period): boolean {
    const causes = this.#causes;
    const cutOffs = [group, ...this.#site].flatMap((name) => causes.all('cutOff', name));
    if (within(period, [...cutOffs, ...causes.all('noAddresses')]).length > 0) return true;
    const impairments = within(period, prolonged(causes.impairments(group), recoveryMs));
    // A late first attempt can displace its retry from the leader's queue. Then both have failed.
    if (impairments.length > 0 && within(period, causes.all('refusal', group)).length > 0)
      return true;
    const isOneCrash =
      impairments.length <= 1 && impairments.every(({ effect }) => effect === 'down');
    return !isOneCrash || coveredMs(period, causes.outages(group)) >= attemptsMsMin;
  }

  #stops(group: string): Period[] {
    const absences = prolonged(this.#causes.absences(group, this.#server), noticeMs);
    return [...this.#own(this.#causes.all('down', group)), ...absences];
  }

  #own<I extends { readonly server: number }>(incidents: readonly I[]): I[] {
    return incidents.filter(({ server }) => server === this.#server);
  }

  #portFaults(): Incident<'portFault'>[] {
    return this.#causes.all('portFault').filter(({ process }) => process === this.incident.process);
  }
}

function connectionsOf(causes: Causes, history: readonly KvOperation[]): Connection[] {
  return causes.all('connection').map((incident) => new Connection(causes, history, incident));
}

function describe(operation: KvOperation, { incident }: Connection): string {
  const name = `${operation.input} of client ${operation.client}`;
  return `${name} at process ${incident.process} ${formatPeriod(periodOf(operation))}`;
}

export function* unexplainedDisconnects(
  causes: Causes,
  history: readonly KvOperation[],
): Iterable<string> {
  for (const connection of connectionsOf(causes, history)) {
    for (const operation of connection.unexplainedUnknowns())
      yield `${describe(operation, connection)} had an unknown outcome`;
    const { process, untilMs } = connection.incident;
    if (!Number.isFinite(untilMs) || connection.isEndExplained()) continue;
    const [first] = connection.unanswered;
    yield first === undefined
      ? `process ${process} closed an idle connection at ${untilMs} ms`
      : `${describe(first, connection)} lost its connection`;
  }
}

/** Whether a `CLIENT UNBLOCK` on one of these connections may have ended the operation. */
function isUnblocked(operation: KvOperation, connections: readonly Connection[]): boolean {
  const commands = connections
    .flatMap(({ operations }) => operations)
    .filter(({ input, output }) => input?.startsWith('CLIENT UNBLOCK') && output !== 0);
  return within(periodOf(operation), commands.map(periodOf)).length > 0;
}

export function* unexplainedRefusals(
  causes: Causes,
  history: readonly KvOperation[],
): Iterable<string> {
  const connections = connectionsOf(causes, history);
  for (const connection of connections) {
    const local = connections.filter((it) => it.incident.process === connection.incident.process);
    for (const operation of connection.operations) {
      const { output, commands } = operation;
      const { timeoutMs = 0 } = blockingOf(commands) ?? {};
      // A timer may fire 1 ms early.
      const isEarly = (lengthOf(periodOf(operation)) + 1) * connection.drift < timeoutMs;
      if (output === null && isEarly && !isUnblocked(operation, local))
        yield `${describe(operation, connection)} timed out early`;
      if (
        isError(output) &&
        output.error.startsWith('CLUSTERDOWN') &&
        !connection.isRefusalExplained(operation)
      )
        yield `${describe(operation, connection)} got ${output.error}`;
    }
  }
}

export function* unexplainedRedisDelays(
  causes: Causes,
  history: readonly KvOperation[],
): Iterable<string> {
  for (const connection of connectionsOf(causes, history)) {
    /** A request's own time begins after the previous reply, and after its timeout if it blocks. */
    let previousMs = 0;
    for (const operation of connection.operations) {
      const { called, returned, commands } = operation;
      if (returned === undefined) break;
      const { timeoutMs = 0 } = blockingOf(commands) ?? {};
      const period = { fromMs: Math.max(called, previousMs) + timeoutMs, untilMs: returned };
      previousMs = Math.max(previousMs, returned);
      if (commands[0]![0] === 'RAFTCHART' || lengthOf(period) <= healthyMsMax) continue;
      const obstacles = [...connection.obstacles(), ...causes.backlogs(period, history)];
      const healthyMs = uncoveredMs(period, prolonged(obstacles, recoveryMs));
      if (healthyMs > healthyMsMax)
        yield `no fault explains ${healthyMs} ms of ${describe(operation, connection)}`;
    }
  }
}
