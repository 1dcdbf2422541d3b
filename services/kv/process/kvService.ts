/** The key-value store as the service of a process's groups. */
import { groupNumber } from '../../sharding/admin/groupName.js';
import { rangeContaining, type Shards } from '../../sharding/shardable/shardRanges.js';
import type { ProbeDestination } from '../../sharding/shards/moves/destinations.js';
import { sharded } from '../../sharding/shards/sharded.js';
import { requestKindOf } from '../store/commands/commandTraits.js';
import { decodeHealth, encodeHealthQuery } from '../store/groupHealth.js';
import { reservedOpcodes } from '../store/kvCommand.js';
import { bytesCodec, shardableKvStateMachine } from '../store/kvStore.js';
import { slotCodec } from '../store/slots.js';
import type { GroupService, GroupStore, GroupStoreHost } from './groupService.js';
import { kvAdminCodec } from './kvAdminCodec.js';
import { creationTrackingHooks } from './server/creationTracking.js';
import { DataCeiling } from './server/dataCeiling.js';
import { EntryLimiter } from './server/entryLimiter.js';
import { keyWatchHooks } from './server/keyWatches.js';
import { messageFeedHooks } from './server/messageFeed.js';
import { trackScripts } from './server/scriptTracker.js';

export const kvService: GroupService = {
  backup: { service: 'kv' },
  codec: kvAdminCodec,
  stampOpcode: reservedOpcodes.identityStamp,
  kindOf: requestKindOf,
  encodeValue: (value) => bytesCodec.encode(value),
  createStore,
};

function createStore(host: GroupStoreHost): GroupStore {
  const { group, platform, neighbours, memory, server, propose } = host;
  const store = shardableKvStateMachine(groupNumber(group), platform.longWorkMin);
  const stateMachine = shardedStore(store, group, neighbours);
  const creationTracking = creationTrackingHooks({ group, store, propose });
  const watchOptions = { store, clock: platform.clock, server };
  return {
    stateMachine,
    hooks: [
      messageFeedHooks(watchOptions),
      keyWatchHooks((query) => stateMachine.query!(query), watchOptions),
      creationTracking,
    ],
    limiter: new EntryLimiter({
      store,
      lowestFeatureLevel: () => server().lowestFeatureLevel(),
      limits: () => platform.entryLimits,
      dataCeiling: new DataCeiling({
        freeBytes: () => memory.leastFreeBytes,
        groupCount: () => memory.groupCountMax,
        contentBytes: () => store.contentBytes(),
        unappliedBytes: () => server().unappliedBytes,
      }),
    }),
    runningScript: trackScripts({
      ...watchOptions,
      ownsSlot: (slot) => rangeContaining(stateMachine.shardStatus().owned, slot) !== undefined,
    }),
    peek: (query) => creationTracking.answerQuery!(query) ?? stateMachine.query!(query),
    heldBytes: () => store.heldBytes(),
    counts: () => store.counts(),
  };
}

/** Wraps the store with shard ownership. The first group starts with all slots. */
function shardedStore(
  store: ReturnType<typeof shardableKvStateMachine>,
  group: string,
  neighbours: GroupStoreHost['neighbours'],
) {
  const isFirst = groupNumber(group) === 1;
  const probe: ProbeDestination = (destination, done) =>
    neighbours.connectionTo(destination).query(encodeHealthQuery(group), (outcome) => {
      if (outcome.type !== 'done') return done(undefined);
      const health = decodeHealth(outcome.value);
      // Refuse a move that the destination cannot finish: it would leave the slots unavailable.
      const tooOldFor = (data: string) =>
        `${destination} has a server that is too old to store ${data}; upgrade it`;
      const obstacleFor = (slots: Shards) => {
        if (health.storesCollections !== true && store.holdsCollections(slots))
          return tooOldFor('collections');
        if (health.storesConsumerGroups !== true && store.holdsConsumerGroups(slots))
          return tooOldFor('consumer groups');
        return undefined;
      };
      done({ ...health, obstacleFor });
    });
  return sharded(store, { group, isFirst, neighbours, probe, codec: slotCodec });
}
