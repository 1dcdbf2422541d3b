/**
 * Cluster membership: joint consensus (§6) with a learner phase (thesis §4.2.1).
 *
 * One change can add, remove and re-address several servers. The leader validates it and performs a
 * handshake with each joining server. It then appends up to three configurations, each after the
 * previous one has committed:
 *
 * 1. Learning: the joining servers replicate the log without voting, until they have caught up.
 * 2. Joint: elections and commits need a majority of both the old and the new voters.
 * 3. Settled: the new voters decide alone. A removed leader transfers leadership, then stops.
 *
 * Parts:
 * - `machines/change.ts` computes the configurations, and `machines/rules/membership.ts` decides
 *   when a change starts and advances.
 * - This file adds what the statechart cannot know: addresses, store ids and feature levels.
 * - `learnerHandshake.ts` checks joining servers; `peers.ts` computes the transport's peer set.
 * - `changeMembers.ts` is the caller's side, and `../membersFormat.ts` the request format.
 * - `survey.ts` and `recovery.ts` work offline, to recover from the loss of a majority.
 *
 * Invariants:
 * - At most one change is in progress. Its target is in the log, so any leader can finish it.
 * - A removed id is never reused.
 * - A peer is accepted as soon as an entry names it, and dropped only after its removal commits.
 *
 * Limits: a change can be cancelled only in the learning phase. The first change requires feature
 * level 3 on every server that stays. Offline recovery bypasses consensus and can lose committed
 * entries.
 */
import { membersLevel } from '../../machines/change.js';
import { type Configuration, type Member, serversOf } from '../../machines/configuration.js';
import type { EventOf, ServerContext } from '../../machines/context.js';
import type { ServerId } from '../../machines/entry.js';
import { objectionToChange } from '../../machines/rules/changing.js';
import type { MembersChange, MembersReport } from '../membersFormat.js';
import { membersOf } from '../observing/status.js';
import type { ReadDone } from '../pending/readQueue.js';
import { StateWaits } from '../pending/stateWaits.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { Transport, TransportOptions } from '../transport/transport.js';
import { changeFlaw, wantedBy } from './changeFlaw.js';
import { meetNewcomers } from './meetNewcomers.js';
import { pairsOf, reachOf } from './reach.js';

/**
 * Called once, with the index of the change's first entry or with why the change did not start.
 * `isRetryable` means that this leader or the next one may accept it soon.
 */
export type ChangeBegun = (
  refusal: string | undefined,
  index?: number,
  isForLater?: boolean,
) => void;

/** The stop reason of a server that was removed. */
export const removedReason = 'the server was removed from its cluster';

export interface MembersOptions {
  readonly id: ServerId;
  /** Name of the cluster. */
  readonly cluster: string;
  /** The addresses given at startup. They take precedence over the log until the first change. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Returns the bootstrap fingerprint, which is known once the server has started. */
  readonly founding: () => string;
  /** Returns the statechart's context; undefined before the server has started. */
  readonly context: () => ServerContext | undefined;
  readonly post: (event: EventOf<'ChangeMembers'>) => void;
  /** Called when a changed configuration is found to be committed, including at startup. */
  readonly changed: () => void;
  /** Called once for each newly committed configuration, in order. */
  readonly committed: (configuration: Configuration) => void;
}

export class Members {
  readonly #options: MembersOptions;
  /** Store ids by server id, as learned in handshakes. */
  readonly #stores = new Map<ServerId, string>();
  readonly #waits = new StateWaits();
  #seen: Configuration | undefined;
  #isCommitted = true;
  #leaderId: ServerId | undefined;
  /** The addresses of the transport's current peers, by server id. */
  #reached: Readonly<Record<ServerId, string>>;
  /** Index of the last configuration that was reported, or the commit index at startup. */
  #toldIndex = 0;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#reached = options.servers;
  }

  met(serverId: ServerId, storeId: string): void {
    this.#stores.set(serverId, storeId);
  }

  /**
   * Returns the peers with which to open the transport: the startup addresses, completed from the
   * log. After a membership change, `onStep` supplies the log's addresses instead, and the startup
   * addresses serve as fallbacks.
   */
  firstReach(c: Configuration): Pick<TransportOptions, 'servers' | 'isNewcomer'> {
    const { id, servers, transport } = this.#options;
    const isNewcomer = !serversOf(c).includes(id) && !c.retired.includes(id);
    if (isNewcomer) return { servers, isNewcomer };
    const isFollowing = c.level >= membersLevel && transport.reach !== undefined;
    const lacking = [...c.outgoing, ...c.members].filter((m) => !isFollowing || m.id === id);
    return { servers: { ...pairsOf(lacking, 'address'), ...servers }, isNewcomer };
  }

  /** Called after every step. Updates the transport if the configuration or the leader changed. */
  stepped(context: ServerContext): void {
    const { configuration: c, commitIndex, leaderId } = context;
    const isNews = c !== this.#seen || (!this.#isCommitted && commitIndex >= c.index);
    if (!isNews && leaderId === this.#leaderId) return;
    if (c !== this.#seen) this.#waits.reached(c.index);
    this.#seen = c;
    this.#isCommitted = commitIndex >= c.index;
    this.#leaderId = leaderId;
    if (c.level < membersLevel) return;
    const reach = reachOf(context, this.#reached);
    this.#reached = reach.servers;
    this.#options.transport.reach?.(reach);
    if (isNews && this.#isCommitted) this.#options.changed();
  }

  /**
   * Calls `done` once the log has a configuration after `index`, or with an error if the server
   * stops. Returns a cancel function.
   */
  whenBehind(index: number, done: ReadDone): Cancel {
    return this.#waits.add(index + 1, done);
  }

  /** Fails all pending waits. */
  stop(reason: string): void {
    this.#waits.refuse(reason);
  }

  /** Suppresses reports of configurations that were committed before startup. */
  recovered(commitIndex: number): void {
    this.#toldIndex = commitIndex;
  }

  /** Called for each committed configuration, from an applied entry or a restored snapshot. */
  applied(c: Configuration): void {
    if (c.index <= this.#toldIndex || c.level < membersLevel) return;
    this.#toldIndex = c.index;
    this.#options.committed(c);
  }

  /** Whether this server's removal is committed and it has no leadership to transfer. */
  isRemoved({ id, configuration: c, commitIndex, leadership }: ServerContext): boolean {
    return c.index <= commitIndex && leadership === undefined && c.retired.includes(id);
  }

  /** Whether this server is a removed leader, which stops after transferring leadership. */
  isHandingOver({ id, configuration: c, leadership }: ServerContext): boolean {
    return leadership !== undefined && c.retired.includes(id);
  }

  /** Whether this removed leader must keep running, because it has not yet sent TimeoutNow. */
  isNeeded(context: ServerContext): boolean {
    return this.isHandingOver(context) && !context.leadership!.hasToldTimeoutNow;
  }

  /** Validates a change and starts it, if this server is the leader. */
  change(change: MembersChange, done: ChangeBegun): void {
    const context = this.#leading(done);
    if (context === undefined) return;
    const refusal = this.#objection(context, this.#event(context, change, []), change);
    if (refusal !== undefined) return done(refusal);
    meetNewcomers(this.#options, change.add ?? {}, (absence, newcomers) => {
      if (absence === undefined) this.#begin(change, newcomers, done);
      else done(absence);
    });
  }

  #begin(change: MembersChange, newcomers: readonly Member[], done: ChangeBegun): void {
    const { id, context, post } = this.#options;
    const before = this.#leading(done);
    if (before === undefined) return;
    const event = this.#event(before, change, newcomers);
    const objection = this.#objection(before, event, change);
    if (objection !== undefined) return done(objection);
    post(event);
    const { index } = context()!.configuration;
    if (index > before.configuration.index) return done(undefined, index);
    done(`server ${id} is handing leadership over; try again`, undefined, true);
  }

  #event(
    { configuration: c }: ServerContext,
    change: MembersChange,
    newcomers: readonly Member[],
  ): EventOf<'ChangeMembers'> {
    const { clock } = this.#options;
    return {
      type: 'ChangeMembers',
      wanted: wantedBy(change, c),
      known: [...newcomers, ...this.#known(c, change.move)],
      founding: this.#foundingOf(c),
      ifIndex: change.ifIndex,
      atMs: clock.monotonicMs(),
    };
  }

  #objection(
    context: ServerContext,
    event: EventOf<'ChangeMembers'>,
    change: MembersChange,
  ): string | undefined {
    const { configuration: c } = context;
    return (
      changeFlaw(change, c, this.#known(c)) ??
      objectionToChange(context, event) ??
      (c.level < membersLevel ? this.#olderAmong(event.wanted, change) : undefined)
    );
  }

  /** Returns the context if this leader can start a change; otherwise passes `done` the reason. */
  #leading(done: ChangeBegun): ServerContext | undefined {
    const { id, context } = this.#options;
    const known = context();
    let why = 'does not lead';
    if (known?.leadership !== undefined) {
      const isNew = known.commitIndex < known.leadership.noOpIndex;
      if (!isNew && !this.isHandingOver(known)) return known;
      why = isNew ? 'was elected only now; try again' : 'was only just elected; try again';
    }
    done(`server ${id} ${why}`, undefined, true);
    return undefined;
  }

  /** Returns the current members and their addresses. */
  report({ configuration: c, commitIndex, leaderId }: ServerContext): MembersReport {
    const { cluster } = this.#options;
    const reached = new Map(this.#known(c).map(({ id, address }) => [id, address]));
    const { index, wanted, retired } = c;
    return {
      cluster,
      founding: this.#foundingOf(c),
      leaderId,
      index,
      isCommitted: index <= commitIndex,
      members: membersOf(c).map((member) => ({ ...member, address: reached.get(member.id)! })),
      wanted,
      retired,
    };
  }

  /** Returns the bootstrap fingerprint. A joined server has it only in the configuration. */
  #foundingOf(c: Configuration): string {
    return c.founding || this.#options.founding();
  }

  /** Returns an error if a remaining server may run a release without membership changes. */
  #olderAmong(ids: readonly ServerId[], { add = {} }: MembersChange): string | undefined {
    const { featureLevels } = this.#options.transport;
    if (featureLevels === undefined) return undefined;
    const isOld = (id: ServerId) => (featureLevels.get(id) ?? 0) < membersLevel;
    const stay = ids.filter((id) => id !== this.#options.id && !Object.hasOwn(add, id));
    const older = stay.find(isOld);
    if (older === undefined) return undefined;
    const why = featureLevels.has(older)
      ? `${older} runs an older release without membership changes; upgrade it`
      : `${older} has not connected yet, and may run an older release; start it, or remove ` +
        'it, too';
    return `${why} first`;
  }

  /** Returns the members with current addresses. The first change records the startup addresses. */
  #known(c: Configuration, move: MembersChange['move'] = {}): readonly Member[] {
    const { servers } = this.#options;
    return [...c.members, ...c.outgoing].map((member) => {
      const { id, storeId } = member;
      const started = c.level < membersLevel ? servers[id] : undefined;
      const address = move[id] ?? started ?? member.address;
      return { ...member, address, storeId: storeId || (this.#stores.get(id) ?? '') };
    });
  }
}
