/** Short runs of whole key-value processes: forwarding within a group, and routing among groups. */
import { groupName } from '../../../../../services/platform/sharding/admin/groupName.js';
import type { GroupLoadItem } from '../../../../../sim/groups/groupsSchedule.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import { slotOfKey } from '../../../../services/kv/kvHistory.js';
import { planRequest } from '../../../../services/kv/kvSchedules.js';
import {
  LoadWriter,
  type Pipeline,
  shapes,
  stringForms,
} from '../../../../services/kv/loadWriter.js';
import {
  contendedWatch,
  disturbedBackup,
  type Episode,
  handOver,
  laggingServer,
} from '../../kv/episodes.js';
import type { DenseKvSchedule } from '../../kv/kvSearch.js';
import { byTime, ledMs, operatorClient, planEvent, shortRun } from './shortRun.js';

const [watch, pops, lag, backup] = [
  contendedWatch(),
  handOver(),
  laggingServer(),
  disturbedBackup(),
];
/** The first client number for episodes. It is a multiple of every group size. */
const episodeClient = 150;
/** The times by which groups have joined the plan, in shared and in separate processes, in ms. */
const joinedMs = { shared: 300, separate: 750 };
const multiKeyForms = stringForms.filter((form) => /key.* key/u.test(form));

function stage(
  dice: Dice,
  episode: Episode,
  at: number,
  groups: readonly string[],
  servers: number,
) {
  const [group, otherGroup = group] = dice.subset(groups.length, groups.length, groups) as [
    string,
    string?,
  ];
  const server = dice.between(0, servers - 1);
  const client = episodeClient + server;
  return episode({ at, key: '{a}e', group, otherGroup, server, client, rival: client + 1 });
}

/** Followers forward pipelines, while the leader changes or they fall behind its snapshot. */
export function forwardingRun(dice: Dice): DenseKvSchedule {
  const [groups, servers, at] = [[groupName('main', 1)], dice.pick([2, 2, 3]), ledMs + 40];
  const spanMs = dice.pick([5, 40, 200]);
  // A follower computes a large result from its own state.
  const filler = dice.oneIn(10) ? '<70000>' : '';
  const pipelines = dice.list(3, 7, (n) => ({
    at: at + dice.between(0, spanMs),
    client: dice.between(0, servers - 1),
    command: dice.list(1, n === 0 ? 10 : 3, (k) =>
      dice.pick([
        'INCR n',
        'INCR n',
        'INCR n',
        'GET n',
        'GET a',
        `GETSET a v${n + 1}${k}.${filler}`,
      ]),
    ),
  }));
  const { load = [], windows = [] } = dice.oneIn(2)
    ? stage(dice, dice.sample(lag), at, groups, servers)
    : {};
  return shortRun(dice, {
    groups,
    servers,
    setup: [],
    requests: [...pipelines, ...load],
    windows,
    workMs: 4,
  });
}

function drawPipelines(dice: Dice, readyMs: number): readonly GroupLoadItem<Pipeline>[] {
  const spanMs = dice.pick([10, 40, 100]);
  const choices = () => dice.between(1, 2 ** 30);
  const draft = {
    theme: dice.pick([
      'strings',
      'strings',
      'strings',
      'strings',
      'scripts',
      'listAppend',
      'collections',
      'queues',
    ]),
    choices: choices(),
    forms: [...dice.subset(1, 3, multiKeyForms), ...dice.subset(2, 3, stringForms)],
    shapes: dice.subset(2, 4, shapes),
    keyCount: dice.pick([2, 3, 4]),
    fillerBytes: dice.pick([0, 0, 0, 5_000]),
    elementBytes: dice.pick([0, 0, 700]),
    requests: dice.list(6, 12, () => ({
      time: { moment: null, ms: dice.between(0, spanMs) },
      client: dice.between(0, 2),
      choices: choices(),
      length: dice.between(1, 5),
    })),
  };
  return new LoadWriter(draft, ({ ms }) => readyMs + Math.min(ms, spanMs)).write();
}

/** Redis clients use keys of several groups, while the slots of those keys move. */
export function routingRun(dice: Dice): DenseKvSchedule {
  const groups = dice.list(2, dice.pick([2, 3]), (n) => groupName('main', n + 1));
  const servers = dice.pick([1, 1, 2]);
  const sites = dice.oneIn(4) ? groups.map((group) => [group]) : [groups];
  const readyMs = sites.length > 1 ? joinedMs.separate : joinedMs.shared;
  const { load: requests, windows } = dice.oneIn(4)
    ? stage(
        dice,
        dice.sample(dice.pick([watch, watch, watch, pops, pops, lag, backup])),
        readyMs,
        groups,
        servers,
      )
    : { load: drawPipelines(dice, readyMs), windows: [] };
  const schedule: DenseKvSchedule = {
    ...shortRun(dice, { groups, servers, setup: [], requests, windows, workMs: 15 }),
    sites,
    tinyStructures: true,
    ...dice.pick([{}, {}, { bufferBytes: 16 }, { sliceKeys: 2 }, { hasPortFaults: true }]),
  };
  const changes = dice.list(0, 3, () => ({
    at: dice.pick(requests).at - dice.between(0, 15),
    client: operatorClient,
    command: [planRequest(schedule, planEvent(dice, groups, ['a', 'b'].map(slotOfKey)))],
  }));
  const restarts = sites.length > 1 && dice.oneIn(2) ? restartsBefore(requests, schedule) : [];
  return {
    ...schedule,
    windows: [...schedule.windows, ...restarts],
    load: [...schedule.load, ...changes].sort(byTime),
  };
}

/**
 * Restarts the first group just before the longest pipeline. Its processes then take requests
 * before they have replayed the plan, and so believe that there is only one group.
 */
function restartsBefore(
  requests: readonly GroupLoadItem<Pipeline>[],
  { groups, servers }: DenseKvSchedule,
): DenseKvSchedule['windows'] {
  const lengthOf = ({ command = [] }: GroupLoadItem<Pipeline>) => command.length;
  const { at } = requests.reduce((a, b) => (lengthOf(b) > lengthOf(a) ? b : a));
  return Array.from({ length: servers }, (_, server) => ({
    at: at - 3,
    dur: 1,
    group: groups[0]!,
    fault: { kind: 'crash', server },
  }));
}
