/**
 * Handles the query for a group's health (`../../redis/protocol/groupHealth.ts`) on the group's
 * leader.
 */
import { supports } from '../../../../actors/capabilities.js';
import type { Status } from '../../../../actors/observing/status.js';
import { reservedOpcodes } from '../../redis/protocol/commandEncoding.js';
import { encodeHealth, sourceOfHealthQuery } from '../../redis/protocol/groupHealth.js';
import type { GroupHooks } from './groupStateMachine.js';
import type { MemoryLimit } from './memoryLimit.js';

/** A follower counts as failed once it has not responded to the leader for this many ms. */
const silentMsMin = 2_000;

export interface HealthQueryOptions {
  readonly server: () => {
    status(): Pick<Status, 'followers'>;
    wallMs(): number;
    lowestFeatureLevel(): number;
  };
  readonly memory: Pick<MemoryLimit, 'freeMemoryFor'>;
  readonly service?: (() => unknown) | undefined;
}

/** Returns the hook that answers the health query. */
export function healthHooks({ server, memory, service }: HealthQueryOptions): GroupHooks {
  const answer = (query: Uint8Array) => {
    const followers = Object.entries(server().status().followers);
    const silentServers = followers.flatMap(([id, { silentMs }]) =>
      silentMs >= silentMsMin ? [id] : [],
    );
    const responsiveServers = followers
      .map(([id]) => id)
      .filter((id) => !silentServers.includes(id));
    const room = memory.freeMemoryFor(sourceOfHealthQuery(query), responsiveServers);
    // The feature level is 0 until all servers have connected. That must not block slot moves.
    const level = server().lowestFeatureLevel();
    const storesCollections = level === 0 || supports(level, 'collections');
    const storesConsumerGroups = level === 0 || supports(level, 'level5Commands');
    const storesPackedIds = level === 0 || supports(level, 'packedIds');
    const wallMs = server().wallMs();
    const health = { wallMs, room, silentServers, storesCollections, storesConsumerGroups };
    return encodeHealth({ ...health, storesPackedIds, featureLevel: level, service: service?.() });
  };
  return {
    answerQuery: (query) => (query[0] === reservedOpcodes.health ? answer(query) : undefined),
  };
}
