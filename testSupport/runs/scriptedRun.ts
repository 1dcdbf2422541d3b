/** A scripted run for testing an invariant: the test sets each server's state directly. */
import type { Applied, ServerStep } from '../../actors/serverActor.js';
import type { Role, ServerSnapshot } from '../../machines/server.js';
import { initialContext, type ServerContext } from '../../machines/state/context.js';
import type { Persist } from '../../machines/state/effects.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import { Log, type LogBase, logStart } from '../../machines/state/log.js';
import { defaultSettings } from '../../machines/state/settings.js';
import type { Law, Watch } from '../../sim/law.js';
import { entriesAfter, snapshotAt } from '../charts/script.js';

/** The server state that an invariant can inspect. The log is given by the terms of its entries. */
interface ServerState {
  readonly role: Role;
  readonly term: number;
  readonly log: readonly number[];
  readonly commitIndex: number;
  /** The position before the first entry. A snapshot covers everything up to it. */
  readonly base: LogBase;
}

function snapshotOf({ role, term, log, commitIndex, base }: ServerState): ServerSnapshot {
  const input = {
    id: 'a',
    settings: defaultSettings,
    currentTerm: term,
    votedFor: undefined,
    base,
    snapshot: snapshotAt(base.index, base.term),
    nowMs: 0,
    entries: [],
  };
  const leadership = role === 'leader' ? ({} as ServerContext['leadership']) : undefined;
  const context = { ...initialContext({ input }), commitIndex, leadership };
  const value = role === 'leader' ? { leader: 'serving' } : role;
  return {
    value,
    context: { ...context, log: Log.empty(base).append(entriesAfter(base.index, log)) },
  } as unknown as ServerSnapshot;
}

/** Scripted servers, observed by one invariant. The methods return the violation, if any. */
export class ScriptedRun {
  readonly watch: Watch;
  readonly #servers = new Map<ServerId, { state: ServerState; snapshot: ServerSnapshot }>();

  constructor(law: Law) {
    this.watch = law.watch();
  }

  /** Starts a server. The default is a follower of term 1 with an empty log. */
  starts(id: ServerId, overrides: Partial<ServerState> = {}): string | undefined {
    const defaults = { log: [], commitIndex: 0, base: logStart };
    const state: ServerState = { role: 'follower', term: 1, ...defaults, ...overrides };
    const after = snapshotOf(state);
    this.#servers.set(id, { state, snapshot: after });
    return this.watch.started?.(id, { event: undefined, before: undefined, after, effects: [] });
  }

  /** Steps a server to a new state. Omitted fields keep their values. */
  becomes(
    id: ServerId,
    overrides: Partial<ServerState>,
    effects: ServerStep['effects'] = [],
  ): string | undefined {
    if (!this.#servers.has(id)) this.starts(id);
    const { state: previous, snapshot: before } = this.#servers.get(id)!;
    const state = { ...previous, ...overrides };
    const isLogSame = overrides.log === undefined && overrides.base === undefined;
    const next = snapshotOf(state);
    const context = isLogSame ? { ...next.context, log: before.context.log } : next.context;
    const after = { ...next, context } as ServerSnapshot;
    this.#servers.set(id, { state, snapshot: after });
    return this.watch.step?.(id, { event: undefined, before, after, effects });
  }

  /** Installs a snapshot up to `base` on a server, and discards its log. */
  installs(id: ServerId, base: LogBase): string | undefined {
    return this.becomes(id, { base, log: [], commitIndex: base.index }, [
      { type: 'restore', base },
    ]);
  }

  /** Sets a server's log, with a write of the entries from index `from` on. */
  writes(id: ServerId, log: readonly number[], from: number, entries = entriesAfter(0, log)) {
    const write: Persist = {
      type: 'persist',
      number: 1,
      currentTerm: 1,
      votedFor: undefined,
      isVote: false,
      entries: entries.slice(from - 1),
      lastIndex: log.length,
    };
    return this.becomes(id, { log }, [write]);
  }

  /** Applies an entry on a server. The default result is undefined. */
  applies(
    id: ServerId,
    entry: Entry,
    outcome: Applied['outcome'] = { type: 'done', index: entry.index, value: undefined },
  ): string | undefined {
    return this.watch.applied?.(id, { entry, outcome });
  }
}
