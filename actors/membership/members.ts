/**
 * The members of a cluster, between the log that names them and the transport that reaches them
 * (§6). The statechart decides when a change may go on; here is what it cannot know: where servers
 * are, whether a newcomer answers, and what stores they have.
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
 * Called once: with the index at which the change begins, or with why it does not. `isForLater`:
 * this leader cannot begin it now, and it or the next one may soon.
 */
export type ChangeBegun = (
  refusal: string | undefined,
  index?: number,
  isForLater?: boolean,
) => void;

/** Why a server stops that was removed. */
export const removedReason = 'the server was removed from its cluster';

export interface MembersOptions {
  readonly id: ServerId;
  /** Name of the cluster. */
  readonly cluster: string;
  /** As the server was started: they count until the first change. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly transport: Transport;
  readonly clock: Clock;
  /** With whom the cluster was founded; known once the server runs. */
  readonly founding: () => string;
  /** What the machine knows; undefined before it runs. */
  readonly context: () => ServerContext | undefined;
  readonly post: (event: EventOf<'ChangeMembers'>) => void;
  /** Members have changed, and the latest configuration is committed; also when it was before. */
  readonly changed: () => void;
  /** One more configuration was committed: each once, in order. */
  readonly committed: (configuration: Configuration) => void;
}

export class Members {
  readonly #options: MembersOptions;
  /** The stores that servers were met with. */
  readonly #stores = new Map<ServerId, string>();
  readonly #waits = new StateWaits();
  #seen: Configuration | undefined;
  #isCommitted = true;
  #leaderId: ServerId | undefined;
  /** Whom it talks to, by address. */
  #reached: Readonly<Record<ServerId, string>>;
  /** Configurations up to here are no news. */
  #toldIndex = 0;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#reached = options.servers;
  }

  met(serverId: ServerId, storeId: string): void {
    this.#stores.set(serverId, storeId);
  }

  /**
   * Whom to talk to before the machine runs. Servers are where this one was told that they are, and
   * those that it was not told of where the log says. Once members have changed, the log counts for
   * all, as `stepped` tells the transport at once; what this server was told is then the place to
   * try when nobody is there.
   */
  firstReach(c: Configuration): Pick<TransportOptions, 'servers' | 'isNewcomer'> {
    const { id, servers, transport } = this.#options;
    const isNewcomer = !serversOf(c).includes(id) && !c.retired.includes(id);
    if (isNewcomer) return { servers, isNewcomer };
    const isFollowing = c.level >= membersLevel && transport.reach !== undefined;
    const lacking = [...c.outgoing, ...c.members].filter((m) => !isFollowing || m.id === id);
    return { servers: { ...pairsOf(lacking, 'address'), ...servers }, isNewcomer };
  }

  /** To be told of every step: what the log says of members may have changed, or be committed. */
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
   * Calls `done` once the log has a configuration behind `index`, or with why it never will.
   * Answers what takes that back.
   */
  whenBehind(index: number, done: ReadDone): Cancel {
    return this.#waits.add(index + 1, done);
  }

  /** Nothing changes here any more. */
  stop(reason: string): void {
    this.#waits.refuse(reason);
  }

  /** What was committed before this server started is no news. */
  recovered(commitIndex: number): void {
    this.#toldIndex = commitIndex;
  }

  /** To be told of each committed configuration: as an entry that is applied, or in a snapshot. */
  applied(c: Configuration): void {
    if (c.index <= this.#toldIndex || c.level < membersLevel) return;
    this.#toldIndex = c.index;
    this.#options.committed(c);
  }

  /** Whether the log says that this server was removed, and it has no office to hand over. */
  isRemoved({ id, configuration: c, commitIndex, leadership }: ServerContext): boolean {
    return c.index <= commitIndex && leadership === undefined && c.retired.includes(id);
  }

  /** Whether it knows of its removal, and hands over: it stops by itself once it has. */
  isHandingOver({ id, configuration: c, leadership }: ServerContext): boolean {
    return leadership !== undefined && c.retired.includes(id);
  }

  /** Until it has told its successor: whoever shuts it out after that follows the next leader. */
  isNeeded(context: ServerContext): boolean {
    return this.isHandingOver(context) && !context.leadership!.hasToldTimeoutNow;
  }

  /** Begins a change, if this server leads and it can be. */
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

  /** What the leader knows; or `done` is told why this server cannot change anything now. */
  #leading(done: ChangeBegun): ServerContext | undefined {
    const { id, context } = this.#options;
    const known = context();
    let why = 'does not lead';
    if (known?.leadership !== undefined) {
      const isNew = known.commitIndex < known.leadership.noOpIndex;
      if (!isNew && !this.isHandingOver(known)) return known;
      why = isNew ? 'was elected only now; try again' : 'was removed, and hands over; try again';
    }
    done(`server ${id} ${why}`, undefined, true);
    return undefined;
  }

  /** Who belongs to the cluster, and where they are reached. */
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

  /** A newcomer has it from the log alone. */
  #foundingOf(c: Configuration): string {
    return c.founding || this.#options.founding();
  }

  /** Before the first change somebody may run a release that could not read it. */
  #olderAmong(ids: readonly ServerId[], { add = {} }: MembersChange): string | undefined {
    const { featureLevels } = this.#options.transport;
    if (featureLevels === undefined) return undefined;
    const isOld = (id: ServerId) => (featureLevels.get(id) ?? 0) < membersLevel;
    const stay = ids.filter((id) => id !== this.#options.id && !Object.hasOwn(add, id));
    const older = stay.find(isOld);
    if (older === undefined) return undefined;
    const why = featureLevels.has(older)
      ? `${older} runs an older release, which knows no changes of members; upgrade it`
      : `${older} was not met yet, and may run an older release; start it, or remove it, too`;
    return `${why} first`;
  }

  /** The members as they are reached: the first change writes down how servers were started. */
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
