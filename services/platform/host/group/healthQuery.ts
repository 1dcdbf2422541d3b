/**
 * Handles the query for a group's health (`../../redis/protocol/groupHealth.ts`) on the group's
 * leader.
 */
import type { Status } from '../../../../actors/observing/status.js';
import { reservedOpcodes } from '../../redis/protocol/commandEncoding.js';
import { encodeHealth, sourceOfHealthQuery } from '../../redis/protocol/groupHealth.js';
import type { GroupHooks } from './groupStateMachine.js';
import type { MemoryLimit } from './memoryLimit.js';

/** A follower counts as failed once it has not responded to the leader for this many ms. */
const silentMsMin = 2_000;

/** A group of release 0.8.0 moves no collection to a group that omits these fields. */
const checkedByPreviousRelease = { storesCollections: true, storesConsumerGroups: true };

export interface HealthQueryOptions {
  readonly server: () => {
    status(): Pick<Status, 'followers' | 'featureLevel'>;
    wallMs(): number;
  };
  readonly memory: Pick<MemoryLimit, 'freeMemoryFor'>;
  readonly service?: (() => unknown) | undefined;
}

/** Returns the hook that answers the health query. */
export function healthHooks({ server, memory, service }: HealthQueryOptions): GroupHooks {
  const answer = (query: Uint8Array) => {
    const status = server().status();
    const followers = Object.entries(status.followers);
    const silentServers = followers.flatMap(([id, { silentMs }]) =>
      silentMs >= silentMsMin ? [id] : [],
    );
    const responsiveServers = followers
      .map(([id]) => id)
      .filter((id) => !silentServers.includes(id));
    const room = memory.freeMemoryFor(sourceOfHealthQuery(query), responsiveServers);
    // The log's level also holds while a member has not connected.
    const featureLevel = status.featureLevel!.active;
    const health = { wallMs: server().wallMs(), room, silentServers, featureLevel };
    return encodeHealth({ ...health, ...checkedByPreviousRelease, service: service?.() });
  };
  return {
    answerQuery: (query) => (query[0] === reservedOpcodes.health ? answer(query) : undefined),
  };
}
