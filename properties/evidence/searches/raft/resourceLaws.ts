/** The invariants on a server's limits and upkeep, whose violation does harm only much later. */
import type { Message } from '../../../../machines/state/messages.js';
import type { Observe, RuntimeLaw } from './runtimeLaw.js';

const observeSends: Observe = (actor, report) => {
  /** The messages of effects that have not left, with the write for which each waits. */
  const unsent: { to: string; message: Message; awaits: number }[] = [];
  let problem: string | undefined;
  actor.steps$.subscribe(({ effects }) => {
    for (const effect of effects) if (effect.type === 'send') unsent.push(effect);
  });
  actor.rpcs$.subscribe(({ direction, to, message }) => {
    if (direction === 'inbound' || message.type === 'InstallSnapshotRequest') return;
    const position = unsent.findIndex((send) => send.to === to && send.message === message);
    if (position < 0) problem = `repeated or invented a ${message.type}`;
    else if (unsent.splice(position, 1)[0]!.awaits > actor.durableWrite)
      problem = `sent a ${message.type} before its write was durable`;
  });
  return ({ event }) => {
    if (problem !== undefined) report(problem);
    if (
      event!.type.startsWith('timer.') &&
      unsent.some(({ awaits }) => awaits <= actor.durableWrite)
    )
      report('holds a message whose write is durable');
  };
};

const observeLimits: Observe =
  (actor, report, { sessionsMax = 4_096 }) =>
  ({ event, before, after, effects }) => {
    const { settings, leadership, log, snapshot } = after.context;
    if (event!.type === 'persisted' && sessionsMax < 10 && actor.status().sessions > sessionsMax)
      report('has too many sessions');
    for (const effect of effects) {
      if (effect.type !== 'send' || effect.message.type !== 'AppendEntriesRequest') continue;
      const { entries } = effect.message;
      const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0);
      if (
        entries.length > (bytes > settings.bytesPerMessageMax ? 1 : settings.entriesPerMessageMax)
      )
        report(`sent ${entries.length} entries of ${bytes} bytes in one message`);
    }
    for (const [id, { inFlight, installing }] of Object.entries(leadership?.progress ?? {})) {
      if (inFlight.length > settings.messagesInFlightMax) report(`has too much in flight to ${id}`);
      const waitedMs = event!.atMs - (installing?.sentMs ?? event!.atMs);
      if (event!.type === 'timer.heartbeat' && waitedMs >= settings.electionTimeoutMaxMs)
        report(`has not resent a chunk to ${id} for ${waitedMs} ms`);
    }
    const hasCompacted = event!.type === 'snapshotTaken' && snapshot !== before!.context.snapshot;
    if (!hasCompacted || leadership !== undefined) return;
    const trailingBytes = log.bytesFrom(log.firstIndex) - log.bytesFrom(snapshot.base.index + 1);
    const trailingCount = snapshot.base.index - log.base.index;
    if (trailingCount > settings.trailingEntriesMax || trailingBytes > settings.trailingBytesMax)
      report(`keeps ${trailingCount} entries of ${trailingBytes} bytes before its snapshot`);
  };

/** Counts from the end of the last snapshot, and ends with the first one that fails. */
const observeSnapshots: Observe = (actor, report) => {
  const { store } = actor.dependencies;
  const { settings, snapshot } = actor.snapshot!.context;
  let [entries, bytes, isTaking, hasFailed] = [0, 0, false, false];
  let snapshotBytes = snapshot.base.index > 0 ? Number.POSITIVE_INFINITY : 0;
  const create = store.createSnapshot.bind(store);
  store.createSnapshot = (base, done) => {
    isTaking ||= base.index === actor.lastApplied;
    create(base, done);
  };
  actor.applied$.subscribe(({ entry }) => {
    entries++;
    bytes += entry.bytes.length + 128;
  });
  actor.events$.subscribe((event) => {
    hasFailed ||= event.type === 'snapshotFailed';
    if (event.type !== 'snapshotTaken' && event.type !== 'snapshotInstalled') return;
    [entries, bytes, snapshotBytes] = [0, 0, event.bytes];
    isTaking &&= event.type !== 'snapshotTaken';
  });
  return () => {
    const bytesMax = Math.max(settings.snapshotAfterBytes, snapshotBytes);
    if (!isTaking && !hasFailed && (entries >= settings.snapshotAfterEntries || bytes >= bytesMax))
      report(`has applied ${entries} entries of ${bytes} bytes without starting a snapshot`);
  };
};

const observeTime: Observe = (_actor, report) => {
  let last = { term: 0, wallMs: 0, atMs: 0 };
  return ({ event, after }) => {
    if (event?.type !== 'ClientRequest') return;
    const [{ wallMs, atMs }, term] = [event, after.context.currentTerm];
    const [elapsedMs, advancedMs] = [atMs - last.atMs, wallMs - last.wallMs];
    // The margin allows for small corrections, which the clock follows at once.
    if (term === last.term && Math.abs(advancedMs - elapsedMs) > 100 + elapsedMs)
      report(`advanced log time by ${advancedMs} ms in ${elapsedMs} ms`);
    last = { term, wallMs, atMs };
  };
};

export const resourceLaws: readonly RuntimeLaw[] = [
  ['Gated Messages', 'A message leaves once, as soon as its write is durable.', observeSends],
  ['Limits Hold', 'Sessions, messages and the log stay within their settings.', observeLimits],
  ['Snapshots When Due', 'A server starts a snapshot once one is due.', observeSnapshots],
  ['Steady Time', 'Log time does not follow a jump of the leader’s clock.', observeTime],
];
