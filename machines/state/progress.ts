/**
 * The leader's replication progress and flow control for one follower.
 *
 * Pipelining needs a state in addition to Figure 2's `nextIndex` and `matchIndex`. In *probing*,
 * the point where the logs match is unknown, so one message is sent at a time. In *replicating*,
 * messages are pipelined within a window. In *snapshotting*, the follower needs compacted entries
 * and receives a snapshot in chunks (§7).
 *
 * The leader keeps `Progress` as plain data and updates it with the functions below.
 * `progressMachine` presents the same functions as a statechart.
 */
import { assign, setup } from 'xstate';
import { createPatcher } from '../basics/patch.js';
import type { LogBase } from './log.js';
import type { Settings } from './settings.js';

interface InFlightRequest {
  readonly lastIndex: number;
  readonly bytes: number;
}

interface SnapshotTransfer {
  /** The last entry that the snapshot covers. */
  readonly base: LogBase;
  readonly offset: number;
  /** When that chunk was sent, in ms on the leader's monotonic clock. */
  readonly sentMs: number;
}

export interface Progress {
  readonly state: 'probing' | 'replicating' | 'snapshotting';
  /** The last index known to match the leader's log and be durable on the follower (Figure 2). */
  readonly matchIndex: number;
  /** Next index to send (Figure 2). */
  readonly nextIndex: number;
  /** While probing: whether a probe request has been sent and is still unanswered. */
  readonly isProbed: boolean;
  /** While replicating: the unacknowledged requests, oldest first. */
  readonly inFlight: readonly InFlightRequest[];
  readonly bytesInFlight: number;
  /**
   * When replication last made progress, in ms on the monotonic clock. This time is updated when
   * `matchIndex` advances, and when a request is sent while no other request is in flight.
   */
  readonly movedMs: number;
  /** While snapshotting: the snapshot being sent. */
  readonly installing: SnapshotTransfer | undefined;
  /** The latest heartbeat round that the follower acknowledged in this term (thesis §6.4). */
  readonly round: number;
  /** When the follower last responded, in ms on the leader's monotonic clock. */
  readonly contactMs: number;
  /** When the leader sent the latest request that the follower acknowledged; used for leases. */
  readonly answeredSentMs: number;
}

const noneInFlight: readonly InFlightRequest[] = [];

export const patchProgress = createPatcher<Progress>((progress) => ({
  state: progress.state,
  matchIndex: progress.matchIndex,
  nextIndex: progress.nextIndex,
  isProbed: progress.isProbed,
  inFlight: progress.inFlight,
  bytesInFlight: progress.bytesInFlight,
  movedMs: progress.movedMs,
  installing: progress.installing,
  round: progress.round,
  contactMs: progress.contactMs,
  answeredSentMs: progress.answeredSentMs,
}));

/**
 * Returns a follower's progress at the start of a term. The leader starts by probing from the end
 * of its log (Figure 2, `nextIndex[]`). `contactMs` is set to `nowMs`, so that a new leader does
 * not step down immediately.
 */
export function initialProgress(nextIndex: number, nowMs: number): Progress {
  return {
    state: 'probing',
    matchIndex: 0,
    nextIndex,
    isProbed: false,
    inFlight: noneInFlight,
    bytesInFlight: 0,
    movedMs: nowMs,
    installing: undefined,
    round: 0,
    contactMs: nowMs,
    answeredSentMs: Number.NEGATIVE_INFINITY,
  };
}

/** Whether flow control allows another message with entries. */
export function maySend(progress: Progress, settings: Settings): boolean {
  if (progress.state === 'snapshotting') return false;
  if (progress.state === 'probing') return !progress.isProbed;
  return (
    progress.inFlight.length < settings.messagesInFlightMax &&
    progress.bytesInFlight < settings.bytesInFlightMax
  );
}

/** Records that entries up to `lastIndex`, of total size `bytes`, were sent. */
export function afterEntriesSent(
  progress: Progress,
  lastIndex: number,
  bytes: number,
  nowMs: number,
): Progress {
  if (progress.state === 'probing') return { ...progress, isProbed: true };
  return patchProgress(progress, {
    nextIndex: lastIndex + 1,
    inFlight: [...progress.inFlight, { lastIndex, bytes }],
    bytesInFlight: progress.bytesInFlight + bytes,
    movedMs: progress.inFlight.length === 0 ? nowMs : progress.movedMs,
  });
}

/**
 * Records that the logs match up to `matchIndex`, and switches to replicating. A stale response
 * never lowers `matchIndex`. A snapshot transfer in progress continues, unless the follower already
 * has every entry that the snapshot covers.
 */
export function afterAccepted(progress: Progress, matchIndex: number, nowMs: number): Progress {
  const newMatchIndex = Math.max(progress.matchIndex, matchIndex);
  const { state, installing } = progress;
  if (installing !== undefined && newMatchIndex < installing.base.index) {
    return newMatchIndex === progress.matchIndex
      ? progress
      : { ...progress, matchIndex: newMatchIndex, movedMs: nowMs };
  }
  const isReplicating = state === 'replicating';
  const inFlight = isReplicating
    ? progress.inFlight.filter((request) => request.lastIndex > newMatchIndex)
    : noneInFlight;
  return patchProgress(progress, {
    state: 'replicating',
    matchIndex: newMatchIndex,
    nextIndex: Math.max(isReplicating ? progress.nextIndex : 0, newMatchIndex + 1),
    isProbed: false,
    inFlight,
    bytesInFlight: inFlight.reduce((bytes, request) => bytes + request.bytes, 0),
    movedMs: newMatchIndex > progress.matchIndex ? nowMs : progress.movedMs,
    installing: undefined,
  });
}

/** Whether a rejection of `prevLogIndex` refers to a current request rather than a stale one. */
export function isCurrentRefusal(progress: Progress, prevLogIndex: number): boolean {
  if (progress.state === 'snapshotting') return false;
  return progress.state === 'probing'
    ? prevLogIndex === progress.nextIndex - 1
    : prevLogIndex > progress.matchIndex;
}

/** Records a log mismatch: probes again from `nextIndex`, but never below `matchIndex + 1`. */
export function afterRefused(progress: Progress, nextIndex: number): Progress {
  return {
    ...progress,
    state: 'probing',
    nextIndex: Math.max(nextIndex, progress.matchIndex + 1),
    isProbed: false,
    inFlight: noneInFlight,
    bytesInFlight: 0,
  };
}

/** Starts sending the snapshot at `base`, because the entries the follower needs were compacted. */
export function startSnapshotting(progress: Progress, base: LogBase, nowMs: number): Progress {
  return {
    ...progress,
    state: 'snapshotting',
    nextIndex: base.index + 1,
    isProbed: false,
    inFlight: noneInFlight,
    bytesInFlight: 0,
    installing: { base, offset: 0, sentMs: nowMs },
  };
}

/**
 * Returns a heartbeat's `prevLogIndex`. Normally this is the last index sent, so that the heartbeat
 * detects lost messages. If a lot of data is in flight and replication is making progress, returns
 * `matchIndex` instead. The heartbeat can then overtake large entries without being rejected.
 */
export function heartbeatIndex(progress: Progress, nowMs: number, settings: Settings): number {
  const { state, matchIndex, nextIndex, bytesInFlight, movedMs } = progress;
  if (state === 'snapshotting') return 0;
  const hasLargeBacklog = bytesInFlight > settings.bytesPerMessageMax;
  const isProgressing = nowMs - movedMs < settings.electionTimeoutMinMs;
  return hasLargeBacklog && isProgressing ? matchIndex : nextIndex - 1;
}

export function afterChunkSent(progress: Progress, offset: number, nowMs: number): Progress {
  const { base } = progress.installing!;
  return { ...progress, installing: { base, offset, sentMs: nowMs } };
}

type ProgressEvent =
  | { type: 'sent'; lastIndex: number; bytes: number; nowMs: number }
  | { type: 'accepted'; matchIndex: number; nowMs: number }
  | { type: 'refused'; prevLogIndex: number; nextIndex: number }
  | { type: 'compacted'; base: LogBase; nowMs: number }
  | { type: 'chunkSent'; offset: number; nowMs: number };

type ProgressEventOf<T extends ProgressEvent['type']> = Extract<ProgressEvent, { type: T }>;

interface ChartArgs {
  readonly context: { readonly progress: Progress };
  readonly event: ProgressEvent;
}

/** Wraps an update of a `Progress` as an `assign` action for events of type `T`. */
function updateOn<T extends ProgressEvent['type']>(
  update: (progress: Progress, event: ProgressEventOf<T>) => Progress,
) {
  return ({ context, event }: ChartArgs) => ({
    progress: update(context.progress, event as ProgressEventOf<T>),
  });
}

const progressSetup = setup({
  types: {
    context: {} as { progress: Progress },
    events: {} as ProgressEvent,
    input: {} as { nextIndex: number },
  },
  guards: {
    isCurrentRefusal: ({ context, event }) =>
      event.type === 'refused' && isCurrentRefusal(context.progress, event.prevLogIndex),
    coversSnapshot: ({ context, event }) =>
      event.type === 'accepted' && event.matchIndex >= context.progress.installing!.base.index,
  },
  actions: {
    sent: assign(
      updateOn<'sent'>((progress, event) =>
        afterEntriesSent(progress, event.lastIndex, event.bytes, event.nowMs),
      ),
    ),
    accepted: assign(
      updateOn<'accepted'>((progress, event) =>
        afterAccepted(progress, event.matchIndex, event.nowMs),
      ),
    ),
    refused: assign(
      updateOn<'refused'>((progress, event) => afterRefused(progress, event.nextIndex)),
    ),
    compacted: assign(
      updateOn<'compacted'>((progress, event) =>
        startSnapshotting(progress, event.base, event.nowMs),
      ),
    ),
    chunkSent: assign(
      updateOn<'chunkSent'>((progress, event) =>
        afterChunkSent(progress, event.offset, event.nowMs),
      ),
    ),
  },
});

/** A follower's replication progress as a statechart. It calls the functions in this file. */
export const progressMachine = progressSetup.createMachine({
  id: 'progress',
  initial: 'probing',
  context: ({ input }) => ({ progress: initialProgress(input.nextIndex, 0) }),
  on: { compacted: { target: '.snapshotting', actions: 'compacted' } },
  states: {
    probing: {
      on: {
        sent: { actions: 'sent' },
        accepted: { target: 'replicating', actions: 'accepted' },
        refused: { guard: 'isCurrentRefusal', actions: 'refused' },
      },
    },
    replicating: {
      on: {
        sent: { actions: 'sent' },
        accepted: { actions: 'accepted' },
        refused: { guard: 'isCurrentRefusal', target: 'probing', actions: 'refused' },
      },
    },
    snapshotting: {
      on: {
        chunkSent: { actions: 'chunkSent' },
        accepted: [
          { guard: 'coversSnapshot', target: 'replicating', actions: 'accepted' },
          { actions: 'accepted' },
        ],
      },
    },
  },
});
