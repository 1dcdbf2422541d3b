/** The events that a server reports: elections, snapshots, transfers, stalls and disk health. */

import { roleOf, type ServerSnapshot } from '../../machines/server.js';
import type { DiskCondition, ServerEvent } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { FailedInstance, InstanceWarning } from '../failedActors.js';
import type { Status } from './status.js';

export type RaftEvent =
  /** The server's role, term or known leader changed. */
  | { readonly type: 'changed'; readonly status: Status }
  /** The server became a candidate in `term`. */
  | { readonly type: 'electionStarted'; readonly term: number; readonly reason: ElectionReason }
  | { readonly type: 'electionWon'; readonly term: number }
  /** The server is no longer the leader. */
  | { readonly type: 'leadershipLost'; readonly term: number; readonly reason: LossReason }
  | { readonly type: 'transferStarted'; readonly to: ServerId }
  /** The target of a leadership transfer did not take over within an election timeout. */
  | { readonly type: 'transferAborted'; readonly to: ServerId }
  /** A step of a membership change was committed. `status` shows the resulting members. */
  | { readonly type: 'membersChanged'; readonly status: Status }
  /** The server was removed from its cluster, and has stopped permanently. */
  | { readonly type: 'removed' }
  /** A snapshot of the server's own state up to `index` is durable. */
  | { readonly type: 'snapshotTaken'; readonly index: number; readonly bytes: number }
  /** A snapshot transfer to a follower completed. */
  | { readonly type: 'snapshotSent'; readonly to: ServerId; readonly index: number }
  /** The server's state was replaced by a snapshot from the leader. */
  | { readonly type: 'snapshotInstalled'; readonly index: number; readonly bytes: number }
  /** Taking or transferring a snapshot failed and will be retried. The previous one is kept. */
  | {
      readonly type: 'snapshotFailed';
      readonly during: 'taking' | 'sending' | 'receiving';
      readonly error: Error;
    }
  /**
   * A follower lost entries up to `index` after acknowledging them. The leader resends those
   * entries. Either the follower runs on an old copy of its data folder, or its disk loses synced
   * writes.
   */
  | { readonly type: 'entriesForgotten'; readonly by: ServerId; readonly index: number }
  /**
   * The condition of the disk changed. For a stall, `cause` is `threadPool` if writes are waiting
   * because other work in this process occupies Node's thread pool. For a full disk, it is
   * `snapshots` if they have failed until the log has used up its memory.
   */
  | {
      readonly type: 'diskChanged';
      readonly disk: DiskCondition;
      readonly cause?: 'threadPool' | 'snapshots';
    }
  /** The process or its event loop stalled for about `ms` milliseconds. */
  | { readonly type: 'stalled'; readonly ms: number }
  /** The wall clock jumped by `ms` milliseconds. Entry timestamps adjust to it gradually. */
  | { readonly type: 'clockJumped'; readonly ms: number }
  /** The host's clock is `ms` ahead of the cluster's time. The server uses the cluster's time. */
  | { readonly type: 'clockApart'; readonly ms: number }
  /** A replicated instance failed, and is frozen until repaired. Every server emits this. */
  | ({ readonly type: 'instanceFailed' } & FailedInstance)
  | InstanceWarning
  /** The server stopped itself because its store failed or an invariant was violated. */
  | { readonly type: 'failed'; readonly error: Error };

export type ElectionReason =
  /** The leader was silent for an election timeout, and the server then won a pre-vote. */
  | 'leaderSilent'
  /** The leader requested a leadership transfer. */
  | 'transfer';

export type LossReason =
  /** Another server has a newer term. */
  | 'newerTerm'
  /** No quorum responded within an election timeout. */
  | 'noQuorum';

/**
 * Returns an `entriesForgotten` event if a follower's rejection of AppendEntries lowered its match
 * index. A lower match index means that the follower lost entries that it had acknowledged.
 */
export function detectLostEntries(
  event: ServerEvent,
  before: ServerSnapshot,
  after: ServerSnapshot,
): RaftEvent | undefined {
  if (event.type !== 'AppendEntriesResponse' || event.success) return undefined;
  const { from: by } = event;
  const index = before.context.leadership?.progress[by]?.matchIndex ?? 0;
  const matchIndexAfter = after.context.leadership?.progress[by]?.matchIndex ?? index;
  return matchIndexAfter < index ? { type: 'entriesForgotten', by, index } : undefined;
}

/** Returns the election and leadership events that a statechart step implies. */
export function leadershipEventsOf(
  event: ServerEvent,
  before: ServerSnapshot,
  after: ServerSnapshot,
): readonly RaftEvent[] {
  const events: RaftEvent[] = [];
  const [roleBefore, roleAfter] = [roleOf(before), roleOf(after)];
  const { currentTerm: term } = after.context;
  const transfer = after.context.leadership?.transfer;
  const transferBefore = before.context.leadership?.transfer;
  if (roleAfter === 'candidate' && roleBefore !== 'candidate') {
    const reason = event.type === 'TimeoutNowRequest' ? 'transfer' : 'leaderSilent';
    events.push({ type: 'electionStarted', term, reason });
  }
  if (roleAfter === 'leader' && roleBefore !== 'leader') events.push({ type: 'electionWon', term });
  if (roleBefore === 'leader' && roleAfter !== 'leader') {
    const reason = term > before.context.currentTerm ? 'newerTerm' : 'noQuorum';
    events.push({ type: 'leadershipLost', term: before.context.currentTerm, reason });
  }
  if (transfer !== undefined && transferBefore === undefined) {
    events.push({ type: 'transferStarted', to: transfer.to });
  }
  if (roleAfter === 'leader' && transfer === undefined && transferBefore !== undefined) {
    events.push({ type: 'transferAborted', to: transferBefore.to });
  }
  return events;
}
