/** The groups of a cluster as a `ShardedClient` sees them, while groups join and leave. */
import { RaftError } from '../../../../actors/raftError.js';
import type { ReadOptions } from '../../../../actors/server.js';

export type Method = 'execute' | 'query' | 'watch';
export type Caller = Record<Method, (request: any, options?: ReadOptions) => Promise<any>>;

export interface GroupCallersOptions {
  readonly names: () => readonly string[];
  /** Calls the named group. If it has left, calls another, which redirects to the new owner. */
  readonly call: (
    name: string,
    method: Method,
    request: unknown,
    options?: ReadOptions,
  ) => Promise<unknown>;
  /** Whether a call of this group, whose client was stopped, would get another client. */
  readonly isReplaced: (name: string) => boolean;
}

/** Returns a view of the current groups. A call is repeated if a group's departure has ended it. */
export function groupCallers({
  names,
  call,
  isReplaced,
}: GroupCallersOptions): Record<string, Caller> {
  const methodOf =
    (name: string, method: Method): Caller[Method] =>
    async (request, options) => {
      for (;;) {
        try {
          return await call(name, method, request, options);
        } catch (error) {
          const hasLeft =
            error instanceof RaftError && error.code === 'RAFT_STOPPED' && isReplaced(name);
          if (!hasLeft || (method === 'execute' && error.outcome !== 'notDone')) throw error;
        }
      }
    };
  return new Proxy<Record<string, Caller>>(
    {},
    {
      ownKeys: () => names(),
      getOwnPropertyDescriptor: () => ({ enumerable: true, configurable: true }),
      get: (_, name: string): Caller => ({
        execute: methodOf(name, 'execute'),
        query: methodOf(name, 'query'),
        watch: methodOf(name, 'watch'),
      }),
    },
  );
}
