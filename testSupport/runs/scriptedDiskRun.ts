/** A scripted run for testing an invariant, with control over writes, events and effects. */
import type { ServerStep } from '../../actors/serverActor.js';
import type { Role, ServerSnapshot } from '../../machines/server.js';
import { configuration } from '../../machines/state/configuration.js';
import {
  initialContext,
  type ServerContext,
  type ServerEvent,
} from '../../machines/state/context.js';
import type { Effect, Persist } from '../../machines/state/effects.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import { Log, type LogBase, logStart } from '../../machines/state/log.js';
import { defaultSettings } from '../../machines/state/settings.js';
import type { Law, Watch } from '../../sim/law.js';
import { entriesAfter, entry, members, snapshotAt } from '../charts/script.js';

/** The state that a server recovers from its disk. */
interface RecoveredState {
  readonly term?: number;
  readonly votedFor?: ServerId;
  /** The terms of the log's entries. */
  readonly log?: readonly number[];
  readonly base?: LogBase;
  /** The end of the snapshot, if it differs from `base`. */
  readonly snapshot?: LogBase;
}

/** One write: the current term and vote, and optional entries. */
interface WriteSpec {
  readonly term?: number;
  readonly votedFor?: ServerId;
  /** The entries or their terms. Terms start at index `from` (default: the end of the log). */
  readonly entries?: readonly number[] | readonly Entry[];
  readonly from?: number;
  readonly base?: LogBase;
}

const voters = configuration(0, members(['a', 'b', 'c']));

export class ScriptedDiskRun {
  readonly watch: Watch;
  readonly #contexts = new Map<ServerId, ServerContext>();
  /** The current role of each server that does not lead, and its role after the next step. */
  readonly #roles = new Map<ServerId, Role | undefined>();
  readonly #nextRoles = new Map<ServerId, Role>();

  constructor(law: Law) {
    this.watch = law.watch();
  }

  starts(id: ServerId, recovered: RecoveredState = {}): string | undefined {
    const { term = 1, votedFor, log = [], base = logStart, snapshot = base } = recovered;
    const initial = initialContext({
      input: {
        id,
        settings: defaultSettings,
        currentTerm: term,
        votedFor,
        base,
        entries: entriesAfter(base.index, log),
        snapshot: snapshotAt(snapshot.index, snapshot.term),
        nowMs: 0,
      },
    });
    const context = { ...initial, configuration: voters };
    this.#contexts.set(id, context);
    const after = { value: 'follower', context } as unknown as ServerSnapshot;
    return this.watch.started?.(id, { event: undefined, before: undefined, after, effects: [] });
  }

  /** Issues a write that is not durable yet. */
  writes(id: ServerId, spec: WriteSpec): string | undefined {
    const previous = this.#contextOf(id);
    const { term = previous.currentTerm, votedFor, base, from = previous.log.lastIndex + 1 } = spec;
    const entries = (spec.entries ?? []).map((item, i) =>
      typeof item === 'number' ? entry(from + i, item) : item,
    );
    const number = previous.writeNumber + 1;
    const keptLog = base === undefined ? previous.log.truncate(from) : Log.empty(base);
    const log = entries.length === 0 && base === undefined ? previous.log : keptLog.append(entries);
    const write: Persist = {
      type: 'persist',
      number,
      currentTerm: term,
      votedFor,
      isVote: false,
      base,
      entries,
      lastIndex: log.lastIndex,
    };
    return this.steps(id, { currentTerm: term, votedFor, log, writeNumber: number }, undefined, [
      write,
    ]);
  }

  /** Reports all writes up to `number` as durable (default: all). */
  persisted(
    id: ServerId,
    number = this.#contextOf(id).writeNumber,
    patch: Partial<ServerContext> = {},
  ): string | undefined {
    return this.steps(id, patch, { type: 'persisted', number, lastIndex: 0, atMs: 0 });
  }

  /** Sets the role that a server has after its next step. */
  becomes(id: ServerId, role: Role): this {
    this.#contextOf(id);
    this.#nextRoles.set(id, role);
    return this;
  }

  steps(
    id: ServerId,
    patch: Partial<ServerContext>,
    event?: ServerEvent,
    effects: readonly Effect[] = [],
  ): string | undefined {
    const previous = this.#contextOf(id);
    const context = { ...previous, ...patch };
    this.#contexts.set(id, context);
    const before = snapshotOf(previous, this.#roles.get(id));
    this.#roles.set(id, this.#nextRoles.get(id));
    const after = snapshotOf(context, this.#roles.get(id));
    return this.watch.step?.(id, { event, before, after, effects } as ServerStep);
  }

  #contextOf(id: ServerId): ServerContext {
    if (!this.#contexts.has(id)) this.starts(id);
    return this.#contexts.get(id)!;
  }
}

function snapshotOf(context: ServerContext, role: Role = 'follower'): ServerSnapshot {
  const value = context.leadership === undefined ? role : 'leader';
  return { value, context } as unknown as ServerSnapshot;
}
