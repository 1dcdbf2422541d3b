/** Formats the assignment of slots to groups, and the progress of moves. */
import type { ShardGroupReport, ShardsReport } from '../../../services/kv/hosting/shardsReport.js';
import { countText } from '../../terminal/formatCount.js';
import { textTable } from '../../terminal/textTable.js';

/**
 * Returns a table with a header and one line per group. Each unreachable group, slot move and
 * blocked transaction adds a further line.
 */
export function shardsTable({ groups }: ShardsReport): string[] {
  const rows = groups.map(({ name, leaderId, slots, keys, servers }) => [
    name,
    leaderId ?? '-',
    String(slots ?? '-'),
    String(keys ?? '-'),
    servers.join(', '),
  ]);
  const columns = [
    { title: 'GROUP', align: 'left' },
    { title: 'LEADER', align: 'left' },
    { title: 'SLOTS', align: 'right' },
    { title: 'KEYS', align: 'right' },
    { title: 'SERVERS', align: 'left' },
  ] as const;
  const lines = [
    ...unreachableLines(groups),
    ...movingLines(groups),
    ...blockedTransactionLines(groups),
  ];
  return [...textTable(columns, rows), ...lines];
}

function unreachableLines(groups: readonly ShardGroupReport[]): string[] {
  return groups.flatMap(({ error, slotsPlanned }) =>
    error === null ? [] : `${error}; ${countText(slotsPlanned, 'slot')} wait for it`,
  );
}

function movingLines(groups: readonly ShardGroupReport[]): string[] {
  const unreachable = new Set(groups.flatMap(({ name, error }) => (error === null ? [] : name)));
  return groups.flatMap(({ name, leaving }) =>
    leaving.map(({ to, slots, now }) => {
      const progress = unreachable.has(to) ? 'waiting for that group' : `${now} of them in flight`;
      return `${countText(slots, 'slot')} of ${name} moving to ${to}: ${progress}`;
    }),
  );
}

/** Describes transactions that wait for an unreachable group or for another transaction. */
function blockedTransactionLines(groups: readonly ShardGroupReport[]): string[] {
  const unreachable = new Set(groups.flatMap(({ name, error }) => (error === null ? [] : name)));
  return groups.flatMap(({ name, waiting }) =>
    waiting.map(({ slots, forMs, groups: participants }) => {
      const others = participants.filter((group) => group !== name);
      const unreachableOthers = others.filter((group) => unreachable.has(group));
      const seconds = countText(Math.floor(forMs / 1_000), 'second');
      const lockText = `${countText(slots, 'slot')} of ${name} locked for ${seconds}`;
      const awaitedText = (unreachableOthers.length > 0 ? unreachableOthers : others).join(' and ');
      return `${lockText} by a transaction, which waits for ${awaitedText}`;
    }),
  );
}

/** Counts the slots that still have to move. */
export function slotsToMove({ groups }: ShardsReport): number {
  return groups.flatMap(({ leaving }) => leaving).reduce((sum, { slots }) => sum + slots, 0);
}

/**
 * Describes what a change of the shard plan is waiting for. Returns undefined once the change is
 * complete.
 */
export function progressText(report: ShardsReport, totalSlots: number, elapsedMs: number) {
  const unreachable = report.groups.find(({ error }) => error !== null);
  const remainingSlots = slotsToMove(report);
  if (unreachable !== undefined)
    return `${countText(remainingSlots, 'slot')} to move; ${unreachable.error}`;
  const matchesPlan = report.groups.every(({ slots, slotsPlanned }) => slots === slotsPlanned);
  const leavingGroup = report.groups.find(({ isLeaving }) => isLeaving);
  if (remainingSlots === 0 && !matchesPlan) return 'the plan is being sent to the groups';
  // Wait until the groups confirm that the leaving group is empty. If the leaving group's servers
  // were stopped before this confirmation, the removal would stall.
  if (remainingSlots === 0)
    return leavingGroup && `the groups confirm that nothing is left in ${leavingGroup.name}`;
  const movedSlots = Math.max(0, totalSlots - remainingSlots);
  const text = `${movedSlots.toLocaleString('en-US')} of ${countText(totalSlots, 'slot')} moved`;
  if (movedSlots === 0) return text;
  const seconds = Math.ceil((elapsedMs * remainingSlots) / movedSlots / 1_000);
  return `${text}, about ${countText(seconds, 'second')} left`;
}
