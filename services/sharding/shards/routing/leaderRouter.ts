/** The router with which a group's leader sends its state machine's commands to other groups. */
import type { Clock } from '../../../../actors/time/clock.js';
import { parseRedirect, type Shardable } from '../../shardable/shardable.js';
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

const timeoutMs = 1_000;

/** Returns a function that executes a command in the other group that owns its shards. */
export function leaderRouter<C>(
  options: LeaderRouterOptions<C>,
): (command: C, done: (isApplied: boolean, result?: unknown) => void) => void {
  const { group, machine, neighbours, clock, status, redirectTargetOf } = options;
  const hosted = [{ name: group, serverId: '', shardStatus: status, leaderId: () => '' }];
  const routingTable = new RoutingTable({ hosted, defaultGroup: () => group });
  const router = new ShardRouter<C, Settled>({
    routingTable,
    clock,
    timeoutMs,
    redirectOf: (outcome) => ('error' in outcome ? parseRedirect(outcome.error ?? {}) : undefined),
    send(to, { message, shards }, done) {
      const target = to === group ? redirectTargetOf(shards[0]!) : to;
      if (target === '') return done({ error: new Error('no other group is known to own it') });
      const onError = (error: unknown) => {
        // The target may be gone. Route the retry via this group, which may know a newer owner.
        if (parseRedirect(error ?? {}) === undefined) routingTable.learnOwner(shards[0]!, group);
        done({ error });
      };
      // Do not use `await`: the simulator passes a thenable, and cannot schedule native promises.
      try {
        neighbours.execute(target, message).then((value) => done({ value }), onError);
      } catch (error) {
        onError(error);
      }
    },
  });
  return (message, done) => {
    const shards = machine.shardsOf(message);
    router.route({
      kind: 'execute',
      message,
      shards: shards === 'all' || shards.length === 0 ? [0] : shards,
      done: (outcome) => ('error' in outcome ? done(false) : done(true, outcome.value)),
    });
  };
}
