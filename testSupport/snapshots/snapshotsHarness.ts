/**
 * A test harness for a server's snapshot handling, without the server. It provides a state machine,
 * a store and a manual clock, and records all events.
 */
import { Applier } from '../../actors/applying/applier.js';
import type { RaftEvent } from '../../actors/observing/raftEvents.js';
import { encodeSnapshot } from '../../actors/snapshots/snapshotFormat.js';
import { Snapshots } from '../../actors/snapshots/snapshots.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { noConfiguration } from '../../machines/state/configuration.js';
import type { ServerEvent } from '../../machines/state/context.js';
import { type Entry, proposal } from '../../machines/state/entry.js';
import { Log, type LogBase } from '../../machines/state/log.js';
import { defaultSettings, type Settings } from '../../machines/state/settings.js';
import { listStateMachine } from '../harnesses/actorHarness.js';
import { WatchedStore } from '../harnesses/watchedStore.js';
import { ManualClock } from '../manualClock.js';

/** Creates the harness, with a list of bytes as the state. */
export function startSnapshots(settings: Partial<Settings> = {}) {
  const clock = new ManualClock();
  const store = new WatchedStore(memoryStore({ defer: (run) => clock.defer(run) }));
  const { state, stateMachine } = listStateMachine();
  const applier = new Applier({
    stateMachine,
    encodeValue: () => new Uint8Array(0),
    onApplied: () => {},
    monotonicMs: () => clock.monotonicMs(),
  });
  const posted: ServerEvent[] = [];
  const told: RaftEvent[] = [];
  const happened: string[] = [];
  const snapshots: Snapshots = new Snapshots({
    store,
    stateMachine,
    clock,
    settings: { ...defaultSettings, ...settings },
    applier,
    send: () => {},
    post: (event) => posted.push(event),
    emit: (event) => told.push(event),
    onEntriesReplaced: (index) => happened.push(`covered ${index}`),
    onRestored: () => happened.push(`restored ${applier.lastApplied}`),
    onLogFull: (isFull) => happened.push(isFull ? 'log full' : 'log has room'),
    onFailed: ({ message }) => happened.push(`failed: ${message}`),
  });
  let log = Log.empty();
  /** Appends and applies these commands one by one, as a server does. */
  const apply = (...commands: readonly Uint8Array[]) => {
    for (const bytes of commands) {
      const index = log.lastIndex + 1;
      const entry: Entry = { ...proposal('command', bytes), index, term: 1, stampMs: index };
      log = log.append([entry]);
      applier.apply(log, index);
      snapshots.takeIfDue();
    }
  };
  /** Stores a snapshot whose state is `bytes`. */
  const put = (base: LogBase, bytes: readonly number[]) => {
    const configuration = { ...noConfiguration, index: 1 };
    const content = {
      base,
      configuration,
      sessions: [],
      state: [Uint8Array.from(bytes)],
    };
    store.putSnapshot(base, encodeSnapshot(content), () => clock.settle());
  };
  const taken = () => told.flatMap((e) => (e.type === 'snapshotTaken' ? [e.index] : []));
  return {
    clock,
    store,
    state,
    stateMachine,
    applier,
    snapshots,
    posted,
    told,
    happened,
    apply,
    put,
    taken,
  };
}
