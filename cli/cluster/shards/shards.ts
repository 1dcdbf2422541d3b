/**
 * `raftchart shards`: shows how the keys are divided among groups of servers, or changes it and
 * says how that goes. The change is the cluster's own: it goes on without this command, and the
 * same command again finds it where it is.
 */

import type { ShardsEvent } from '../../../services/shards/nextConfiguration.js';
import type { Shards } from '../../../services/shards/shardRanges.js';
import { repeatUntilAborted } from '../../polling.js';
import { Refusal } from '../../refusal.js';
import { progressLines } from '../../terminal/progressLines.js';
import { StopSignals } from '../../terminal/stopSignals.js';
import type { ServersOptions } from '../serverAnswer.js';
import { progressText, shardsTable, slotsToMove } from './shardsTable.js';
import { changePlan, type ShardsView, shardsView } from './shardsView.js';

export interface ShardsOptions extends ServersOptions {
  /** One JSON document: how it is in the end. */
  readonly json?: boolean;
}

const pollMs = 200;
/** As everywhere on the command line: neither done nor refused. */
const undecidedCode = 3;

/** Prints the groups, and what goes on. Rejects with a {@link Refusal}. */
export async function showShards(options: ShardsOptions): Promise<void> {
  print(await shardsView(options), options);
}

/**
 * Has the plan changed, unless it says so already, and answers when every slot is where it is to
 * be. Rejects with a {@link Refusal} where it cannot be, or somebody does not want to wait.
 */
export async function changeShards(event: ShardsEvent, options: ShardsOptions): Promise<void> {
  const stop = new StopSignals();
  try {
    const before = await shardsView(options);
    const isOld = isPlanned(before, event);
    if (isOld && event.type === 'move' && isThere(before, event)) {
      throw new Refusal(`${slotsText(event)} in ${event.group} already`);
    }
    const plan = isOld ? before.plan : await changePlan(event, before, options);
    print(await settled(plan, options, stop.signal), options);
  } finally {
    stop.forget();
  }
}

function print({ from: _from, ...report }: ShardsView, { json }: ShardsOptions): void {
  if (json === true) console.log(JSON.stringify(report));
  else for (const line of shardsTable(report)) console.log(line);
}

/** Whether the plan is as the event would have it: the command was given before. */
function isPlanned({ groups, left }: ShardsView, event: ShardsEvent): boolean {
  const isMember = (name: string) => groups.some((one) => one.name === name && !one.isLeaving);
  switch (event.type) {
    case 'join':
      return Object.keys(event.groups).every(isMember);
    case 'leave':
    case 'lose':
      return event.groups.every(
        (name) => left.includes(name) || groups.some((one) => one.name === name && one.isLeaving),
      );
    case 'move':
      return groups.some(
        ({ name, rangesPlanned }) =>
          name === event.group && rangesPlanned.some((range) => isWithin(event, range)),
      );
    default:
      return false;
  }
}

function isThere({ groups }: ShardsView, event: Shards & { readonly group: string }): boolean {
  const group = groups.find(({ name }) => name === event.group);
  return group?.ranges.some((range) => isWithin(event, range)) ?? false;
}

function isWithin({ first, last }: Shards, range: Shards): boolean {
  return range.first <= first && last <= range.last;
}

const slotsText = ({ first, last }: Shards): string =>
  first === last ? `slot ${first} is` : `slots ${first} to ${last} are`;

/** Waits until all slots are where this plan, or a later one, has them. */
async function settled(
  plan: number,
  options: ShardsOptions,
  signal: AbortSignal,
): Promise<ShardsView> {
  const say = options.json === true ? () => {} : progressLines();
  const isOver = new AbortController();
  const startedMs = performance.now();
  let most = 0;
  let end: ShardsView | undefined;
  await repeatUntilAborted(pollMs, AbortSignal.any([signal, isOver.signal]), async () => {
    const view = await shardsView(options);
    most = Math.max(most, slotsToMove(view));
    const text =
      view.plan < plan
        ? 'the groups are told the plan'
        : progressText(view, most, performance.now() - startedMs);
    if (text !== undefined) return say(text);
    end = view;
    isOver.abort();
  });
  if (end !== undefined) return end;
  const how = 'see "raftchart shards status", or give the same command again to wait for it';
  throw new Refusal(`the slots go on moving by themselves; ${how}`, { exitCode: undecidedCode });
}
