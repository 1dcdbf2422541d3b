/** Short runs of replicated actors: two or three peers work while their shards move. */
import { shardOf } from '../../../../../services/replicated/log/sharding/shardsOfRequest.js';
import { toStored } from '../../../../../services/replicated/model/state/commandCodec.js';
import { shardCount } from '../../../../../services/replicated/model/state/shardMapping.js';
import type { GroupLoadItem } from '../../../../../sim/groups/groupsSchedule.js';
import {
  hazardCommand,
  hazardCostsMs,
} from '../../../../../testSupport/actorProbes/peers/hazards.js';
import {
  idleKeys,
  noteCommand,
  peerKeys,
  startCommand,
  workCommand,
} from '../../../../../testSupport/actorProbes/peers/messagingMachines.js';
import { repairCommands } from '../../../../../testSupport/actorProbes/peers/repairs.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import type { PeerSchedule } from '../runPeerSchedule.js';
import { DirectMoves, ledMs, shortRun } from './shortRun.js';

const readyMs = ledMs + 50;
/** How long after its event a job sends messages, fires timers and runs its activity, in ms. */
const jobMomentsMs = [0, 70, 150, 170, 200, 220, 250] as const;
const features = [
  'upgrades',
  'upgrades',
  'upgradeInMove',
  'slowMoves',
  'repairs',
  'hazards',
  'activityFaults',
  'workers',
  'skew',
] as const;
const messageFeatures: readonly (typeof features)[number][] = ['slowMoves', 'repairs', 'upgrades'];

/** With `only`, the run has jobs and that feature. */
export function actorRun(dice: Dice, only?: (typeof features)[number]): PeerSchedule {
  // A job has timers, a child and an activity. The other runs have only messages.
  const hasJobs = only !== undefined || dice.oneIn(2);
  // While the second group is cut off, messages for it pile up, and move with their senders.
  const hasBacklog = !hasJobs && dice.oneIn(3);
  const groups = ['g1', 'g2', 'g3'].slice(0, hasBacklog ? 3 : 2);
  const drawn = hasJobs ? dice.subset(1, 2, features) : dice.subset(0, 1, messageFeatures);
  const chosen = only === undefined ? drawn : [only];
  const listFor = <T>(feature: (typeof features)[number], create: (n: number) => T): T[] =>
    chosen.includes(feature) ? dice.list(1, 2, create) : [];
  const keys = dice.subset(2, dice.pick([2, 3]), peerKeys);
  const idle = chosen.some((feature) => feature.startsWith('upgrade')) ? [idleKeys[0]] : [];
  const shards = [...keys, ...idle].map((key) => shardOf('peer', key));
  const spanMs = dice.pick([10, 30, 100]);
  const draw = (create: (key: string, route: string[]) => unknown): GroupLoadItem => ({
    at: readyMs + dice.between(0, spanMs),
    client: 0,
    command: create(
      dice.pick(keys),
      dice.list(1, hasJobs ? 1 : 3, () => dice.pick(keys)),
    ),
  });
  const events = hasJobs
    ? dice.list(1, 3, (n) => draw((key, route) => workCommand(key, n, route)))
    : dice.list(3, 7, () => draw(noteCommand));
  const time = () =>
    dice.pick(events).at + (hasJobs ? dice.pick(jobMomentsMs) : 0) + dice.between(-6, 12);
  const send = (command: unknown): GroupLoadItem => ({ at: time(), client: 0, command });
  const moves = new DirectMoves(dice, groups, shardCount);
  const setup = [
    ...(!hasBacklog && dice.oneIn(3)
      ? []
      : [moves.move(ledMs, shards[0]!, shards[0]!, groups[1]!)]),
    ...idle.map((key) => ({ at: ledMs, client: 0, command: startCommand(key) })),
  ];
  const requests = [
    ...events,
    ...moves.draw(dice.list(1, 4, time), shards),
    ...listFor('upgrades', () => ({
      ...send(toStored({ kind: 'upgrade', release: dice.pick([2, 2, 3]), since: 0 })),
      group: dice.pick(groups),
    })),
    ...listFor('repairs', () => send(dice.sample(repairCommands(keys)))),
    ...listFor('hazards', (n) =>
      send(toStored(hazardCommand(n, dice.pick(hazardCostsMs), shards))),
    ),
  ];
  const asList = (item: GroupLoadItem) => ({ ...item, command: [item.command] });
  return {
    ...shortRun(dice, {
      groups,
      servers: dice.pick([1, 1, 2]),
      setup: setup.map(asList),
      requests: requests.map(asList),
      workMs: hasJobs ? dice.pick([20, 250]) : 20,
      // Each job arrives again, with its id.
      last: hasJobs ? events.map(asList) : [],
    }),
    ...(hasBacklog && { cutOffs: [{ at: readyMs, dur: dice.pick([60, 120, 300]), group: 'g2' }] }),
    activityFaults: listFor('activityFaults', () => ({
      at: time(),
      dur: 100,
      activity: 'pay',
      kind: dice.pick(['error', 'timeout']),
    })),
    ...(chosen.includes('upgradeInMove') && { upgradeAtChunk: dice.between(1, 4) }),
    ...(chosen.includes('slowMoves') && { emptyChunks: dice.between(2, 6) }),
    ...(chosen.includes('workers') && { workers: 2 }),
    ...(chosen.includes('skew') && {
      clockSkewsMs: groups.map(() => dice.pick([0, 300, 600_000])),
    }),
  };
}
