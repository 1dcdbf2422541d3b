/** Formats a cluster's membership and the progress of a change, as text and as JSON. */
import type { ServerId } from '../../../machines/state/entry.js';
import { leftColumn, rightColumn, textTable } from '../../terminal/textTable.js';
import { isSettled, type MembersView } from './membersView.js';

/** A learner that has been silent for longer than this is reported as not responding. */
const silentMsMax = 2_000;

/** Returns a table with a header and one line per member. Unknown values appear as dashes. */
export function membersTable({ members, leaderId, followers }: MembersView): string[] {
  const rows = members.map(({ id, address, role }) => {
    const { lagEntries, lagMs } = followers[id] ?? {};
    const figures = [lagEntries, lagMs === undefined ? undefined : Math.round(lagMs)];
    const shownRole = id === leaderId ? 'leader' : role;
    return [id, address, shownRole, ...figures.map((figure) => String(figure ?? '-'))];
  });
  const leftColumns = ['SERVER', 'ADDRESS', 'ROLE'].map(leftColumn);
  return textTable([...leftColumns, rightColumn('LAG'), rightColumn('LAG MS')], rows);
}

/** Describes what the membership change in progress, if any, is waiting for. */
export function changeProgressText(view: MembersView): string | undefined {
  if (isSettled(view)) return undefined;
  const { members, wanted, followers } = view;
  const learners = members.filter(({ role }) => role === 'learner');
  if (learners.length > 0) {
    return learners.map(({ id }) => learnerText(id, followers[id])).join('; ');
  }
  return wanted.length > 0
    ? 'waiting for the old and the new members to confirm the change'
    : 'waiting for a majority to commit the change';
}

function learnerText(id: ServerId, follower: MembersView['followers'][string] | undefined): string {
  if (follower === undefined) return `${id} is receiving the log`;
  const { silentMs, snapshotOffset, lagEntries } = follower;
  if (silentMs > silentMsMax) return `${id} does not respond: is it running?`;
  if (!snapshotOffset) return `${id} is receiving the log: ${lagEntries} entries to go`;
  return `${id} is receiving a snapshot: ${(snapshotOffset / 1e6).toFixed(1)} MB so far`;
}

export function membersDocument(view: MembersView): object {
  const { from: _from, fronts: _fronts, followers, ...report } = view;
  const members = report.members.map((member) => {
    const { lagEntries = null, lagMs = null } = followers[member.id] ?? {};
    return { ...member, lagEntries, lagMs };
  });
  return { ...report, members };
}
