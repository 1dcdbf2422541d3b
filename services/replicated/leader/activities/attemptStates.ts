/**
 * The life of an attempt on the leader, as a table of states. `activityRunner.ts` sends the events,
 * and an event without a transition is ignored. The next attempt of an activity starts afresh.
 *
 * On the leader: delayed → queued → claiming → running → ended.
 * On a worker:   delayed → queued → unassigned → assigned → ended.
 * On a leader that hands over:               running → assigned → ended.
 * With a rate limit, `queued` is followed by throttled → eligible.
 */

export type AttemptState =
  | 'delayed'
  | 'queued'
  | 'throttled'
  | 'eligible'
  | 'moving'
  | 'claiming'
  | 'running'
  | 'unassigned'
  | 'assigned'
  | 'ended';

export type AttemptEvent =
  | 'due' //            no delay is left
  | 'needsToken' //     it must wait for its turn within its rate limit
  | 'tokenFree' //      that turn has come
  | 'turnOnLeader' //   the lane gives the attempt a slot, and the leader runs it
  | 'turnOnWorker' //   the same, but a worker must run it
  | 'turnLost' //       those workers are gone, or an older attempt takes the slot
  | 'shardClosed' //    its shard is moving away
  | 'shardsChanged' //  the group serves other shards
  | 'laneChanged' //    a deploy has changed its code or its input
  | 'claimed' //        the log has this leader's claim
  | 'claimOutdated' //  that claim is for other code than the active one, or has no token
  | 'claimLost' //      the proposal of a claim has had no effect
  | 'workerClaimed' //  the log has an offer to a worker, or its claim
  | 'passedOn' //       the log has assigned the running attempt to this server's own worker
  | 'end'; //           the activity has ended, or the claim of this attempt has

/** What an attempt holds in its lane. */
export type LanePlace = 'queue' | 'slot' | 'none';

/** What an attempt holds in `rateLimiter.ts`, if its activity has a rate limit. */
export type RatePlace = 'queue' | 'turn' | 'token';

interface StateConfig {
  readonly place: LanePlace;
  readonly ratePlace?: RatePlace;
  /** Set while `workerDispatcher.ts` knows the attempt. */
  readonly isRemote?: true;
  /** Set while the attempt is due, and no process has it. */
  readonly isWaiting?: true;
  readonly on: Readonly<Partial<Record<AttemptEvent, AttemptState>>>;
}

/** The log decides. A claim whose proposal seemed lost may take effect later. */
const followLog = {
  claimed: 'running',
  claimOutdated: 'delayed',
  workerClaimed: 'assigned',
  end: 'ended',
} as const;

const leaveQueue = {
  ...followLog,
  needsToken: 'throttled',
  turnOnLeader: 'claiming',
  turnOnWorker: 'unassigned',
  shardClosed: 'moving',
} as const;

export const attemptStates: Readonly<Record<AttemptState, StateConfig>> = {
  /** The initial state. It lasts for the delay before a retry, or after an outdated claim. */
  delayed: { place: 'none', on: { ...followLog, due: 'queued' } },
  queued: { place: 'queue', isWaiting: true, on: leaveQueue },
  /** Like a delay, this wait is intended, so it raises no alert. */
  throttled: {
    place: 'none',
    ratePlace: 'queue',
    on: { ...followLog, tokenFree: 'eligible', laneChanged: 'queued' },
  },
  /** The attempt waits for a slot, and takes a token with it if one is still free. */
  eligible: {
    place: 'queue',
    ratePlace: 'turn',
    isWaiting: true,
    on: { ...leaveQueue, laneChanged: 'queued' },
  },
  /** Nothing can be claimed in a moving shard, but the move may be cancelled. */
  moving: { place: 'none', isWaiting: true, on: { ...followLog, shardsChanged: 'queued' } },
  /** The leader has proposed its claim. */
  claiming: {
    place: 'slot',
    ratePlace: 'token',
    isWaiting: true,
    on: { ...followLog, claimLost: 'queued', laneChanged: 'queued' },
  },
  /** The leader runs the function, and then proposes its outcome (`activityRun.ts`). */
  running: { place: 'slot', on: { passedOn: 'assigned', end: 'ended' } },
  /** The attempt waits for a worker with a free slot. */
  unassigned: {
    place: 'slot',
    ratePlace: 'token',
    isRemote: true,
    isWaiting: true,
    on: { ...followLog, turnLost: 'queued', needsToken: 'throttled', laneChanged: 'queued' },
  },
  /** A worker has the claim. If that worker is lost, the claim passes to another. */
  assigned: { place: 'slot', isRemote: true, on: followLog },
  ended: { place: 'none', on: {} },
};
