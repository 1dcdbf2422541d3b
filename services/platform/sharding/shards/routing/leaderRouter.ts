/** The router with which a group's leader sends its state machine's commands to other groups. */
import type { Clock } from '../../../../../actors/time/clock.js';
import { parseRedirect, type Shardable, type ShardObjection } from '../../shardable/shardable.js';
import type { ShardNeighbours } from '../planning/planExchange.js';
import type { ShardStatus } from '../shardStatus.js';
import type { Settled } from './routedCall.js';
import { RoutingTable } from './routingTable.js';
import { ShardRouter } from './shardRouter.js';

export interface LeaderRouterOptions<C> {
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'shardsOf'>;
  readonly neighbours: ShardNeighbours<C>;
  readonly clock: Clock;
  readonly status: () => ShardStatus;
  /** Returns the group to which this group redirects requests for a shard, or '' if none. */
  readonly redirectTargetOf: (shard: number) => string;
}

/** The arguments of `Shardable.whenRouting`. */
export interface LeaderRouter<C> {
  (command: C, done: (isApplied: boolean, result?: unknown) => void, group?: string): void;
  readonly groupOf: (shard: number) => string | undefined;
}

const timeoutMs = 1_000;

function redirectOf(outcome: Settled): ShardObjection | undefined {
  return 'error' in outcome ? parseRedirect(outcome.error ?? {}) : undefined;
}

/** Returns a function that executes a command in the other group that owns its shards. */
export function leaderRouter<C>(options: LeaderRouterOptions<C>): LeaderRouter<C> {
  const { group, machine, neighbours, clock, status, redirectTargetOf } = options;
  const hosted = [{ name: group, serverId: '', shardStatus: status, leaderId: () => '' }];
  const routingTable: RoutingTable = new RoutingTable({
    hosted,
    defaultGroup: () => group,
    // No request goes to this group, so the table would miss a cycle that passes through it.
    onMoved: (shard, to, isCycle) => {
      const next = to === group && !isCycle ? redirectTargetOf(shard) : group;
      if (next !== group) routingTable.learnRedirect({ why: 'moved', shard, to: next });
    },
  });
  const targetOf = (owner: string, shard: number): string =>
    owner === group ? redirectTargetOf(shard) : owner;
  const execute = (
    target: string,
    message: C,
    shards: readonly number[],
    done: (outcome: Settled) => void,
  ): void => {
    if (target === '') return done({ error: new Error('no other group is known to own it') });
    const onError = (error: unknown) => {
      // The target may be gone. Route the retry via this group, which may know a newer owner.
      if (parseRedirect(error ?? {}) === undefined)
        for (const shard of shards) routingTable.learnOwner(shard, group);
      done({ error });
    };
    // Do not use `await`: the simulator passes a thenable, and cannot schedule native promises.
    try {
      neighbours.execute(target, message).then((value) => done({ value }), onError);
    } catch (error) {
      onError(error);
    }
  };
  const router = new ShardRouter<C, Settled>({
    routingTable,
    clock,
    timeoutMs,
    redirectOf,
    send: (to, { message, shards }, done) =>
      execute(targetOf(to, shards[0]!), message, shards, done),
  });
  const route = (...[message, onEnd, target]: Parameters<LeaderRouter<C>>): void => {
    const accessed = machine.shardsOf(message);
    const shards = accessed === 'all' || accessed.length === 0 ? [0] : accessed;
    const done = (outcome: Settled): void => {
      if (!('error' in outcome)) onEnd(true, outcome.value);
      else if (Object(outcome.error).code === 'RAFT_TIMEOUT') onEnd(false, outcome.error);
      else onEnd(false);
    };
    if (target === undefined) return router.route({ kind: 'execute', message, shards, done });
    execute(target, message, shards, (outcome) => {
      // The caller retries, and `groupOf` must then return the new owner.
      const redirect = redirectOf(outcome);
      if (redirect !== undefined) routingTable.learnRedirect(redirect);
      done(outcome);
    });
  };
  route.groupOf = (shard: number): string | undefined => {
    const owner = routingTable.groupOf(shard);
    return routingTable.isMoving(shard) ? undefined : targetOf(owner, shard) || undefined;
  };
  return route;
}
