/**
 * The random search of replicated actors. Sharded instances exchange messages, invoke children, run
 * activities and are upgraded twice, under the faults and moves of `raftchart simulate --groups`.
 * It runs on `playActors`, as the search of a user's machines does.
 *
 * Parts:
 * - `messagingMachines.ts`: the machines, in three versions.
 * - `hazards.ts`: slow and endless steps, and the small limits of every third run.
 * - `repairs.ts`: an operator who pauses, resumes and retries.
 * - `watchers.ts`: remote watchers that follow the instances across moves.
 * - `peerObserver.ts`: reads each instance after every entry.
 * - `actorLaws.ts`: the invariants, each with the situations that must sometimes occur.
 * - `../../actorProbes/replicaAudit.ts`: the invariants of seals, snapshots, lists and indexes.
 * - `../../mutants/replicated.ts`: bugs that this search must find.
 *
 * Each group is upgraded at its own time, so that shards move between versions. In some runs
 * the leaders upgrade by themselves, and skip a version. In half of the runs, every record of a
 * move gets a chunk of its own.
 *
 * In most runs, each start of a server deploys a random edition of the code, so that every crash is
 * a part of a deploy or of a rollback. The other runs begin at feature level 5.
 *
 * Limits: no group is lost, because its instances would be lost with it. The clients use the router
 * of `ShardedClient` and raw commands, because the simulator cannot run the promises of `actor`.
 */

import * as fc from 'fast-check';
import { shardOf } from '../../../../services/replicated/log/sharding/shardsOfRequest.js';
import {
  storedKindOf,
  toStored,
} from '../../../../services/replicated/model/state/commandCodec.js';
import type { SendCommand } from '../../../../services/replicated/model/state/instanceCommand.js';
import { shardCount } from '../../../../services/replicated/model/state/shardMapping.js';
import { boundMembers } from '../../../../services/sharding/shardable/delegateMembers.js';
import type { Shardable } from '../../../../services/sharding/shardable/shardable.js';
import type { GroupLoadItem, GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import { serverRandom } from '../../../../sim/random.js';
import type { Run } from '../../../../sim/run.js';
import { activityFaults } from '../../../actors/actorSchedules.js';
import { type PlayedSearch, playActors } from '../../../actors/assertActorLaws.js';
import type { Case } from '../../../search/campaign.js';
import { clusterFaults, draftTime } from '../../../shards/clusterFaults.js';
import { operatorLoad } from '../../../shards/machineWorkload.js';
import { ReplicaAudit } from '../../actorProbes/replicaAudit.js';
import { SimulatedInterrupter } from '../../actorProbes/simulatedInterrupter.js';
import { actorLaws } from './actorLaws.js';
import { hazardCommand, hazardCostsMs, withTightLimits } from './hazards.js';
import { idleKeys, peerActivities, peerKeys, peerMachines } from './messagingMachines.js';
import { PeerObserver } from './peerObserver.js';
import { repairCommands, withResumes } from './repairs.js';

type Requests = readonly unknown[];
type AnyShardable = Shardable<any, any, any, any>;

const groups = ['g1', 'g2', 'g3'];
const clientCount = 5;
const upgradeClientId = 8;

/**
 * A dense run has fewer `work` events, each of which leads to about twenty log entries. It sends
 * each again when the faults end, and its moves have busy shards at both ends.
 */
export function peerSchedules({ isDense = false } = {}): fc.Arbitrary<GroupsSchedule<Requests>> {
  const jobsMax = isDense ? 14 : 50;
  const busyShards = [...peerKeys, ...idleKeys].map((key) => shardOf('peer', key));
  const cluster = clusterFaults({
    groups,
    shardCount,
    busyShards,
    mayRecover: false,
    mayEndAtBusyShard: isDense,
  });
  const key = fc.constantFrom(...peerKeys);
  const workRequest = fc.record({
    time: draftTime(),
    client: fc.nat(clientCount - 1),
    key,
    route: fc.array(key, { minLength: 1, maxLength: 3 }),
    // Draw from few job ids, so that some events are duplicates of much earlier ones.
    job: fc.nat(11),
  });
  const upgrade = fc.record({
    time: draftTime(),
    group: fc.constantFrom(...groups),
    release: fc.constantFrom(2, 2, 3),
  });
  const hazard = fc.record({
    time: draftTime(),
    client: fc.nat(clientCount - 1),
    costMs: fc.constantFrom(...hazardCostsMs),
  });
  const parts = fc.tuple(
    cluster,
    fc.array(workRequest, { minLength: Math.ceil(0.4 * jobsMax), maxLength: jobsMax, size: 'max' }),
    fc.array(upgrade, { maxLength: 6, size: 'max' }),
    fc.array(hazard, { maxLength: 6, size: 'max' }),
    activityFaults(['pay'], [30, 100, 400]),
    fc.array(fc.record({ time: draftTime(), repair: repairCommands() }), { maxLength: 10 }),
  );
  return parts.map(([drawnFaults, workRequests, upgrades, hazards, faultsAt, repairs]) => {
    const { schedule, timeOf } = drawnFaults;
    const load: GroupLoadItem<Requests>[] = [
      ...operatorLoad(drawnFaults),
      ...idleKeys.map((idleKey, client) => ({ at: 900, client, command: [startCommand(idleKey)] })),
      ...upgrades.map(({ time, group, release }) => {
        const command = [toStored({ kind: 'upgrade', release, since: 0 })];
        return { at: timeOf(time), client: upgradeClientId, group, command };
      }),
      ...hazards.map(({ time, client, costMs }, n) => {
        const command = [toStored(hazardCommand(n, costMs, busyShards))];
        return { at: timeOf(time), client, command };
      }),
      ...repairs.map(({ time, repair }) => ({ at: timeOf(time), client: 0, command: [repair] })),
      ...workRequests.flatMap(({ time, client, key: to, route, job }) => {
        const command = workCommand(to, job, route);
        const timesMs = isDense ? [timeOf(time), schedule.forMs] : [timeOf(time)];
        return timesMs.map((at) => ({ at, client, command: [command] }));
      }),
    ];
    load.sort((a, b) => a.at - b.at);
    return { ...schedule, losses: [], activityFaults: faultsAt(timeOf), load };
  });
}

export function startCommand(key: string): unknown {
  return toStored<SendCommand>({ kind: 'send', machine: 'peer', key, start: {}, events: [] });
}

/** Returns the command that makes a peer send a message along `route`. */
export function noteCommand(key: string, route: readonly string[]): unknown {
  const events = [{ type: 'note', from: 'client', number: 0, route }];
  return toStored<SendCommand>({ kind: 'send', machine: 'peer', key, events });
}

export function workCommand(key: string, job: number, route: readonly string[]): unknown {
  const id = `job${job}`;
  const events = [{ type: 'work', job: id, route }];
  return toStored<SendCommand>({ kind: 'send', machine: 'peer', key, id, events });
}

export interface PeerSchedule extends GroupsSchedule<Requests> {
  /** All groups are upgraded to version 3 when the moves have sent this many partial chunks. */
  readonly upgradeAtChunk?: number;
  /** The number of empty chunks at the end of each move. */
  readonly emptyChunks?: number;
  /** The number of workers that run the activities. */
  readonly workers?: number;
  /** The editions from which each start of a server draws. Default: the first three. */
  readonly editions?: readonly number[];
}

/**
 * A move is over within a few ms, which a drawn time rarely hits. So a third of the runs upgrade in
 * the middle of a move, and in another third each move goes on for a while after its data is sent.
 */
export function withBusyMoves(
  schedules: fc.Arbitrary<GroupsSchedule<Requests>>,
): fc.Arbitrary<PeerSchedule> {
  return fc.tuple(schedules, fc.noBias(fc.integer({ min: 1, max: 18 }))).map(([schedule, n]) => {
    if (n > 6) return n > 12 ? { ...schedule, emptyChunks: n } : schedule;
    const load = schedule.load.filter(({ client }) => client !== upgradeClientId);
    return { ...schedule, load, upgradeAtChunk: n };
  });
}

/** Makes each move end with `count` empty chunks. A cursor of zeros counts those that remain. */
function withEmptyChunks(machine: AnyShardable, count: number): AnyShardable {
  const cursorFor = (remaining: number) => (remaining > 0 ? new Uint8Array(remaining) : undefined);
  return {
    ...boundMembers(machine),
    give(shards, from, ...limits) {
      if (from?.every((byte) => byte === 0) === true)
        return { piece: new Uint8Array(0), next: cursorFor(from.length - 1) };
      const { piece, next } = machine.give(shards, from, ...limits);
      return { piece, next: next ?? cursorFor(count) };
    },
    take(chunk, index) {
      if (chunk.length > 0) machine.take(chunk, index);
    },
  };
}

/**
 * Makes the latest batch of messages for each shard arrive again after a move, as it does if its
 * response was lost. `latest` is shared by all groups.
 */
function withRepeatedDeliveries(
  machine: AnyShardable,
  latest: Map<unknown, unknown>,
  send: (command: unknown) => void,
): AnyShardable {
  let repeatedIndex = 0;
  return {
    ...boundMembers(machine),
    apply(command, entry) {
      if (isDelivery(command)) latest.set(machine.shardsOf(command)[0], command);
      return machine.apply(command, entry);
    },
    take(chunk, index) {
      machine.take(chunk, index);
      if (index !== repeatedIndex) for (const command of latest.values()) send(command);
      repeatedIndex = index;
    },
  };
}

function isDelivery(command: unknown): boolean {
  const kind = storedKindOf(command);
  return kind === 'deliver' || kind === 'deliverExtended';
}

/** Acts as the operator who finishes an upgrade, once messages have waited for it for a while. */
function withFinishedUpgrades(
  machine: AnyShardable,
  send: (command: unknown) => void,
): AnyShardable {
  let waitCount = 0;
  return {
    ...boundMembers(machine),
    apply(command, entry) {
      const { release } = command as { readonly release: number };
      const isAhead = isDelivery(command) && release > machine.stateReports!.versions!(0).active;
      if (isAhead && ++waitCount % 8 === 0) send(toStored({ kind: 'upgrade', release }));
      return machine.apply(command, entry);
    },
  };
}

/** Runs one case to its end, or to the first violation. */
export function playPeers(testCase: Case<Requests>): Run {
  return testCase.seed % 3 === 0 ? withTightLimits(() => play(testCase)) : play(testCase);
}

function play(testCase: Case<Requests>): Run {
  const { seed } = testCase;
  const observer = new PeerObserver();
  const audit = new ReplicaAudit(seed, 40);
  // Each start of a server has another speed, and stalls at other moments. Some are so fast that
  // they do not even notice a step that times out on the others.
  let startCount = Math.abs(seed % 5);
  const createInterrupter = () => {
    const n = startCount++;
    const slowness = n % 7 === 6 ? 0.05 : 1 + (n % 3) / 5;
    return new SimulatedInterrupter({ slowness, stallEvery: 41 + 10 * (n % 5) });
  };
  const { groups: names, upgradeAtChunk, emptyChunks, workers } = testCase.schedule as PeerSchedule;
  const isChunked = seed % 2 !== 0 || upgradeAtChunk !== undefined;
  const chunkBytesMax = isChunked ? 1 : Number.POSITIVE_INFINITY;
  const latestDeliveries = new Map<unknown, unknown>();
  const random = serverRandom(seed, 0);
  const { editions = [0, 1, 2] } = testCase.schedule as PeerSchedule;
  const editionOf = () => editions[random.integer(editions.length, 'edition')]!;
  const isOld = Math.abs(seed % 11) < 2;
  const search: PlayedSearch<any> = {
    machines: peerMachines(createInterrupter, seed % 7 === 0, isOld ? undefined : editionOf),
    activities: peerActivities,
    workers,
    mayFail: true,
    wrap(machine, { group, id, execute }) {
      // Start the log at version 1, as if the newer versions had been deployed afterwards.
      const entry = { index: 0, term: 0, at: 0, random: () => 0 };
      if (group === groups[0]) machine.apply(toStored({ kind: 'upgrade', release: 1 }), entry);
      const repeating = withRepeatedDeliveries(
        withFinishedUpgrades(
          audit.wrap(machine, group),
          (it) => void execute(group, it).catch(() => {}),
        ),
        latestDeliveries,
        (command) => {
          if (id === 's1') execute(group, command).catch(() => {});
        },
      );
      const observed = observer.wrap(withResumes(repeating), chunkBytesMax, () => {
        if (observer.partialChunks !== upgradeAtChunk) return;
        const upgrade = toStored({ kind: 'upgrade', release: 3, since: 0 });
        for (const name of names) execute(name, upgrade).then(undefined, () => {});
      });
      return emptyChunks === undefined ? observed : withEmptyChunks(observed, emptyChunks);
    },
    laws: ({ attempts }) => [...actorLaws(observer, attempts), ...audit.laws],
  };
  if (!isOld) return playActors(search, testCase);
  const oldPeers = {
    featureLevel: 5 + random.integer(2, 'level'),
    untilMs: random.integer(testCase.schedule.forMs + 1, 'level'),
  };
  return playActors(search, {
    ...testCase,
    schedule: { ...testCase.schedule, oldPeers },
  });
}
