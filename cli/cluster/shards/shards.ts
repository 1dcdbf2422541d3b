/**
 * `raftchart shards`: shows or changes how slots are assigned to groups, and prints the progress.
 * The cluster carries out a change on its own, so the command can be interrupted and repeated.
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
  /** Prints one JSON document with the final state. */
  readonly json?: boolean;
}

const pollMs = 200;
/** The CLI's exit code for an operation that neither succeeded nor failed. */
const undecidedCode = 3;

/** Prints the groups and the moves in progress. Rejects with a {@link Refusal}. */
export async function showShards(options: ShardsOptions): Promise<void> {
  print(await shardsView(options), options);
}

/**
 * Changes the plan unless it already reflects `event`, and waits until all slots have moved.
 * Rejects with a {@link Refusal} if the change is invalid or a signal interrupts the wait.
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

/** Returns whether the plan already reflects `event`, as when the command is repeated. */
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

/** Waits until plan number `plan`, or a later one, has been carried out. */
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
        ? 'the plan is being sent to the groups'
        : progressText(view, most, performance.now() - startedMs);
    if (text !== undefined) return say(text);
    end = view;
    isOver.abort();
  });
  if (end !== undefined) return end;
  const how = 'see "raftchart shards status", or repeat the command to wait for it';
  throw new Refusal(`the slots keep moving in the background; ${how}`, { exitCode: undecidedCode });
}
