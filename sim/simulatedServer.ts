/** Defines how faults and clients see a simulated server, and finds a fault's target. */
import type { ServerActor } from '../actors/serverActor.js';
import { maxOf } from '../machines/basics/arrays.js';
import { roleOf } from '../machines/server.js';
import type { ServerId } from '../machines/state/entry.js';
import type { DiskImage } from './disks/diskPolicies.js';
import type { Deed, Target } from './faults/fault.js';
import type { Operation } from './run.js';

export interface SimulatedServer<C = any, R = any> {
  readonly number: number;
  readonly id: ServerId;
  /** The server's actor; undefined while the server is down. */
  readonly actor: ServerActor | undefined;
  /** Whether the process is paused. It may resume later. */
  readonly isPaused: boolean;
  readonly disk: { image(): DiskImage };
  /** Calls `run` in the server's process: at once, or later if the process is paused or slowed. */
  whenRunning(run: () => void): void;
  /** The last log index known to be durable on this server. */
  readonly durableIndex: number;
  /** Client operations that are pending in this process. */
  readonly waiting: Set<Operation<C, R>>;
}

/** Returns the leader with the highest term, if any. */
export function leaderOf<S extends SimulatedServer>(servers: readonly S[]): S | undefined {
  let leader: S | undefined;
  for (const server of servers) {
    if (!server.actor?.isLeader) continue;
    if (leader === undefined || termOf(server) > termOf(leader)) leader = server;
  }
  return leader;
}

/** Returns the server that currently matches a fault's target, if any. */
export function resolveTarget<S extends SimulatedServer>(
  servers: readonly S[],
  target: Exclude<Target, Deed> | undefined,
): S | undefined {
  if (typeof target === 'number') return servers[target % servers.length];
  switch (target) {
    case 'leader':
      return leaderOf(servers);
    case 'follower':
      return followersOf(servers)[0];
    case 'candidate':
      return servers.find((server) => /candidate/iu.test(roleOfServer(server) ?? ''));
    case 'upToDate':
      return mostUpToDate(servers)[0];
    case 'onlyUpToDate': {
      const [bestFollower, ...others] = mostUpToDate(servers);
      return others.length === 0 ? bestFollower : undefined;
    }
    default:
      return undefined;
  }
}

function followersOf<S extends SimulatedServer>(servers: readonly S[]): S[] {
  return servers.filter((server) => server.actor?.snapshot && !server.actor.isLeader);
}

function roleOfServer({ actor }: SimulatedServer): string | undefined {
  const snapshot = actor?.snapshot;
  return snapshot === undefined ? undefined : roleOf(snapshot);
}

/** Returns the running non-leaders with the longest log. */
function mostUpToDate<S extends SimulatedServer>(servers: readonly S[]): S[] {
  const followers = followersOf(servers);
  const lastIndex = ({ actor }: S) => actor!.snapshot!.context.log.lastIndex;
  const highestLastIndex = maxOf(followers.map(lastIndex));
  return followers.filter((server) => lastIndex(server) === highestLastIndex);
}

function termOf({ actor }: SimulatedServer): number {
  return actor?.snapshot?.context.currentTerm ?? 0;
}
