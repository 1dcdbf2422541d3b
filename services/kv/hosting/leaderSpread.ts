/**
 * Balances the leaders of several groups across the processes that host them, since each process
 * has only one core for the groups that it leads.
 *
 * It acts only after a spontaneous election or the return of a server, so it does not undo an
 * operator's transfer.
 */
import type { RaftEvent } from '../../../actors/observing/raftEvents.js';
import type { Status } from '../../../actors/observing/status.js';
import type { Observable } from '../../../actors/observing/subject.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';

/** What the balancer needs from a hosted group. */
export interface SpreadGroup {
  readonly name: string;
  readonly isLeader: boolean;
  leaderId(): ServerId | undefined;
  status(): Status;
  readonly events$: Observable<RaftEvent>;
  /** Starts a leadership transfer. */
  transfer(to: ServerId): void;
}

interface SpreadOptions {
  readonly id: ServerId;
  readonly groups: readonly SpreadGroup[];
  readonly clock: Clock;
}

/** A follower that has been silent for this long counts as down, in ms. */
const silentMs = 1_000;
/** A follower that lags by this many entries would stall clients during a transfer. */
const lagEntriesMax = 1_000;
/** Delay after an election, in ms, so that followers that are down can be recognized. */
const restMs = 1_500;

export class LeaderSpread {
  readonly #options: SpreadOptions;
  /**
   * When the latest trigger for balancing occurred, in monotonic ms; undefined if none is pending.
   */
  #unsettledMs: number | undefined;
  /** The available followers at the last pass, if this process led a group then. */
  #present: ReadonlySet<ServerId> | undefined;

  constructor(options: SpreadOptions) {
    this.#options = options;
    for (const { events$ } of options.groups) {
      let isByChance = false;
      events$.subscribe((event) => {
        if (event.type === 'electionStarted') isByChance = event.reason !== 'transfer';
        if (event.type === 'electionWon' && isByChance) this.#unsettle();
      });
    }
  }

  /** Transfers one leadership if another server leads at least two groups fewer than this one. */
  look(): void {
    const { id, groups, clock } = this.#options;
    const led = groups.filter(({ isLeader }) => isLeader);
    const present = presentFor(led);
    const before = this.#present ?? present;
    if ([...present].some((one) => !before.has(one))) this.#unsettle();
    this.#present = led.length === 0 ? undefined : present;
    const isSettled = clock.monotonicMs() < (this.#unsettledMs ?? Infinity) + restMs;
    if (isSettled || led.length < 2) return;
    const leaders = groups.map((group) => group.leaderId());
    // The counts are not final while a group has no leader.
    if (leaders.includes(undefined)) return;
    const countOf = (server: ServerId) => leaders.filter((leader) => leader === server).length;
    const [least] = [...present].sort((a, b) => countOf(a) - countOf(b) || (a < b ? -1 : 1));
    this.#unsettledMs = undefined;
    if (least === undefined || countOf(id) - countOf(least) < 2) return;
    // Check again after the transfer, since more may be needed.
    this.#unsettle();
    led.findLast((group) => group.status().followers[least] !== undefined)?.transfer(least);
  }

  #unsettle(): void {
    this.#unsettledMs = this.#options.clock.monotonicMs();
  }
}

/** The servers that are up and caught up in every led group of which they are voters. */
function presentFor(led: readonly SpreadGroup[]): ReadonlySet<ServerId> {
  const [present, absent] = [new Set<ServerId>(), new Set<ServerId>()];
  for (const group of led) {
    const { members, followers } = group.status();
    for (const { id, role } of members) {
      const follower = followers[id];
      if (role !== 'voter' || follower === undefined) continue;
      // `silentMs` alone is not enough: it starts at 0 for a follower that has never responded.
      const isThere = follower.state === 'replicating' && follower.silentMs < silentMs;
      if (isThere && follower.lagEntries < lagEntriesMax) present.add(id);
      else absent.add(id);
    }
  }
  return new Set([...present].filter((id) => !absent.has(id)));
}
