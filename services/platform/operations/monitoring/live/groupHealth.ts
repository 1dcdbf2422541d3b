/** Computes a group's availability, its silent members, and how many more servers may fail. */
import type { MemberStatus, Status } from '../../../../../actors/observing/status.js';
import type { ServerActor } from '../../../../../actors/serverActor.js';
import { hasLostQuorum } from '../../../../../machines/rules/election.js';
import { followerTimer } from '../../../../../machines/rules/timeouts.js';
import type { LiveGroup, LiveMember } from './liveFrame.js';

export interface GroupHealthInput {
  /** Of the group's servers in this process, the one with the most up-to-date view. */
  readonly actor: ServerActor;
  readonly status: Status;
  /** The statuses of all the group's servers in this process. */
  readonly local: readonly Status[];
  /** The leader's view of the followers, if it is known. */
  readonly followers: Status['followers'] | undefined;
}

export function groupHealth(
  input: GroupHealthInput,
): Pick<LiveGroup, 'problem' | 'canLose' | 'members'> {
  const { actor, status } = input;
  const { id, role, leaderId } = status;
  const context = actor.snapshot?.context;
  if (context === undefined || role === 'stopped') {
    const members = status.members.map((member) => describeMember(member, input, 0, 0));
    const problem = `${id} ${role === 'stopped' ? 'has stopped' : 'is starting'}`;
    return { problem, canLose: undefined, members };
  }
  const atMs = actor.dependencies.clock.monotonicMs();
  const timeoutMs = followerTimer(context).maxMs;
  const leaderSilentMs = role === 'leader' ? 0 : Math.round(atMs - context.leaderContactMs);
  let problem: string | undefined;
  if (leaderId === undefined) problem = `${id} knows no leader`;
  else if (leaderSilentMs > timeoutMs) problem = `${id} does not hear from ${leaderId}, the leader`;
  else if (role === 'leader' && hasLostQuorum(context, { atMs }))
    problem = `${id}, the leader, does not reach a majority`;
  const followers = leaderSilentMs > timeoutMs ? undefined : input.followers;
  const members = status.members.map((member) =>
    describeMember(member, { ...input, followers }, leaderSilentMs, timeoutMs),
  );
  if (problem !== undefined || followers === undefined)
    return { problem, canLose: undefined, members };
  const presentIds = new Set(members.flatMap((member) => (member.absence ? [] : member.id)));
  // During a membership change, each of two sets of voters needs its majority (§6).
  const canLose = context.configuration.voters.reduce((minimum, voters) => {
    const spareCount =
      voters.filter((voter) => presentIds.has(voter)).length - (voters.length >> 1) - 1;
    return Math.max(0, Math.min(minimum, spareCount));
  }, members.length);
  return { problem, canLose, members };
}

function describeMember(
  { id, role: membership }: MemberStatus,
  { status, local, followers }: GroupHealthInput,
  leaderSilentMs: number,
  timeoutMs: number,
): LiveMember {
  const localStatus = local.find((candidate) => candidate.id === id);
  const isLeader = id === status.leaderId;
  const member: LiveMember = {
    id,
    membership,
    role: localStatus?.role ?? (isLeader ? 'leader' : 'follower'),
    term: (localStatus ?? status).term,
    warning:
      localStatus === undefined || localStatus.disk === 'ok'
        ? undefined
        : `disk ${localStatus.disk}`,
  };
  if (localStatus?.role === 'stopped') return { ...member, absence: 'stopped' };
  if (isLeader && leaderSilentMs > timeoutMs)
    return { ...member, absence: 'silent', silentMs: leaderSilentMs };
  if (isLeader) return { ...member, lagEntries: 0, lagMs: 0 };
  const progress = followers && Object.hasOwn(followers, id) ? followers[id] : undefined;
  if (progress === undefined) return localStatus ? member : { ...member, absence: 'unknown' };
  const { silentMs, lagEntries, lagMs, matchIndex, snapshotOffset } = progress;
  if (snapshotOffset !== undefined && silentMs <= timeoutMs)
    return { ...member, lagEntries, lagMs, warning: 'installs a snapshot' };
  // The lag is unknown until the follower responds. `silentMs` counts from the leader's election.
  const lag = matchIndex > 0 && { lagEntries, lagMs };
  if (silentMs > timeoutMs) return { ...member, ...lag, absence: 'silent', silentMs };
  return lag || localStatus ? { ...member, ...lag } : { ...member, absence: 'unknown' };
}
