/**
 * Plays a schedule of the peers of `testSupport/actorProbes/peers`. It runs on `runCase`, as the
 * search of a user's machines does. No host holds a move back here, so shards move between groups
 * with any versions and charts.
 *
 * In half of the runs, every record of a move gets a chunk of its own. In most, each start of a
 * server deploys a random edition of the code. The other runs begin at the previous release's
 * level.
 */

import { floorLevel } from '../../../../actors/capabilities.js';
import { boundMembers } from '../../../../services/platform/sharding/shardable/delegateMembers.js';
import type { Shardable } from '../../../../services/platform/sharding/shardable/shardable.js';
import {
  storedKindOf,
  toStored,
} from '../../../../services/replicated/model/state/commandCodec.js';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import { serverRandom } from '../../../../sim/random.js';
import type { Run } from '../../../../sim/run.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { actorLaws } from '../../../../testSupport/actorProbes/peers/actorLaws.js';
import { tightLimits } from '../../../../testSupport/actorProbes/peers/hazards.js';
import {
  peerActivities,
  peerMachines,
} from '../../../../testSupport/actorProbes/peers/messagingMachines.js';
import { PeerObserver } from '../../../../testSupport/actorProbes/peers/peerObserver.js';
import { withResumes } from '../../../../testSupport/actorProbes/peers/repairs.js';
import { ReplicaAudit } from '../../../../testSupport/actorProbes/replicaAudit.js';
import { SimulatedInterrupter } from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import type { Case } from '../../../search/campaign.js';
import { type PlayedSearch, runCase } from '../../../services/actors/assertActorLaws.js';
import { simulateAimedGroups } from '../aimed/faultAimer.js';

type Requests = readonly unknown[];
type AnyShardable = Shardable<any, any, any, any>;

export interface PeerSchedule extends GroupsSchedule<Requests> {
  /** All groups are upgraded to version 3 when the moves have sent this many partial chunks. */
  readonly upgradeAtChunk?: number;
  /** The number of empty chunks at the end of each move. */
  readonly emptyChunks?: number;
  /** The number of workers that run the activities. */
  readonly workers?: number;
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
  return kind === 'deliver' || kind === 'deliverExtended' || kind === 'deliverAsks';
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
  const restoreLimits = overrideLimits(testCase.seed % 3 === 0 ? tightLimits : {});
  try {
    return play(testCase);
  } finally {
    restoreLimits();
  }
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
  const isOld = Math.abs(seed % 11) < 2;
  const codeOf = peerMachines({ createInterrupter, autoUpgrade: seed % 7 === 0, isOld });
  const machines = new Proxy(codeOf(0), {
    apply: (_, __, [id, surroundings]) =>
      codeOf(id === undefined || isOld ? 0 : random.integer(3, 'edition'))(id, surroundings),
  });
  const search: PlayedSearch<any> = {
    machines,
    activities: peerActivities,
    workers,
    mayFail: true,
    wrap(machine, { group, id, execute }) {
      // Start the log at version 1, as if the newer versions had been deployed afterwards.
      const entry = { index: 0, term: 0, at: 0, random: () => 0 };
      if (group === names[0]) machine.apply(toStored({ kind: 'upgrade', release: 1 }), entry);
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
  if (!isOld) return runCase(search, testCase, simulateAimedGroups);
  const oldPeers = {
    featureLevel: floorLevel,
    untilMs: random.integer(testCase.schedule.forMs + 1, 'level'),
  };
  const schedule = { ...testCase.schedule, oldPeers };
  return runCase(search, { schedule, seed }, simulateAimedGroups);
}
