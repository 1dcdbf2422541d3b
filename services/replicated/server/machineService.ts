/**
 * Replicated machines as the service of a process's groups. Commands, queries and results are the
 * same JSON as under `createServer`, so native clients need nothing else. The few binary requests
 * come from other processes and start with a byte that no JSON text starts with.
 */

import { toBytesStateMachine } from '../../../actors/applying/bytesStateMachine.js';
import type { Slicing, Steps } from '../../../actors/applying/slicing.js';
import { type Codec, jsonCodec } from '../../../actors/applying/stateMachine.js';
import { ownFeatureLevel } from '../../../actors/capabilities.js';
import { RaftError } from '../../../actors/raftError.js';
import { encodeDeferred } from '../../../actors/wire/rawJson.js';
import { encoder } from '../../../actors/wire/utf8.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { adminFrontEnd } from '../../platform/host/adminFrontEnd.js';
import { errorTextOf } from '../../platform/host/connections/commandOutcome.js';
import type { GroupServer } from '../../platform/host/group/groupServer.js';
import type { GroupHooks } from '../../platform/host/group/groupStateMachine.js';
import type { GroupService, GroupStore, GroupStoreHost } from '../../platform/host/groupService.js';
import { decodeHealth, encodeHealthQuery } from '../../platform/redis/protocol/groupHealth.js';
import { replyType } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { groupNumber } from '../../platform/sharding/admin/groupName.js';
import { withoutStamp } from '../../platform/sharding/admin/identityStamp.js';
import type { AdminCodec } from '../../platform/sharding/admin/storeAccess.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import type { ProbeDestination } from '../../platform/sharding/shards/moves/destinations.js';
import { jsonShardCodec } from '../../platform/sharding/shards/shardCodec.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { jsonTransactionCodec } from '../../platform/sharding/transactions/transactionCodec.js';
import type { Instances } from '../instances.js';
import type { CommandPort } from '../leader/activities/workerPort.js';
import { type ChartsInUse, describeMismatch } from '../log/sharding/chartsInUse.js';
import { shardCount } from '../model/state/shardMapping.js';

const opcodes = { stamp: 1, count: 3, sizes: 4 } as const;

/** JSON, except that stamps are skipped and encoded replies pass through. */
const codec: Codec = {
  encode: (value) => (value instanceof Uint8Array ? value : jsonCodec.encode(value)),
  decode: (bytes) => jsonCodec.decode(withoutStamp(bytes, opcodes.stamp)),
};

const controlPrefix = encoder.encode('{"@shards":');

const isError = (reply: Uint8Array): boolean => reply[0] === replyType.error;

/** Returns undefined for an error, and for the reply of a group that hosts keys. */
function resultOf(reply: unknown): any {
  try {
    return isError(reply as Uint8Array) ? undefined : jsonCodec.decode(reply as Uint8Array);
  } catch {
    return undefined;
  }
}

function readControl(command: Uint8Array): ReturnType<AdminCodec['readOrder']> {
  // The prefix spares every other command a second parse.
  for (let offset = 0; offset < controlPrefix.length; offset++)
    if (command[offset] !== controlPrefix[offset]) return undefined;
  return jsonShardCodec.readOrder(jsonCodec.decode(command));
}

const adminCodec: AdminCodec = {
  order: (command) => jsonCodec.encode(jsonShardCodec.order(command)),
  readOrder: readControl,
  statusQuery: jsonCodec.encode(jsonShardCodec.statusQuery),
  isStatusQuery: (query) => jsonShardCodec.isStatusQuery(jsonCodec.decode(query as Uint8Array)),
  answer: (result) => jsonCodec.encode(result),
  readAnswer: resultOf,
  transactions: {
    order: (command) => jsonCodec.encode(jsonTransactionCodec.order(command)),
    readOrder: (command) => jsonTransactionCodec.readOrder(jsonCodec.decode(command)) as never,
    answer: (result) => jsonCodec.encode(jsonTransactionCodec.answer(result)),
    readAnswer: (reply) => jsonTransactionCodec.readAnswer(resultOf(reply)) as never,
  },
  slotCount: shardCount,
  countQuery: Uint8Array.of(opcodes.count),
  readCount: (reply) => Number(resultOf(reply)),
  sizesQuery: (ranges) => Uint8Array.from([opcodes.sizes, ...jsonCodec.encode(ranges)]),
  readSizes: resultOf,
  readError: errorTextOf,
};

export function machineService(createInstances: (serverId: ServerId) => Instances): GroupService {
  return {
    backup: { service: 'program', hasMachines: true },
    isThrifty: true,
    codec: adminCodec,
    stampOpcode: opcodes.stamp,
    frontEnd: adminFrontEnd(
      'this server hosts machines, not keys; this port serves only administration',
    ),
    // The leader raises the kind if the state machine requires it.
    encodeValue: (value) => codec.encode(value),
    encodeCachedValue: (value) =>
      value instanceof Object && !(value instanceof Uint8Array)
        ? encodeDeferred(value)
        : codec.encode(value),
    createStore: (host) => createStore(createInstances(host.serverId), host),
  };
}

function createStore(instances: Instances, host: GroupStoreHost): GroupStore {
  const { group } = host;
  instances.memory = host.memory;
  instances.useJsonResults();
  const isFirst = groupNumber(group) === 1;
  const typed = sharded<any, any, any, any>(instances, {
    group,
    isFirst,
    neighbours: jsonNeighbours(host),
    probe: destinationProbe(instances, host),
  });
  // Monitoring reads members of the typed machine that the adapter does not have.
  const stateMachine = {
    ...typed,
    ...toBytesStateMachine(typed, codec),
    slicing: moveSlicing(instances),
  } as GroupStore['stateMachine'];
  const hooks: GroupHooks = {
    answerQuery(query) {
      if (query[0] === opcodes.count) return jsonCodec.encode(instances.size.instances);
      // A joining server asks for the plan before it knows what the cluster hosts.
      if (slotCodec.isStatusQuery(query)) return slotCodec.answer(typed.shardStatus());
      if (query[0] !== opcodes.sizes) return undefined;
      const ranges = jsonCodec.decode(query.subarray(1)) as readonly Shards[];
      return jsonCodec.encode(ranges.map((range) => instances.measure(range)));
    },
    startWatch: (query, answer, fail) => stateMachine.watch!(query, answer, fail),
  };
  return {
    stateMachine,
    hooks: [hooks],
    health: () => instances.chartsInUse(),
    peek: (query) => codec.encode(stateMachine.query!(query)),
    heldBytes: () => instances.usage.heldBytes,
    heapBytes: () => instances.usage.heapBytes,
    whenFull: () => `new work is refused; ${instances.describeUsage()}`,
    counts: () => ({ keys: instances.size.instances, expires: 0 }),
  };
}

/** A group with fewer instances drops any of its shards well within a heartbeat. */
const slowDropInstancesMin = 5_000;

/**
 * One entry installs or drops all instances of a move, which can outlast an election timeout. As a
 * long entry, it blocks all servers at the same time, and they extend their timeouts.
 */
function moveSlicing(instances: Instances): Slicing<Uint8Array, unknown> {
  function* announce(): Steps<void> {
    yield;
  }
  return {
    prepare(bytes) {
      const command = bytes && readControl(bytes);
      const isLong =
        command?.order === 'decide'
          ? command.pieces > 1
          : command?.order === 'end' && instances.size.instances >= slowDropInstancesMin;
      return isLong ? announce() : undefined;
    },
    read: () => undefined,
  };
}

/** Asks a destination for its free memory and its charts. Timers keep their deadlines in a move. */
function destinationProbe(instances: Instances, host: GroupStoreHost): ProbeDestination {
  return (destination, done) =>
    host.neighbours.connectionTo(destination).query(encodeHealthQuery(host.group), (outcome) => {
      if (outcome.type !== 'done') return done(undefined);
      const { room, service, featureLevel = 0 } = decodeHealth(outcome.value);
      // A leader of release 0.8.0 reports 0 until all its members have connected.
      const level = featureLevel || ownFeatureLevel;
      const obstacleFor = (): string | undefined => {
        const theirs = service as ChartsInUse | undefined;
        const needed = instances.prerequisiteOf()?.level;
        if (needed !== undefined && level < needed)
          return `${destination} needs feature level ${needed} for the shards; finish the upgrade`;
        const mismatch = describeMismatch(instances.chartsInUse(), theirs);
        return mismatch && `${destination} has ${mismatch}; finish the deploy or the upgrade`;
      };
      done({ room, obstacleFor, isVolatile: true });
    });
}

/** Returns a port to a hosted group's leader. It has no session, so commands must be idempotent. */
export function commandPortOf(group: Pick<GroupServer, 'execute'>): CommandPort {
  return {
    execute: (command, done) =>
      group.execute(jsonCodec.encode(command), (outcome) =>
        done(outcome.type === 'done' ? resultOf(outcome.value) : undefined),
      ),
  };
}

/** Sends commands to other groups. An error that a group throws, such as a redirect, rejects. */
function jsonNeighbours({ neighbours, platform }: GroupStoreHost) {
  return {
    execute: (group: string, command: unknown): Promise<unknown> =>
      platform.createPromise((resolve, reject) => {
        neighbours.connectionTo(group).execute(jsonCodec.encode(command), (outcome) => {
          if (outcome.type !== 'done')
            reject(
              new RaftError('RAFT_TIMEOUT', outcome.type, `group ${group}: ${outcome.reason}`),
            );
          else if (isError(outcome.value)) reject(new Error(errorTextOf(outcome.value)));
          else {
            const result: unknown = resultOf(outcome.value);
            if (result === undefined) reject(new Error(`group ${group} hosts no machines`));
            else resolve(result);
          }
        });
      }),
  };
}
