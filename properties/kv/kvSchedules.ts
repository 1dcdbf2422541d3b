/**
 * Generates schedules for the key-value service. A request of such a schedule is a pipeline: a list
 * of command lines, as described in `kvCommands.ts`. Each run uses a few of the commands and keys.
 */
import * as fc from 'fast-check';
import { groupName } from '../../services/kv/hosting/groupName.js';
import { slotCount } from '../../services/kv/store/keySlot.js';
import type { ShardsEvent } from '../../services/shards/planning/nextConfiguration.js';
import type { FaultKind } from '../../sim/faults/fault.js';
import { serverAddresses } from '../../sim/groups/groupPlacement.js';
import type { GroupLoadItem, GroupsSchedule } from '../../sim/groups/groupsSchedule.js';
import { type ClusterFaults, clusterFaults, draftTime } from '../shards/clusterFaults.js';
import { backupRequest } from './kvBackups.js';
import { kvCommands } from './kvCommands.js';
import { slotOfKey } from './kvHistory.js';

export type Pipeline = readonly string[];
export type KvSchedule = GroupsSchedule<Pipeline>;

export interface KvScheduleOptions {
  /** The number of groups (default 3). */
  readonly groups?: number | undefined;
  /** The group sizes to choose from (default: mostly 3). */
  readonly servers?: readonly number[] | undefined;
  /** The allowed fault kinds. If set, no group is lost or cut off, and clocks have no skew. */
  readonly faults?: readonly FaultKind[] | undefined;
}

/** The keys that may replace each placeholder in a command's form. */
const keyPools: Readonly<Record<string, readonly string[]>> = {
  key: ['a', 'b', '{b}2', 'c', 'd', '{a}2'],
  // WATCH uses none of these, because a watched key may expire between its check and EXEC.
  volatile: ['t', '{b}t'],
  counter: ['n', '{a}n'],
};

const clientCount = 6;
/** The operator's client number. */
const operator = 9;

const forms = Object.entries(kvCommands).flatMap(([name, command]) =>
  command.forms.map((form) => `${name} ${form}`),
);
const readForms = forms.filter((form) => !kvCommands[form.split(' ')[0]!]!.isWrite);

/** The kinds of request. `watch` is a pair of requests: WATCH, and later a transaction. */
const shapes = [
  ...(['pipeline', 'pipeline', 'pipeline', 'pipeline', 'reads', 'transaction', 'watch'] as const),
  ...(['KEYS *', 'SCAN', 'FLUSHALL', 'READONLY'] as const),
];

function arbitraryRequest() {
  return fc.record({
    time: draftTime(),
    client: fc.nat(clientCount - 1),
    /** The seed for all further random choices. */
    choices: fc.noBias(fc.integer({ min: 1, max: 2 ** 31 - 2 })),
    length: fc.constantFrom(1, 1, 2, 3, 4, 6),
  });
}

function arbitraryWorkload() {
  return fc.record({
    forms: fc.subarray(forms, { minLength: 2, maxLength: 12 }),
    shapes: fc.subarray(shapes, { minLength: 1, maxLength: shapes.length - 2 }),
    keyCount: fc.constantFrom(2, 3, 4, 6),
    /** The sizes of the large values, if there are any. */
    fillerBytes: fc.constantFrom(0, 0, 0, 0, 0, 5_000, 5_000, 70_000, 300_000),
    buffers: fc.constantFrom({}, { bufferBytes: 16 }, { bufferBytes: 1_024 }),
    slices: fc.constantFrom({}, { sliceKeys: 2 }),
    /** How many groups run in the first group's processes. The others have their own processes. */
    together: fc.constantFrom(99, 99, 1, 2),
    requests: fc.array(arbitraryRequest(), { minLength: 20, maxLength: 70, size: 'max' }),
  });
}

type Workload = ReturnType<typeof arbitraryWorkload> extends fc.Arbitrary<infer T> ? T : never;

export function kvSchedules(options: KvScheduleOptions = {}): fc.Arbitrary<KvSchedule> {
  const { groups: groupCount = 3, servers, faults } = options;
  const groups = Array.from({ length: groupCount }, (_, n) => groupName('main', n + 1));
  const busyShards = Object.values(keyPools).flat().map(slotOfKey);
  const shards = { shardCount: slotCount, busyShards };
  return fc
    .tuple(
      clusterFaults({ groups, servers, faults, ...shards, mayRecover: true }),
      arbitraryWorkload(),
    )
    .map(([{ schedule, planEvents, timeOf }, workload]) => {
      const { together, buffers, slices } = workload;
      const sites = [groups.slice(0, together), ...groups.slice(together).map((name) => [name])];
      const placed = { ...schedule, sites, ...buffers, ...slices };
      const changes = planEvents.map(({ at, event }) => ({
        at,
        client: operator,
        command: [planRequest(placed, event)],
      }));
      const load = [...changes, ...new LoadWriter(workload, timeOf).write()];
      return { ...placed, load: load.sort((a, b) => a.at - b.at) };
    });
}

/** Returns the operator's request for a change of the plan, with the addresses of new groups. */
function planRequest(schedule: Omit<KvSchedule, 'load'>, event: ShardsEvent): string {
  const fullEvent = event.type === 'join' ? joinOf(schedule, Object.keys(event.groups)) : event;
  return `RAFTCHART PLAN ${JSON.stringify(fullEvent)}`;
}

/** Returns the event by which groups join with their addresses. */
export function joinOf(
  schedule: Omit<KvSchedule, 'load'>,
  groups: readonly string[],
): Extract<ShardsEvent, { type: 'join' }> {
  const withAddresses = (group: string) => [group, Object.values(serverAddresses(schedule, group))];
  return { type: 'join', groups: Object.fromEntries(groups.map(withAddresses)) };
}

/** Turns drawn requests into command lines. */
class LoadWriter {
  readonly #workload: Workload;
  readonly #timeOf: ClusterFaults['timeOf'];
  #choices = 1;
  #valueCount = 0;
  #largeCount = 0;

  constructor(workload: Workload, timeOf: ClusterFaults['timeOf']) {
    this.#workload = workload;
    this.#timeOf = timeOf;
  }

  write(): GroupLoadItem<Pipeline>[] {
    return this.#workload.requests.flatMap((request) => [
      ...this.#itemsOf(request),
      ...this.#backupsAt(request),
    ]);
  }

  /** Starts a backup along with some requests, so that it meets the same faults and moves. */
  #backupsAt({ time, client }: Workload['requests'][number]): GroupLoadItem<Pipeline>[] {
    if (this.#below(12) > 0) return [];
    const abort = this.#below(5) === 0 && { abortAfterMs: this.#pick([2, 10, 30]) };
    return [{ at: this.#timeOf(time), client, command: [backupRequest], ...abort }];
  }

  #itemsOf(request: Workload['requests'][number]): GroupLoadItem<Pipeline>[] {
    const { time, client, length } = request;
    this.#choices = request.choices;
    const at = this.#timeOf(time);
    const item = (command: Pipeline) => ({
      at,
      client,
      command,
      ...(this.#below(20) === 0 && { abortAfterMs: this.#pick([2, 10, 200]) }),
      ...(this.#below(8) === 0 && { stallMs: this.#pick([5, 30]) }),
    });
    const commands = (count: number, allowed = this.#workload.forms) =>
      Array.from({ length: count }, () => this.#fill(this.#pick(allowed)));
    const transaction = () => ['MULTI', ...commands(Math.min(length + 1, 4)), 'EXEC'].join('; ');
    const shape = this.#pick([...this.#workload.shapes, 'pipeline', 'pipeline', 'reads'] as const);
    switch (shape) {
      case 'pipeline':
        return [item(commands(length))];
      case 'reads':
        return [item(commands(length, readForms))];
      case 'transaction':
        return [item([...commands(this.#below(2)), transaction(), ...commands(this.#below(2))])];
      case 'watch': {
        const watch = item([this.#fill(this.#pick(['WATCH key', 'WATCH key key']))]);
        return [watch, { at: at + this.#pick([0, 10, 40]), client, command: [transaction()] }];
      }
      case 'READONLY':
        // A cluster-aware connection lists only some keys, so a dedicated client sends READONLY.
        return [{ ...item([shape, ...commands(length)]), client: clientCount }];
      default:
        return [item([...commands(this.#below(2)), shape])];
    }
  }

  #fill(form: string): string {
    const { keyCount, fillerBytes } = this.#workload;
    const fillWord = (word: string) => {
      if (word === 'ttl') return String(this.#pick([3, 10, 30, 100, 400]));
      if (word !== 'value') return this.#pick(keyPools[word]?.slice(0, keyCount) ?? [word]);
      const isLarge = fillerBytes > 0 && this.#below(3) === 0 && ++this.#largeCount <= 5;
      return `v${++this.#valueCount}.${isLarge ? `<${fillerBytes}>` : ''}`;
    };
    return form.split(' ').map(fillWord).join(' ');
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#below(items.length)]!;
  }

  /** Returns the next number of a Lehmer generator, reduced to below `bound`. */
  #below(bound: number): number {
    this.#choices = (this.#choices * 48_271) % 2_147_483_647;
    return this.#choices % bound;
  }
}
