/** Formats the assignment of slots to groups, and the progress of moves. */
import type { MovesPreview } from '../../../services/platform/sharding/admin/movePreview.js';
import type { PlanRequest } from '../../../services/platform/sharding/admin/planRequests.js';
import {
  areSlotsMoving,
  itemsOf,
} from '../../../services/platform/sharding/admin/shardsProgress.js';
import {
  isPlanned,
  type ShardGroupReport,
  type ShardsReport,
  unsettledSlots,
} from '../../../services/platform/sharding/admin/shardsReport.js';
import type { Shards } from '../../../services/platform/sharding/shardable/shardRanges.js';
import { countText } from '../../terminal/formatCount.js';
import { leftColumn, rightColumn, textTable } from '../../terminal/textTable.js';

/** Returns a line for each group, unreachable group, slot move and blocked transaction. */
export function shardsTable(report: ShardsReport): string[] {
  const { groups, bytesPerSecond } = report;
  const rows = groups.map(({ name, leaderId, slots, keys, servers }) => [
    name,
    leaderId ?? '-',
    String(slots ?? '-'),
    String(keys ?? '-'),
    servers.join(', '),
  ]);
  const columns = [
    ...['GROUP', 'LEADER'].map(leftColumn),
    ...['SLOTS', itemsOf(report).toUpperCase()].map(rightColumn),
    leftColumn('SERVERS'),
  ];
  const unreachable = new Set(groups.flatMap(({ name, error }) => (error === null ? [] : name)));
  return [
    ...textTable(columns, rows),
    ...unreachableLines(groups),
    ...slotMoveLines(groups, unreachable),
    ...blockedTransactionLines(groups, unreachable),
    ...(bytesPerSecond ? [`moves are limited to ${sizeText(bytesPerSecond)}/s`] : []),
  ];
}

function unreachableLines(groups: readonly ShardGroupReport[]): string[] {
  return groups.flatMap(({ error, slotsPlanned }) =>
    error === null ? [] : `${error}; ${countText(slotsPlanned, 'slot')} wait for it`,
  );
}

function slotMoveLines(groups: readonly ShardGroupReport[], unreachable: Set<string>): string[] {
  return groups.flatMap(({ name, leaving }) =>
    leaving.map(({ to, slots, now, paused }) => {
      const activity = paused === undefined ? `${now} of them in flight` : `paused: ${paused}`;
      const progress = unreachable.has(to) ? 'waiting for that group' : activity;
      return `${countText(slots, 'slot')} of ${name} moving to ${to}: ${progress}`;
    }),
  );
}

/** Describes transactions that wait for an unreachable group or for another transaction. */
function blockedTransactionLines(groups: readonly ShardGroupReport[], unreachable: Set<string>) {
  return groups.flatMap(({ name, waiting }) =>
    waiting.map(({ slots, forMs, groups: participants }) => {
      const otherGroups = participants.filter((group) => group !== name);
      const unreachableOthers = otherGroups.filter((group) => unreachable.has(group));
      const seconds = countText(Math.floor(forMs / 1_000), 'second');
      const lockText = `${countText(slots, 'slot')} of ${name} locked for ${seconds}`;
      const awaitedText = (unreachableOthers.length > 0 ? unreachableOthers : otherGroups).join(
        ' and ',
      );
      return `${lockText} by a transaction, which waits for ${awaitedText}`;
    }),
  );
}

/** Describes what an incomplete change of the shard plan is waiting for. */
export function progressText(report: ShardsReport, totalSlots: number, elapsedMs: number): string {
  const { groups, isRecovering } = report;
  const remainingSlots = unsettledSlots(report);
  if (!areSlotsMoving(report)) {
    const causes = groups.flatMap(({ error, leaving }) => [
      error,
      ...leaving.map((move) => move.paused),
    ]);
    const cause = causes.find(Boolean);
    if (cause) return `${countText(remainingSlots, 'slot')} to move; ${cause}`;
    if (isRecovering) return 'the groups report which slots they have';
    const leavingGroup = groups.find(({ isLeaving }) => isLeaving);
    return remainingSlots === 0 && leavingGroup !== undefined
      ? `the groups confirm that nothing is left in ${leavingGroup.name}`
      : 'the plan is being sent to the groups';
  }
  const movedSlots = Math.max(0, totalSlots - remainingSlots);
  const text = `${movedSlots.toLocaleString('en-US')} of ${countText(totalSlots, 'slot')} moved`;
  if (movedSlots === 0) return text;
  const seconds = Math.ceil((elapsedMs * remainingSlots) / movedSlots / 1_000);
  return `${text}, about ${countText(seconds, 'second')} left`;
}

/** Returns notes on the outcome of a completed change, such as "already done". */
export function outcomeLines(
  request: PlanRequest,
  report: ShardsReport,
  wasDone: boolean,
): string[] {
  if (request.type === 'cancel')
    return [
      wasDone ? 'no slots are moving: nothing to cancel' : 'the remaining moves are cancelled',
    ];
  if (request.type === 'limit' && request.bytesPerSecond === 0) return ['moves are not limited'];
  const lines = wasDone ? ['already done'] : [];
  const isUneven = !isPlanned(report, { type: 'rebalance' });
  if (request.type === 'join' && wasDone && isUneven)
    return ['already added; "raftchart shards rebalance" divides the slots evenly'];
  if (request.type !== 'leave' && request.type !== 'lose') return lines;
  const lost = request.groups.filter((name) => report.lost?.includes(name));
  return [
    ...lines,
    ...lost.map((name) => `${name} was given up: the ${itemsOf(report)} that only it had are lost`),
  ];
}

/** Returns a table with one line for each pair of groups between which slots would move. */
export function previewTable({ moves, bytesPerSecond }: MovesPreview, items: string): string[] {
  if (moves.length === 0) return ['dry run: no slots would move'];
  const rows = moves.map(({ from, to, slots, keys, bytes, ranges, isLost }) => [
    from,
    to,
    String(slots),
    ...[keys, bytes].map((figure) => String(figure ?? (isLost ? 'lost' : '-'))),
    ranges.map(rangeText).join(', '),
  ]);
  const figureColumns = ['SLOTS', items.toUpperCase(), 'BYTES'].map(rightColumn);
  const columns = [leftColumn('FROM'), leftColumn('TO'), ...figureColumns, leftColumn('RANGES')];
  const [moved, lost] = [false, true].map((isLost) =>
    moves.filter((move) => move.isLost === isLost),
  );
  const slotCountText = (subset: typeof moves) =>
    countText(
      subset.reduce((sum, move) => sum + move.slots, 0),
      'slot',
    );
  const bytes = moved!.reduce((sum, move) => sum + (move.bytes ?? 0), 0);
  const size = `${moved!.some((move) => move.bytes === null) ? 'at least ' : ''}${sizeText(bytes)}`;
  const durationText = (rate: number) =>
    `, in about ${countText(Math.ceil(bytes / rate), 'second')} at ${sizeText(rate)}/s`;
  const duration = bytesPerSecond ? durationText(bytesPerSecond) : '';
  const effects = [
    ...(moved!.length > 0 ? [`${slotCountText(moved!)} with ${size} would move${duration}`] : []),
    ...(lost!.length > 0 ? [`${slotCountText(lost!)} would start empty`] : []),
  ];
  return [...textTable(columns, rows), `dry run: ${effects.join('; ')}; nothing was changed`];
}

const rangeText = ({ first, last }: Shards): string =>
  first === last ? String(first) : `${first}-${last}`;

/** Formats a size in the largest binary unit that it reaches, such as `1.5 MiB`. */
export function sizeText(bytes: number): string {
  const units = ['KiB', 'MiB', 'GiB'];
  const index = units.findLastIndex((_, i) => bytes >= 1_024 ** (i + 1));
  if (index < 0) return countText(bytes, 'byte');
  return `${Number((bytes / 1_024 ** (index + 1)).toFixed(1))} ${units[index]}`;
}
