/** The key-value store as the service of a process's groups. */

import type { GroupService, GroupStore, GroupStoreHost } from '../../platform/host/groupService.js';
import { reservedOpcodes } from '../../platform/redis/protocol/commandEncoding.js';
import { decodeHealth, encodeHealthQuery } from '../../platform/redis/protocol/groupHealth.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { workMeter } from '../../platform/redis/protocol/workMeter.js';
import { groupNumber } from '../../platform/sharding/admin/groupName.js';
import { rangeContaining } from '../../platform/sharding/shardable/shardRanges.js';
import type { ProbeDestination } from '../../platform/sharding/shards/moves/destinations.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { isClientWrite } from '../store/commands/commandTraits.js';
import { describeStoreCommand } from '../store/describeCommand.js';
import { defaultEntryLimits, type EntryLimits } from '../store/entryLimits.js';
import { encodeScriptLimit, inheritedFlag } from '../store/groupState/groupSettings.js';
import { bytesCodec, type LimitedStore, shardableKvStateMachine } from '../store/kvStore.js';
import { longWorkMinDefault } from '../store/storeSlicing.js';
import { creationTrackingHooks } from './creationTracking.js';
import { DataCeiling } from './dataCeiling.js';
import { decodeStep, EntryLimiter } from './entryLimiter.js';
import { GrowingEntries } from './growingEntries.js';
import { keyWatchHooks } from './keyWatches.js';
import { kvAdminCodec } from './kvAdminCodec.js';
import { kvFrontEnd } from './kvFrontEnd.js';
import { levelAdoptionHooks } from './levelAdoption.js';
import { messageFeedHooks } from './messageFeed.js';
import { trackScripts } from './scriptTracker.js';
import { SlowCommands } from './slowCommands.js';

export interface StoreTuning {
  /** Overrides the threshold at which the store splits long work into slices. */
  readonly longWorkMin?: number | undefined;
  /** Overrides the limits of log entries. The simulator lowers them, so that scripts reach them. */
  readonly entryLimits?: Partial<EntryLimits> | undefined;
}

/** What the stores of one process share. */
interface Shared {
  readonly tuning: StoreTuning;
  readonly growingEntries: GrowingEntries;
}

/** Returns the service for one process. */
export function kvService(tuning: StoreTuning = {}): GroupService {
  const shared: Shared = { tuning, growingEntries: new GrowingEntries() };
  return {
    backup: { service: 'kv' },
    codec: kvAdminCodec,
    stampOpcode: reservedOpcodes.identityStamp,
    encodeValue: (value) => bytesCodec.encode(value),
    needsSession,
    frontEnd: kvFrontEnd,
    createStore: (host) => createStore(host, shared),
  };
}

function createStore(host: GroupStoreHost, shared: Shared): GroupStore {
  const { group, platform, neighbours, memory, server, propose } = host;
  const store = shardableKvStateMachine(groupNumber(group), shared.tuning.longWorkMin);
  const stateMachine = shardedStore(store, group, neighbours);
  const creationTracking = creationTrackingHooks({ group, store, propose });
  const watchOptions = { store, clock: platform.clock, server };
  const keyWatches = keyWatchHooks((query) => stateMachine.query!(query), watchOptions);
  return {
    stateMachine: withCostControl(stateMachine, store, host, shared),
    watchLocally: keyWatches.watchLocally,
    infoFields: () => ({
      script_steps_max: store.settings()?.scriptStepsMax || defaultEntryLimits.stepsMax,
    }),
    hooks: [
      messageFeedHooks(watchOptions),
      keyWatches,
      levelAdoptionHooks(store, propose),
      creationTracking,
    ],
    limiter: new EntryLimiter({
      store,
      limits: () => shared.tuning.entryLimits,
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

/** Adds what a server does about expensive commands. None of it changes a result. */
function withCostControl(
  machine: GroupStore['stateMachine'],
  store: LimitedStore,
  { group, platform, memory, slowLog, log }: GroupStoreHost,
  { tuning, growingEntries }: Shared,
): GroupStore['stateMachine'] {
  const { clock } = platform;
  const { longWorkMin = longWorkMinDefault } = tuning;
  const slow = new SlowCommands({ group, store, clock, slowLog, log });
  const slicing = machine.slicing!;
  const contentBytes = (): number => store.contentBytes();
  const isOverLimit = (): boolean => memory.maxBytes > 0 && memory.usedBytes > memory.maxBytes;
  // A simulation that counts little work as long also takes snapshots after little work.
  const workFactor = Math.ceil(longWorkMinDefault / longWorkMin);
  return {
    ...machine,
    describeCommand: (command) =>
      machine.describeCommand?.(command) ?? describeStoreCommand(command),
    workSteps: () => workFactor * (workMeter.steps - workMeter.savedSteps),
    apply(command, entry) {
      const startMs = clock.monotonicMs();
      const reply = machine.apply(command, entry);
      slow.onApplied(command, entry.index, startMs);
      return reply;
    },
    query(query) {
      const startMs = clock.monotonicMs();
      const reply = machine.query!(query);
      slow.record(query, startMs);
      return reply;
    },
    slicing: {
      prepare(command, index, at) {
        const steps = slicing.prepare(command, index, at);
        if (steps === undefined || command === undefined) return steps;
        return growingEntries.run(slow.prepare(steps, command, index), contentBytes, isOverLimit);
      },
      read(query, entry) {
        const steps = slicing.read(query, entry);
        return steps && slow.read(steps, query);
      },
    },
  };
}

/** Wraps the store with shard ownership. The first group starts with all slots. */
function shardedStore(
  store: ReturnType<typeof shardableKvStateMachine>,
  group: string,
  neighbours: GroupStoreHost['neighbours'],
) {
  const isFirst = groupNumber(group) === 1;
  const queryHealth: ProbeDestination = (destination, done) =>
    neighbours
      .connectionTo(destination)
      .query(encodeHealthQuery(group), (outcome) =>
        done(outcome.type === 'done' ? decodeHealth(outcome.value) : undefined),
      );
  // A new group inherits the limit on scripts before it gets any slots.
  const probe: ProbeDestination = (destination, done) => {
    const limit = store.settings()?.scriptStepsMax;
    if (!limit) return queryHealth(destination, done);
    neighbours
      .connectionTo(destination)
      .execute(encodeScriptLimit(limit, inheritedFlag), ({ type }) =>
        type === 'done' ? queryHealth(destination, done) : done(undefined),
      );
  };
  return sharded(store, { group, isFirst, neighbours, probe, codec: slotCodec });
}

/**
 * Whether a repeat of the command would take effect again, or would lack the first result. Of a
 * transaction's steps, `begin` and `run` are not idempotent, and `close` returns its results once.
 */
function needsSession(command: Uint8Array): boolean {
  const step = decodeStep(command);
  if (step === undefined) return isClientWrite(command);
  // An empty `run` is a liveness probe.
  if (step.order === 'run') return step.commands.length > 0;
  return step.order === 'begin' || step.order === 'close';
}
