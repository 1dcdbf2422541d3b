/**
 * Records how the logs change each key, as the witness of a history of Redis clients.
 *
 * Each group gets one further replica, which applies an entry when the first server has. It applies
 * the commands of a batch one by one, and reads their keys in between. The servers are not touched,
 * and nothing here depends on how a request was routed, split or repeated.
 */

import type { AppliedEntry } from '../../../actors/applying/stateMachine.js';
import { Arguments } from '../../../services/kv/store/commands/arguments.js';
import { storeCommandsByName } from '../../../services/kv/store/commands/commandTable.js';
import { decodeLimited } from '../../../services/kv/store/entryLimits.js';
import { operation } from '../../../services/kv/store/kvCommand.js';
import { shardableKvStateMachine } from '../../../services/kv/store/kvStore.js';
import { slotsOf, transactionCommands } from '../../../services/kv/store/slots.js';
import type { GroupService } from '../../../services/platform/host/groupService.js';
import { CommandReader } from '../../../services/platform/redis/protocol/commandEncoding.js';
import type { Caller } from '../../../services/platform/redis/protocol/encodedCommand.js';
import { FieldReader } from '../../../services/platform/redis/protocol/fields.js';
import { ok, type Reply, replyType } from '../../../services/platform/redis/protocol/reply.js';
import { slotCodec } from '../../../services/platform/redis/protocol/slotCodec.js';
import { ReplyWriter } from '../../../services/platform/redis/respReply.js';
import { groupNumber } from '../../../services/platform/sharding/admin/groupName.js';
import type { Shards } from '../../../services/platform/sharding/shardable/shardRanges.js';
import {
  type ShardedStateMachine,
  sharded,
} from '../../../services/platform/sharding/shards/sharded.js';
import type { AppliedInGroup } from '../../../sim/groups/groupsLaw.js';
import type { Change, Commit } from '../../../sim/linearizability/witness.js';
import { CommitRecorder, transactionOf } from '../shards/commitRecorder.js';
import { labelOf, missingLabel, stringLabelOf } from './keyLabels.js';
import { keysOf, kvCommands } from './kvCommands.js';
import { slotOfKey } from './kvHistory.js';
import type { Words } from './model/command.js';
import { pairsOf } from './model/values.js';
import { abbreviated, ReplyParser, type RespValue } from './respClient.js';

type Store = ReturnType<typeof shardableKvStateMachine>;

interface Replica {
  readonly store: Store;
  readonly machine: ShardedStateMachine<Uint8Array, Reply, Uint8Array, Reply>;
  /** Owning a slot is not enough: a recovered group may own slots that have since moved away. */
  readonly serves: (slot: number) => boolean;
}

interface KeyRecord {
  readonly key: string;
  readonly slot: number;
  label: string;
  /** The time to live that the key was last given, in ms, while it has an expiry. */
  ttlMs?: number | undefined;
}

export class KeyChanges {
  readonly #recorder: CommitRecorder;
  readonly #replicas = new Map<string, Replica>();
  readonly #lostGroups = new Set<string>();
  readonly #keys = new Map<string, KeyRecord>();
  /** The pairs of a key and a value that a later pair of the same MSET overwrites. */
  readonly #overwrittenPairs = new Set<string>();
  /** For each group, the command that one of its servers has applied last, and its reply. */
  readonly #latestCalls = new Map<string, readonly [Uint8Array, AppliedEntry, Reply]>();
  #transaction: string | undefined;

  constructor(clock: { readonly nowMs: number }) {
    this.#recorder = new CommitRecorder(clock);
  }

  /** Returns `service` with stores whose changes are recorded. */
  observe(service: GroupService): GroupService {
    const createStore: GroupService['createStore'] = (host) => {
      const { stateMachine, ...rest } = service.createStore(host);
      const apply = (command: Uint8Array, entry: AppliedEntry): Reply => {
        const reply = stateMachine.apply(command, entry);
        this.#latestCalls.set(host.group, [command, entry, reply]);
        return reply;
      };
      return { ...rest, stateMachine: { ...stateMachine, apply } };
    };
    return { ...service, createStore };
  }

  get commits(): readonly Commit[] {
    return this.#recorder.commits;
  }

  /** Starts to follow the keys of these commands, before they are sent. */
  follow(commands: readonly Words[]): void {
    for (const key of keysOf(commands))
      if (!this.#keys.has(key))
        this.#keys.set(key, { key, slot: slotOfKey(key), label: missingLabel });
    for (const [name, ...args] of commands) {
      const pairs = name === 'MSET' ? pairsOf(args) : [];
      const lastValues = new Map(pairs);
      for (const [key, value] of pairs)
        if (lastValues.get(key) !== value) this.#overwrittenPairs.add(`${key} ${value}`);
    }
  }

  /** Stops following the keys that may be lost with a group. */
  onLoss(group: string, lostKeys: Iterable<string>): void {
    for (const key of lostKeys) this.#keys.delete(key);
    this.#lostGroups.add(group);
    this.#recorder.forget(group);
  }

  /** Must be called once for each entry, when the first server has applied it. */
  onApplied({ group, index, bytes, stampMs, machine: applied }: AppliedInGroup): void {
    const { store, machine, serves } = this.#replicas.get(group) ?? this.#createReplica(group);
    if (this.#lostGroups.delete(group))
      return machine.restore(Array.from(applied.snapshot(), (chunk) => chunk.slice()));
    const [command, entry] = this.#latestCalls.get(group) ?? [];
    if (entry?.index === index) {
      this.#transaction = transactionOf(group, slotCodec.transactions!.readOrder(command!));
      store.useLimits(decodeLimited(bytes!)?.limits, index);
      machine.apply(command!, entry);
      store.useLimits(undefined);
    } else machine.tick!(stampMs!, index);
    const expiring = [...this.#keys.values()].filter(({ ttlMs }) => ttlMs !== undefined);
    const served = expiring.filter(({ slot }) => serves(slot));
    this.#recorder.add(expire(store, served));
  }

  #createReplica(group: string): Replica {
    const store = shardableKvStateMachine(groupNumber(group));
    const apply = (command: Uint8Array, entry: AppliedEntry): Reply => {
      if (command[0] !== operation.batch) return this.#apply(replica, command, entry);
      for (const part of fieldsOf(command).slice(0, this.#executedCount(group)))
        this.#apply(replica, part, entry);
      return ok;
    };
    const neighbours = { execute: () => Promise.reject(new Error('this replica never leads')) };
    const options = { group, isFirst: groupNumber(group) === 1, neighbours, codec: slotCodec };
    let serves: Replica['serves'];
    const whenServing: Store['whenServing'] = (servesSlot, servesAllSlots) => {
      serves = servesSlot;
      store.whenServing!(servesSlot, servesAllSlots);
    };
    const machine = sharded({ ...store, apply, whenServing }, options);
    const replica: Replica = { store, machine, serves: (slot) => serves(slot) };
    this.#replicas.set(group, replica);
    return replica;
  }

  /** A batch ends early once it has used its budget. Only the commands with a reply have run. */
  #executedCount(group: string): number | undefined {
    const [command, , reply] = this.#latestCalls.get(group)!;
    if (command[0] !== operation.batch || reply[0] !== replyType.array) return undefined;
    return remainingFields(new FieldReader(reply, 1)).length;
  }

  #apply({ store, machine }: Replica, command: Uint8Array, entry: AppliedEntry): Reply {
    const slots = slotsOf(command);
    const records = [...this.#keys.values()].filter(({ slot }) =>
      slots === 'all' ? contains(machine.shardStatus().owned, slot) : slots.includes(slot),
    );
    const keys = records.map(({ key }) => key);
    if (this.#transaction !== undefined) this.#recorder.absorb(this.#transaction, keys);
    store.tick(entry.at, entry.index);
    this.#recorder.add(expire(store, records), this.#transaction);
    const expiriesMs = records.map(({ key, ttlMs }) => ttlMs && expiryOf(store, key));
    const reply = store.apply(command, entry);
    const isMset = command[0] === operation.setAll && reply[0] === replyType.status;
    const hasRun = reply[0] !== replyType.error && reply[0] !== replyType.nilArray;
    const changes = isMset ? this.#changesOfMset(command) : [];
    for (const [n, record] of records.entries()) {
      const expiryMs = expiryOf(store, record.key);
      // A new time to live can end at the same moment as the previous one.
      const isRenewed = hasRun && expiryMs !== undefined && setsExpiry(command, record.key);
      if (isRenewed || expiryMs !== expiriesMs[n])
        record.ttlMs = expiryMs && expiryMs - Math.floor(entry.at);
      const label = labelOf(record.key, (words) => read(store, words), record.ttlMs);
      if (label !== record.label) changes.push(relabel(record, label));
    }
    this.#recorder.add(changes, this.#transaction);
    return reply;
  }

  /** Returns a change for each pair, because the router merges the MSETs of several clients. */
  #changesOfMset(command: Uint8Array): Change[] {
    const words = fieldsOf(command).map((field) => abbreviated(field));
    return pairsOf(words).flatMap(([key, value]) => {
      const [record, label] = [this.#keys.get(key), stringLabelOf(value)];
      if (record === undefined || record.label === label) return [];
      return this.#overwrittenPairs.has(`${key} ${value}`) ? [] : relabel(record, label);
    });
  }
}

const contains = (ranges: readonly Shards[], slot: number): boolean =>
  ranges.some(({ first, last }) => first <= slot && slot <= last);

function relabel(record: KeyRecord, label: string): Change {
  record.label = label;
  return { part: record.key, label };
}

/** Returns a change for each of the keys that has expired. */
function expire(store: Store, records: readonly KeyRecord[]): Change[] {
  return records.flatMap((record) => {
    if (record.ttlMs === undefined || read(store, ['EXISTS', record.key]) === 1) return [];
    record.ttlMs = undefined;
    return relabel(record, missingLabel);
  });
}

function expiryOf(store: Store, key: string): number | undefined {
  const ms = store.dueMs() === undefined ? -1 : (read(store, ['PEXPIRETIME', key]) as number);
  return ms < 0 ? undefined : ms;
}

function setsExpiry(command: Uint8Array, key: string): boolean {
  const [opcode] = command;
  if (opcode === operation.transaction)
    return transactionCommands(command).some((part) => setsExpiry(part, key));
  if (opcode !== operation.expire && opcode !== operation.set) return false;
  const [name, ...rest] = fieldsOf(command);
  return abbreviated(name!) === key && (opcode === operation.expire || rest.length > 1);
}

function fieldsOf(command: Uint8Array): Uint8Array[] {
  return remainingFields(new CommandReader(command));
}

function remainingFields(reader: FieldReader): Uint8Array[] {
  const fields: Uint8Array[] = [];
  while (reader.hasMore) fields.push(reader.field());
  return fields;
}

const caller: Caller = {
  nowMs: () => 0,
  random: () => 0,
  ownSlots: () => undefined,
  aclRules: () => undefined,
  isMemoryFull: () => false,
};
const writer = new ReplyWriter();

/** Returns the reply that a client would get to a read. */
function read(store: Store, words: Words): RespValue {
  const name = words[0] === 'XINFO' ? `XINFO|${words[1]}` : words[0]!;
  const command = storeCommandsByName.get(name.toLowerCase())!;
  writer.write(store.query(command.encode(Arguments.fromWords(words), caller) as Uint8Array), 2);
  const parser = new ReplyParser();
  const [reply] = writer.take().flatMap((chunk) => parser.push(chunk));
  return kvCommands[words[0]!]?.normalize?.(reply!) ?? reply!;
}
