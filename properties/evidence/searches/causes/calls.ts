/** Finds requests of native clients that failed or waited without a cause. */
import { simulatedClientSettings } from '../../../../sim/clients/sessionClients.js';
import { requestTimeoutMs } from '../../../../sim/processOptions.js';
import type { Operation } from '../../../../sim/run.js';
import type { Incident, Period } from '../../../../sim/timeline.js';
import type { Causes } from './causes.js';
import { formatPeriod, lengthOf, periodOf, prolonged, uncoveredMs, within } from './periods.js';

type Call = Incident<'call'>;

const { patienceMs, retryMaxMs } = simulatedClientSettings;
/** An attempt that a fault has swallowed is repeated within this time, in ms. */
export const retryMs = patienceMs + retryMaxMs;
/** A healthy group answers before its client would try again. */
const healthyMsMax = patienceMs - 60;
/** A transaction that takes this long may lose its results to a recovery coordinator, in ms. */
const takeoverMs = 200;

/** The fields by which a schedule makes the client of a transaction impatient, mortal or slow. */
interface TransactionFaults {
  readonly timeoutMs?: number;
  readonly diesAfter?: number;
  readonly delaysMs?: readonly number[];
}

function describe(call: Call): string {
  const { client, group, outcome, cause = 'answered' } = call;
  const name = `a call of client ${client} to ${group || 'the cluster'}`;
  return `${name} ${formatPeriod(call)} was ${outcome} (${cause})`;
}

export function* unexplainedCallDelays(
  causes: Causes,
  history: readonly Operation[],
): Iterable<string> {
  // After a slow step of a machine, a leader warns its followers and waits before further steps.
  const slowSteps = history
    .filter(({ input = null }) => JSON.stringify(input).includes('"hazard"'))
    .map(periodOf);
  for (const call of causes.all('call')) {
    if (lengthOf(call) <= healthyMsMax) continue;
    const { group, caller } = call;
    const ofCaller =
      caller === undefined
        ? []
        : [
            ...causes.all('cutOff', group),
            ...causes.all('cutOff', caller),
            ...causes.impairments(caller),
          ];
    const obstacles = [
      ...causes.disturbances(group),
      ...ofCaller,
      ...slowSteps,
      ...causes.backlogs(call, history, group),
    ];
    const healthyMs = uncoveredMs(call, prolonged(obstacles, retryMs));
    // A server that still waits for a request from the time of a fault can cost one more attempt.
    const mayRetry = within(call, prolonged(obstacles, requestTimeoutMs)).length > 0;
    if (healthyMs > healthyMsMax + (mayRetry ? patienceMs : 0))
      yield `${describe(call)}; no fault explains ${healthyMs} ms of that`;
  }
}

export function* unexplainedCallFailures(
  causes: Causes,
  history: readonly Operation[],
): Iterable<string> {
  for (const call of causes.all('call'))
    if (!isFailureExplained(causes, history, call)) yield describe(call);
  for (const proposal of causes.all('proposal')) {
    const operation = history[proposal.operation]!;
    if (isGivenUp(operation) && !isLostProposalExplained(causes, proposal, periodOf(operation)))
      yield `a proposal ${formatPeriod(periodOf(operation))} was unknown`;
  }
  if (causes.setup.groups === undefined) return;
  for (const operation of history.filter(isGivenUp))
    if (!isRoutingFailureExplained(causes, history, operation))
      yield `${JSON.stringify(operation.input)} ${formatPeriod(periodOf(operation))} was unknown`;
}

function isGivenUp({ outcome, returned }: Operation): boolean {
  return outcome === 'unknown' && returned !== undefined;
}

function isFailureExplained(causes: Causes, history: readonly Operation[], call: Call): boolean {
  const { load = [], clients = {}, sessionsMax = Infinity, forMs = 0 } = causes.setup;
  switch (call.cause) {
    // `unexplainedCallDelays` checks why it took so long.
    case 'timeout':
      return lengthOf(call) >= call.timeoutMs - 1;
    case 'stopped':
      return (
        call.untilMs >= forMs ||
        load.some(({ client, stop, at }) => stop && client === call.client && at <= call.untilMs)
      );
    case 'overloaded': {
      // A leader refuses a call that is about to time out. That delay needs its own cause.
      if (lengthOf(call) > Math.max(healthyMsMax, call.timeoutMs / 2)) return true;
      // So does a client, if the call has waited for its window of requests in flight.
      const { requestsInFlightMax = Infinity } = clients;
      const ofClient = causes.all('call').filter(({ client }) => client === call.client);
      if (
        lengthOf(call) > call.timeoutMs / 2 &&
        within(call, ofClient).length > requestsInFlightMax
      )
        return true;
      const { unansweredMax = Infinity, unansweredBytesMax = Infinity } = clients;
      // These include the refused request, but not one that opens the session.
      const open = history.filter(
        (other) => other.client === call.client && within(call, [periodOf(other)]).length > 0,
      );
      const bytes = open.map(({ input }) => JSON.stringify(input ?? null)).join('').length;
      return open.length >= unansweredMax || bytes > unansweredBytesMax;
    }
    case 'sessionExpired':
      // Each repeated attempt to open a session may open one.
      return sessionsMax < 100 || causes.hasWrongClock(call.group, call.untilMs);
    default:
      return true;
  }
}

/** Until the timeout, the log may tell a running server the outcome of its entry. */
function isLostProposalExplained(
  causes: Causes,
  { group, server }: Incident<'proposal'>,
  period: Period,
): boolean {
  // A disk error ends the proposals at once, but the server is down only once its store is closed.
  const diskErrors = prolonged(causes.faults(group, ['failSync', 'failWrite']), retryMs);
  const endings = [...causes.all('down', group), ...causes.all('snapshot', group), ...diskErrors];
  if (within(period, endings).some((ending) => ending.server === server)) return true;
  // A removed server may also learn of its removal, and stop, while the group has no leader.
  const latest = causes.all('leadership', group).findLast(({ fromMs }) => fromMs <= period.untilMs);
  const absences = causes.absences(group, server);
  if (within(period, absences).length > 0 || absences.some((it) => it === latest)) return true;
  const obstacles = [...causes.outages(group), ...causes.impairmentsOf(group, server)];
  // The server's clock may run fast.
  const hasTimedOut = lengthOf(period) >= requestTimeoutMs / 2;
  return hasTimedOut && within(period, prolonged(obstacles, retryMs)).length > 0;
}

/** A transaction may wait for locks or share a batch, and so depend on any group or client. */
function isRoutingFailureExplained(
  causes: Causes,
  history: readonly Operation[],
  operation: Operation,
): boolean {
  const period = periodOf(operation);
  const hasFailedCall = within(period, causes.all('call')).some(
    ({ caller, outcome }) => caller === undefined && outcome === 'unknown',
  );
  if (hasFailedCall || within(period, causes.all('lostResponse')).length > 0) return true;
  const waitedMs = lengthOf(period) + 1;
  const earlier = (causes.setup.load ?? [])
    .filter(({ at }) => at <= period.untilMs)
    .map((item) => ({ ...item, ...(item.command as TransactionFaults | undefined) }));
  // A batch of transactions shares a deadline.
  if (
    earlier.some(
      ({ at, abortAfterMs, timeoutMs = abortAfterMs }) =>
        Math.abs(at + timeoutMs! - period.untilMs) <= waitedMs,
    )
  )
    return true;
  if (waitedMs < takeoverMs) return false;
  const faultyCoordinators = earlier
    .filter(({ diesAfter, delaysMs }) => (diesAfter ?? delaysMs) !== undefined)
    .map(({ at, delaysMs = [] }) => ({
      fromMs: at,
      untilMs: delaysMs.reduce((sum, ms) => sum + ms, at),
    }));
  const obstacles = [...causes.disturbancesAnywhere(), ...causes.backlogs(period, history)];
  return (
    causes.mayBeRemembered(faultyCoordinators, period) ||
    within(period, prolonged(obstacles, retryMs)).length > 0
  );
}
