/** Leader rules that start and advance a membership change (§6, `state/membershipChange.ts`). */

import { type Configuration, encodeConfiguration } from '../state/configuration.js';
import type { EventOf, RuleResult, ServerContext } from '../state/context.js';
import { proposal, type ServerId } from '../state/entry.js';
import {
  changeState,
  changeTo,
  jointConfiguration,
  settledConfiguration,
  votersOf,
} from '../state/membershipChange.js';
import { isQuorum } from '../state/quorum.js';
import { appendAndReplicate, toEntries } from './leading.js';

type ChangeMembers = EventOf<'ChangeMembers'>;

/** Returns a one-line reason why the change cannot start now, or undefined if it can. */
export function changeRejectionReason(
  context: ServerContext,
  event: ChangeMembers,
): string | undefined {
  const { configuration: config } = context;
  const { wanted, ifIndex } = event;
  if (ifIndex !== undefined && ifIndex !== config.index) {
    return (
      `the members have changed meanwhile: the configuration is at index ${config.index}, not ` +
      `${ifIndex}`
    );
  }
  if (wanted.length === 0) return 'a cluster needs a voter: the last one cannot be removed';
  const retired = wanted.find((id) => config.retired.includes(id));
  if (retired !== undefined) {
    return `${retired} was removed from this cluster, and ids cannot be reused; choose a new one`;
  }
  if (!isSettledAndCommitted(context) && !isCancellation(context, wanted)) {
    const targetText = config.wanted.length > 0 ? ` to ${config.wanted.join(', ')}` : '';
    const learners = config.wanted.filter((id) => !votersOf(config).includes(id)).join(', ');
    const remedy = learners === '' ? '' : `, or remove ${learners} to cancel it`;
    return `a change${targetText} is under way; wait until it is done${remedy}`;
  }
  if (isMajorityReachable(context, wanted, event.atMs)) return undefined;
  return `too few of ${wanted.join(', ')} answer to confirm the change`;
}

export function mayChange(context: ServerContext, event: ChangeMembers): boolean {
  return changeRejectionReason(context, event) === undefined;
}

/** Starts a change by appending its first configuration. */
export function changeMembers(context: ServerContext, event: ChangeMembers): RuleResult {
  const { wanted, known, founding, atMs } = event;
  return appendConfiguration(
    context,
    changeTo(context.configuration, wanted, known, founding),
    atMs,
  );
}

/**
 * Whether the membership change can move to its next phase. The latest configuration must be
 * committed. To enter joint consensus, the joining servers (learners) must also have caught up, and
 * a majority of the new voters must be reachable.
 */
export function isChangeDue(context: ServerContext, event: { readonly atMs: number }): boolean {
  const { configuration: config, commitIndex } = context;
  const state = changeState(config);
  if (state === 'settled' || config.index > commitIndex) return false;
  if (state === 'joint') return true;
  const learners = config.wanted.filter((id) => !votersOf(config).includes(id));
  return (
    learners.every((id) => hasCaughtUp(context, id)) &&
    isMajorityReachable(context, config.wanted, event.atMs)
  );
}

export function continueChange(
  context: ServerContext,
  { atMs }: { readonly atMs: number },
): RuleResult {
  const { configuration: config } = context;
  return appendConfiguration(
    context,
    changeState(config) === 'joint' ? settledConfiguration(config) : jointConfiguration(config),
    atMs,
  );
}

/**
 * Whether no membership change is in progress and the latest configuration is committed. A new
 * change must wait for this, because overlapping changes could create two disjoint quorums.
 */
function isSettledAndCommitted({ configuration: config, commitIndex }: ServerContext): boolean {
  return changeState(config) === 'settled' && config.index <= commitIndex;
}

/** Whether the request cancels the pending change, by asking for the current voters again. */
function isCancellation(
  { configuration: config, commitIndex }: ServerContext,
  wanted: readonly ServerId[],
) {
  const voters = votersOf(config);
  const isCurrentVoters =
    wanted.length === voters.length && wanted.every((id) => voters.includes(id));
  return changeState(config) === 'learning' && config.index <= commitIndex && isCurrentVoters;
}

/** Whether a learner has caught up: the committed entries that it lacks fit in one message. */
function hasCaughtUp({ log, commitIndex, leadership, settings }: ServerContext, id: ServerId) {
  const { state, matchIndex } = leadership!.progress[id]!;
  if (state !== 'replicating') return false;
  const { entriesPerMessageMax, bytesPerMessageMax } = settings;
  const missing = log.slice(matchIndex + 1, entriesPerMessageMax, bytesPerMessageMax);
  return (missing.at(-1)?.index ?? matchIndex) >= commitIndex;
}

function isMajorityReachable(
  context: ServerContext,
  wanted: readonly ServerId[],
  atMs: number,
): boolean {
  return isQuorum([wanted], (id) => hasRecentContact(context, id, atMs));
}

/**
 * Whether a server has responded recently. A server for which the leader has no `Progress` yet
 * counts as reachable, so the caller that proposes the change must check that server itself.
 */
export function hasRecentContact(context: ServerContext, other: ServerId, atMs: number): boolean {
  const { id, leadership, settings } = context;
  const sinceMs = atMs - settings.electionTimeoutMaxMs;
  return other === id || (leadership!.progress[other]?.contactMs ?? atMs) > sinceMs;
}

function appendConfiguration(
  context: ServerContext,
  next: Configuration,
  atMs: number,
): RuleResult {
  const entry = proposal('configuration', encodeConfiguration(next));
  return appendAndReplicate(context, toEntries(context, [entry], 0), atMs);
}
