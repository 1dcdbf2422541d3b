/**
 * The state machine that a group's Raft server runs: the sharded store, and hooks for the features
 * that a server adds to it. Only the store has replicated state.
 *
 * Each request takes these steps, in this order:
 *
 * | step           | command         | query         | watch                 |
 * | -------------- | --------------- | ------------- | --------------------- |
 * | entry limits   | read            |               |                       |
 * | identity stamp | checked         | checked       | checked               |
 * | hooks          | `rejectCommand` | `answerQuery` | `startWatch`          |
 * | hooks          | `beforeApply`   |               |                       |
 * | sharded store  | `apply`         | `query`       | none: the watch fails |
 *
 * Within a step, the hooks run in the order of their list (`./groupServer.ts`). The first one that
 * returns a value ends the request. A rejected command still advances the store's time.
 */
import type { BytesStateMachine } from '../../../../actors/applying/bytesStateMachine.js';
import type { LeaderCleanup, LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { LogAhead } from '../../../../actors/applying/logAhead.js';
import type { SlicedEntry } from '../../../../actors/applying/slicing.js';
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import type { Reply } from '../../redis/protocol/reply.js';
import { slotCodec } from '../../redis/protocol/slotCodec.js';
import { type RemoveStamp, stampMismatch } from '../../sharding/admin/identityStamp.js';
import type { ShardCodec } from '../../sharding/shards/shardCodec.js';

export type GroupStateMachine = BytesStateMachine<Reply>;

/** What one feature of a server adds to the store. Requests arrive without their stamps. */
export interface GroupHooks {
  /** Returns the reply to a command that must not be applied. Must be deterministic. */
  rejectCommand?(command: Uint8Array): Reply | undefined;
  /** Called before the store applies a command. */
  beforeApply?(entry: AppliedEntry, command: Uint8Array): void;
  /** Returns the reply to a query, or undefined to pass the query on. */
  answerQuery?(query: Uint8Array): Reply | undefined;
  /** Starts a watch and returns its cancel function, or returns undefined to pass the query on. */
  startWatch?(
    query: Uint8Array,
    answer: (reply: Reply) => void,
    fail?: (error: Error) => void,
    isKeptOpen?: boolean,
  ): (() => void) | undefined;
  /** Called after a snapshot has replaced the store's state. */
  afterRestore?(): void;
  /** Called after the store's `lead`. The returned function is called before the store's. */
  lead?(leaderContext: LeaderContext<Uint8Array>): LeaderCleanup;
}

/** Wraps commands in limits on the leader, and unwraps them on every server. */
export interface EntryEnvelope {
  withLimits(request: Uint8Array): Uint8Array | undefined;
  shouldDelay(request: Uint8Array): boolean;
  scriptIdOf(request: Uint8Array): number | undefined;
  /** Whether a log entry starts like one with limits. */
  mayHaveLimits(bytes: Uint8Array): boolean;
  /** Returns the command inside an entry with limits. */
  commandOf(bytes: Uint8Array): Uint8Array | undefined;
  /** Calls `use` with the entry's command, while the entry's limits apply. */
  open<T>(bytes: Uint8Array, entry: Omit<SlicedEntry, 'at'>, use: (command: Uint8Array) => T): T;
}

/**
 * Combines a store with its hooks. Without `checkStamp`, requests must carry no stamp. Without
 * `limiter`, entries carry no limits.
 */
export function groupStateMachine(
  store: GroupStateMachine,
  hooks: readonly GroupHooks[],
  checkStamp: RemoveStamp = (request) => request,
  limiter?: EntryEnvelope,
  codec: ShardCodec<Uint8Array, Reply> = slotCodec,
): GroupStateMachine {
  const removeStamp = store.lookAhead === undefined ? checkStamp : withStableViews(checkStamp);
  const having = <K extends keyof GroupHooks>(name: K) =>
    hooks.filter((hook) => hook[name] !== undefined) as Required<Pick<GroupHooks, K>>[];
  const commandGuards = having('rejectCommand');
  const applyObservers = having('beforeApply');
  const queryHandlers = having('answerQuery');
  const apply = (command: Uint8Array, entry: AppliedEntry): Reply => {
    for (const hook of applyObservers) hook.beforeApply(entry, command);
    return store.apply(command, entry);
  };
  const reject = (reply: Reply, { at, index }: AppliedEntry): Reply => {
    store.tick?.(at, index);
    return reply;
  };
  const afterRestore = (): void => {
    for (const hook of hooks) hook.afterRestore?.();
  };
  const applyRequest = (request: Uint8Array, entry: AppliedEntry): Reply => {
    const command = removeStamp(request);
    if (command === undefined) return reject(stampMismatch(), entry);
    for (const hook of commandGuards) {
      const rejection = hook.rejectCommand(command);
      if (rejection !== undefined) return reject(rejection, entry);
    }
    return apply(command, entry);
  };
  const { slicing } = store;
  const prepare = (request: Uint8Array | undefined, index: number, at: number) =>
    slicing!.prepare(request && removeStamp(request), index, at);
  const read = (request: Uint8Array, entry?: SlicedEntry) => {
    const query = removeStamp(request);
    return query && slicing!.read(query, entry);
  };
  const isLimited = (bytes: Uint8Array | undefined): bytes is Uint8Array =>
    bytes !== undefined && limiter !== undefined && limiter.mayHaveLimits(bytes);
  // These are separate functions, so that an entry without limits allocates no closure.
  const applyLimited = (bytes: Uint8Array, entry: AppliedEntry) =>
    limiter!.open(bytes, entry, (request) => applyRequest(request, entry));
  const prepareLimited = (bytes: Uint8Array, index: number, at: number) =>
    limiter!.open(bytes, { index }, (request) => prepare(request, index, at));
  const readLimited = (bytes: Uint8Array, entry: SlicedEntry) =>
    limiter!.open(bytes, entry, (request) => read(request, entry));
  return {
    // Time and snapshots concern only the store.
    ...store,
    apply: (bytes, entry) => (isLimited(bytes) ? applyLimited : applyRequest)(bytes, entry),
    recovered: (id, entry) => void apply(codec.order({ order: 'recovered', id }), entry),
    isMisdirected: (request) => removeStamp(limiter?.commandOf(request) ?? request) === undefined,
    ...(limiter && {
      withLimits: (request) => limiter.withLimits(request),
      shouldDelay: (request) => limiter.shouldDelay(request),
      scriptIdOf: (request) => limiter.scriptIdOf(request),
    }),
    isUrgent: (request) => store.isUrgent?.(removeStamp(request) ?? request) === true,
    ...(store.describeCommand && {
      describeCommand(bytes) {
        const request = limiter?.commandOf(bytes) ?? bytes;
        return store.describeCommand!(removeStamp(request) ?? request);
      },
    }),
    ...(store.lookAhead && {
      lookAhead: (log) => store.lookAhead!(withoutStamps(log, removeStamp)),
    }),
    query(request) {
      const query = removeStamp(request);
      if (query === undefined) return stampMismatch();
      for (const hook of queryHandlers) {
        const reply = hook.answerQuery(query);
        if (reply !== undefined) return reply;
      }
      return store.query!(query);
    },
    watch(request, answer, fail, isKeptOpen) {
      const query = removeStamp(request);
      if (query === undefined) {
        answer(stampMismatch());
        return () => {};
      }
      for (const hook of hooks) {
        const cancel = hook.startWatch?.(query, answer, fail, isKeptOpen);
        if (cancel !== undefined) return cancel;
      }
      throw new Error('this query cannot be watched');
    },
    slicing: slicing && {
      prepare: (bytes, index, at) =>
        isLimited(bytes) ? prepareLimited(bytes, index, at) : prepare(bytes, index, at),
      read: (bytes, entry) =>
        entry !== undefined && isLimited(bytes) ? readLimited(bytes, entry) : read(bytes, entry),
    },
    restore(chunks) {
      store.restore(chunks);
      afterRestore();
    },
    beginRestore() {
      const restorer = store.beginRestore!();
      return {
        push: (chunk) => restorer.push(chunk),
        finish() {
          restorer.finish();
          afterRestore();
        },
      };
    },
    lead(leaderContext) {
      const cleanups = [store, ...hooks].map((part) => part.lead?.(leaderContext));
      return () => {
        for (const cleanup of cleanups.toReversed()) cleanup?.();
      };
    },
  };
}

/** Returns the same object whenever it gets the same request, as `LogAhead.callsAt` promises. */
function withStableViews(removeStamp: RemoveStamp): RemoveStamp {
  const views = new WeakMap<Uint8Array, Uint8Array>();
  return (request) => {
    const command = removeStamp(request);
    if (command === undefined || command === request) return command;
    if (!views.has(request)) views.set(request, command);
    return views.get(request);
  };
}

/** Returns the log as the store sees it. A command with a wrong stamp is only a tick. */
function withoutStamps(log: LogAhead<Uint8Array>, removeStamp: RemoveStamp): LogAhead<Uint8Array> {
  return {
    ...log,
    callsAt: (index) => ({
      commands: log.callsAt(index).commands.map((request) => request && removeStamp(request)),
    }),
  };
}
