/**
 * The state machine that a group's Raft server runs: the sharded store, and hooks for the features
 * that a server adds to it. Only the store has replicated state.
 *
 * Each request takes these steps, in this order:
 *
 * | step           | command         | query         | watch                 |
 * | -------------- | --------------- | ------------- | --------------------- |
 * | identity stamp | checked         | checked       | checked               |
 * | hooks          | `rejectCommand` | `answerQuery` | `startWatch`          |
 * | hooks          | `beforeApply`   |               |                       |
 * | sharded store  | `apply`         | `query`       | none: the watch fails |
 *
 * Within a step, the hooks run in the order of their list (`../groupServer.ts`). The first one that
 * returns a value ends the request. A rejected command still advances the store's time.
 */
import type { LeaderCleanup, LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { Slicing } from '../../../../actors/applying/slicing.js';
import type { AppliedEntry, StateMachine } from '../../../../actors/applying/stateMachine.js';
import { type RemoveStamp, stampMismatch } from '../../../sharding/admin/identityStamp.js';
import type { Reply } from '../../protocol/reply.js';
import { slotCodec } from '../../store/slots.js';

export interface GroupStateMachine extends StateMachine<Uint8Array, Reply, Uint8Array, Reply> {
  readonly slicing?: Slicing<Uint8Array, Reply> | undefined;
  /** Whether a command is stamped for another group, so that it must not count in a session. */
  isMisdirected?(command: Uint8Array): boolean;
}

/** What one feature of a server adds to the store. Requests arrive without their stamps. */
export interface GroupHooks {
  /** Returns the reply to a command that must not be applied. Must be deterministic. */
  rejectCommand?(command: Uint8Array): Reply | undefined;
  /** Called before the store applies a command. */
  beforeApply?(entry: AppliedEntry): void;
  /** Returns the reply to a query, or undefined to pass the query on. */
  answerQuery?(query: Uint8Array): Reply | undefined;
  /** Starts a watch and returns its cancel function, or returns undefined to pass the query on. */
  startWatch?(
    query: Uint8Array,
    answer: (reply: Reply) => void,
    fail?: (error: Error) => void,
  ): (() => void) | undefined;
  /** Called after a snapshot has replaced the store's state. */
  afterRestore?(): void;
  /** Called after the store's `lead`. The returned function is called before the store's. */
  lead?(leaderContext: LeaderContext<Uint8Array>): LeaderCleanup;
}

/** Combines a store with its hooks. Without `removeStamp`, requests must carry no stamp. */
export function groupStateMachine(
  store: GroupStateMachine,
  hooks: readonly GroupHooks[],
  removeStamp: RemoveStamp = (request) => request,
): GroupStateMachine {
  const having = <K extends keyof GroupHooks>(name: K) =>
    hooks.filter((hook) => hook[name] !== undefined) as Required<Pick<GroupHooks, K>>[];
  const commandGuards = having('rejectCommand');
  const applyObservers = having('beforeApply');
  const queryHandlers = having('answerQuery');
  const apply = (command: Uint8Array, entry: AppliedEntry): Reply => {
    for (const hook of applyObservers) hook.beforeApply(entry);
    return store.apply(command, entry);
  };
  const reject = (reply: Reply, { at, index }: AppliedEntry): Reply => {
    store.tick?.(at, index);
    return reply;
  };
  const afterRestore = (): void => {
    for (const hook of hooks) hook.afterRestore?.();
  };
  const { slicing } = store;
  return {
    // Time, snapshots and the feature levels of commands concern only the store.
    ...store,
    apply(request, entry) {
      const command = removeStamp(request);
      if (command === undefined) return reject(stampMismatch(), entry);
      for (const hook of commandGuards) {
        const rejection = hook.rejectCommand(command);
        if (rejection !== undefined) return reject(rejection, entry);
      }
      return apply(command, entry);
    },
    recovered: (id, entry) => void apply(slotCodec.order({ order: 'recovered', id }), entry),
    isMisdirected: (request) => removeStamp(request) === undefined,
    query(request) {
      const query = removeStamp(request);
      if (query === undefined) return stampMismatch();
      for (const hook of queryHandlers) {
        const reply = hook.answerQuery(query);
        if (reply !== undefined) return reply;
      }
      return store.query!(query);
    },
    watch(request, answer, fail) {
      const query = removeStamp(request);
      if (query === undefined) {
        answer(stampMismatch());
        return () => {};
      }
      for (const hook of hooks) {
        const cancel = hook.startWatch?.(query, answer, fail);
        if (cancel !== undefined) return cancel;
      }
      throw new Error('this query cannot be watched');
    },
    slicing: slicing && {
      prepare: (request, index, at) => slicing.prepare(request && removeStamp(request), index, at),
      read(request, entry) {
        const read = removeStamp(request);
        return read && slicing.read(read, entry);
      },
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
