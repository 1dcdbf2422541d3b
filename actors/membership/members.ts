/**
 * Cluster membership: joint consensus (§6) with a learner phase (thesis §4.2.1).
 *
 * One change can add, remove and re-address several servers. The leader validates it and performs a
 * handshake with each joining or moved server. It then appends up to three configurations, each
 * after the previous one has committed:
 *
 * 1. Learning: the joining servers replicate the log without voting, until they have caught up.
 * 2. Joint: elections and commits need a majority of both the old and the new voters.
 * 3. Settled: the new voters decide alone. A removed leader transfers leadership, then stops.
 *
 * Parts:
 * - `machines/state/membershipChange.ts` computes the configurations, and
 *   `machines/rules/membership.ts` decides when a change starts and advances.
 * - This file adds what the statechart cannot know: addresses, store ids and feature levels.
 * - `learnerHandshake.ts` checks joining servers; `peers.ts` computes the transport's peer set.
 * - `quorumAfterChange.ts` checks moved servers, and that a quorum remains at the new addresses.
 * - `changeMembers.ts` is the caller's side, and `../membersFormat.ts` the request format.
 * - `inspectDataFolder.ts` and `recovery.ts` work offline, to recover from the loss of a majority.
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

import { changeRejectionReason } from '../../machines/rules/membership.js';
import {
  type Configuration,
  hasChangedMembers,
  type Member,
  serversOf,
} from '../../machines/state/configuration.js';
import type { EventOf, ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import { votersOf } from '../../machines/state/membershipChange.js';
import type { MembersChange, MembersReport } from '../membersFormat.js';
import { membersOf } from '../observing/status.js';
import { IndexWaiters } from '../pending/indexWaiters.js';
import type { ReadCallback } from '../pending/readQueue.js';
import type { Cancel, Clock } from '../time/clock.js';
import { isSameAddress } from '../transport/address.js';
import type { Transport, TransportOptions } from '../transport/transport.js';
import { handshakeWithLearners } from './learnerHandshake.js';
import { fieldById, peersOf } from './peers.js';
import {
  handshakeWithMoved,
  type MoveResults,
  validateResultingQuorum,
} from './quorumAfterChange.js';

/**
 * Called once, with the index of the change's first entry, or with the reason why the change did
 * not start. `isRetryable` means that this leader or the next one may accept the change soon.
 */
export type ChangeStartCallback = (
  rejection: string | undefined,
  index?: number,
  isRetryable?: boolean,
) => void;

export const removedReason = 'the server was removed from its cluster';

export interface MembershipManagerOptions {
  readonly id: ServerId;
  readonly cluster: string;
  /** The address of this process's Redis front end, if any. */
  readonly front?: string | undefined;
  /** The addresses given at startup. They override those in the log until the members change. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Returns the cluster's fingerprint (its initial members). Valid once the server has started. */
  readonly fingerprint: () => string;
  /** Returns the statechart's context; undefined before the server has started. */
  readonly context: () => ServerContext | undefined;
  readonly post: (event: EventOf<'ChangeMembers'>) => void;
  /** Called when a membership change is known to be committed, also at startup. */
  readonly onMembersChanged: () => void;
  /** Called once for each newly committed configuration, in order. */
  readonly onCommitted: (configuration: Configuration) => void;
}

export class MembershipManager {
  readonly #options: MembershipManagerOptions;
  /** Store ids by server id, as learned in handshakes. */
  readonly #storeIds = new Map<ServerId, string>();
  readonly #configurationWaiters = new IndexWaiters();
  #lastConfiguration: Configuration | undefined;
  #isCommitted = true;
  #leaderId: ServerId | undefined;
  /** The addresses of the transport's current peers, by server id. */
  #peerAddresses: Readonly<Record<ServerId, string>>;
  /** Log index of the last configuration passed to `onCommitted`. It starts at the commit index. */
  #reportedIndex = 0;

  constructor(options: MembershipManagerOptions) {
    this.#options = options;
    this.#peerAddresses = options.servers;
  }

  recordStoreId(serverId: ServerId, storeId: string): void {
    this.#storeIds.set(serverId, storeId);
  }

  /**
   * Returns the peers with which to open the transport. Addresses given at startup are used first,
   * and the log supplies any that are missing. Once the membership has changed, the priority is
   * reversed: `onStep` supplies the addresses from the log, and the startup addresses are
   * fallbacks.
   */
  initialPeers(config: Configuration): Pick<TransportOptions, 'servers' | 'isNewcomer'> {
    const { id, servers, transport } = this.#options;
    const isNewcomer = !serversOf(config).includes(id) && !config.retired.includes(id);
    if (isNewcomer) return { servers, isNewcomer };
    const usesLogAddresses = hasChangedMembers(config) && transport.reach !== undefined;
    const loggedMembers = [...config.outgoing, ...config.members].filter(
      (m) => !usesLogAddresses || m.id === id,
    );
    return { servers: { ...fieldById(loggedMembers, 'address'), ...servers }, isNewcomer };
  }

  /** Called after every step. Updates the transport if the configuration or the leader changed. */
  onStep(context: ServerContext): void {
    const { configuration: config, commitIndex, leaderId } = context;
    const hasChanged =
      config !== this.#lastConfiguration || (!this.#isCommitted && commitIndex >= config.index);
    if (!hasChanged && leaderId === this.#leaderId) return;
    if (config !== this.#lastConfiguration) this.#configurationWaiters.advanceTo(config.index);
    this.#lastConfiguration = config;
    this.#isCommitted = commitIndex >= config.index;
    this.#leaderId = leaderId;
    if (!hasChangedMembers(config)) return;
    const peers = peersOf(context, this.#peerAddresses);
    this.#peerAddresses = peers.servers;
    this.#options.transport.reach?.(peers);
    if (hasChanged && this.#isCommitted) this.#options.onMembersChanged();
  }

  /**
   * Calls `done` once the log has a configuration entry with an index above `index`, or with an
   * error if the server stops. Returns a cancel function.
   */
  whenConfigurationAfter(index: number, done: ReadCallback): Cancel {
    return this.#configurationWaiters.add(index + 1, done);
  }

  stop(reason: string): void {
    this.#configurationWaiters.rejectAll(reason);
  }

  /** Keeps `onCommitted` from being called for configurations committed before startup. */
  onRecovered(commitIndex: number): void {
    this.#reportedIndex = commitIndex;
  }

  /** Called for each committed configuration, from an applied entry or a restored snapshot. */
  onApplied(config: Configuration): void {
    if (config.index <= this.#reportedIndex || !hasChangedMembers(config)) return;
    this.#reportedIndex = config.index;
    this.#options.onCommitted(config);
  }

  /** Whether this server's removal is committed and it has no leadership to transfer. */
  isRemoved({ id, configuration: config, commitIndex, leadership }: ServerContext): boolean {
    return config.index <= commitIndex && leadership === undefined && config.retired.includes(id);
  }

  /** Whether this server is a removed leader, which stops after transferring leadership. */
  isHandingOver({ id, configuration: config, leadership }: ServerContext): boolean {
    return leadership !== undefined && config.retired.includes(id);
  }

  /** Whether this is a removed leader that has yet to send TimeoutNow to its successor. */
  mustKeepRunning(context: ServerContext): boolean {
    return this.isHandingOver(context) && !context.leadership!.hasToldTimeoutNow;
  }

  /** Validates a change and starts it, if this server is the leader. */
  startChange(change: MembersChange, done: ChangeStartCallback): void {
    const context = this.#requireLeader(done);
    if (context === undefined) return;
    const rejection = this.#validate(context, this.#toChangeEvent(context, change, []), change);
    if (rejection !== undefined) return done(rejection);
    handshakeWithLearners(this.#options, change.add ?? {}, (handshakeError, learners) => {
      if (handshakeError !== undefined) return done(handshakeError);
      handshakeWithMoved(this.#options, change.move ?? {}, context.settings.heartbeatMs, (moves) =>
        this.#propose(change, learners, moves, done),
      );
    });
  }

  #propose(
    change: MembersChange,
    learners: readonly Member[],
    moves: MoveResults,
    done: ChangeStartCallback,
  ): void {
    const { id, context, post } = this.#options;
    const contextBefore = this.#requireLeader(done);
    if (contextBefore === undefined) return;
    const event = this.#toChangeEvent(contextBefore, change, learners);
    const rejection = this.#validate(contextBefore, event, change);
    if (rejection !== undefined) return done(rejection);
    const quorumRejection = validateResultingQuorum(contextBefore, event, moves);
    if (quorumRejection !== undefined)
      return done(quorumRejection.reason, undefined, quorumRejection.isRetryable);
    post(event);
    const { index } = context()!.configuration;
    // A message that waited in the mailbox may have brought another leader's configuration.
    const isSameTerm = context()!.currentTerm === contextBefore.currentTerm;
    if (isSameTerm && index > contextBefore.configuration.index) return done(undefined, index);
    done(`server ${id} is handing leadership over; try again`, undefined, true);
  }

  #toChangeEvent(
    { configuration: config }: ServerContext,
    change: MembersChange,
    learners: readonly Member[],
  ): EventOf<'ChangeMembers'> {
    const { clock } = this.#options;
    return {
      type: 'ChangeMembers',
      wanted: targetVoters(change, config),
      known: [...learners, ...this.#knownMembers(config, change.move)],
      founding: this.#fingerprintOf(config),
      ifIndex: change.ifIndex,
      atMs: clock.monotonicMs(),
    };
  }

  #validate(
    context: ServerContext,
    event: EventOf<'ChangeMembers'>,
    change: MembersChange,
  ): string | undefined {
    const { configuration: config } = context;
    return (
      validateChange(change, config, this.#knownMembers(config)) ??
      changeRejectionReason(context, event)
    );
  }

  /** Returns the Raft context if this server can start a change; else tells `done` why not. */
  #requireLeader(done: ChangeStartCallback): ServerContext | undefined {
    const { id, context } = this.#options;
    const currentContext = context();
    let reason = 'does not lead';
    if (currentContext?.leadership !== undefined) {
      const isNewLeader = currentContext.commitIndex < currentContext.leadership.noOpIndex;
      if (!isNewLeader && !this.isHandingOver(currentContext)) return currentContext;
      reason = isNewLeader
        ? 'was only just elected; try again'
        : 'was removed and is handing over; try again';
    }
    done(`server ${id} ${reason}`, undefined, true);
    return undefined;
  }

  /** Returns the current members and their addresses. */
  report({ configuration: config, commitIndex, leaderId }: ServerContext): MembersReport {
    const { id: ownId, cluster, front } = this.#options;
    const addresses = new Map(this.#knownMembers(config).map(({ id, address }) => [id, address]));
    const { index, wanted, retired } = config;
    return {
      cluster,
      founding: this.#fingerprintOf(config),
      leaderId,
      index,
      isCommitted: index <= commitIndex,
      members: membersOf(config).map((member) => ({
        ...member,
        address: addresses.get(member.id)!,
      })),
      wanted,
      retired,
      ...(front === undefined ? {} : { fronts: { [ownId]: front } }),
    };
  }

  /** Returns the cluster's fingerprint. A server that joined later reads it from `config`. */
  #fingerprintOf(config: Configuration): string {
    return config.founding || this.#options.fingerprint();
  }

  /**
   * Returns the members with their current addresses. Until the first membership change, the
   * current addresses are those given at startup. The first change records them in the log.
   */
  #knownMembers(config: Configuration, move: MembersChange['move'] = {}): readonly Member[] {
    const { servers } = this.#options;
    return [...config.members, ...config.outgoing].map((member) => {
      const { id, storeId } = member;
      const startupAddress = hasChangedMembers(config) ? undefined : servers[id];
      const address = move[id] ?? startupAddress ?? member.address;
      return { ...member, address, storeId: storeId || (this.#storeIds.get(id) ?? '') };
    });
  }
}

/**
 * Returns the servers that will be voters after a change. As a special case, a request to remove
 * exactly the servers that are still being added cancels the whole change in progress.
 */
function targetVoters(
  { add = {}, remove = [] }: MembersChange,
  config: Configuration,
): readonly ServerId[] {
  const voters = votersOf(config);
  const learners = config.wanted.filter((id) => !voters.includes(id));
  const isCancellation =
    learners.length > 0 &&
    learners.every((id) => remove.includes(id)) &&
    remove.every((id) => learners.includes(id));
  const baseVoters = config.wanted.length === 0 || isCancellation ? voters : config.wanted;
  return [...baseVoters.filter((id) => !remove.includes(id)), ...Object.keys(add)];
}

/** Returns why a change is invalid, or undefined. `knownMembers` has the current addresses. */
function validateChange(
  { add = {}, remove = [], move = {} }: MembersChange,
  config: Configuration,
  knownMembers: readonly Member[],
): string | undefined {
  const newAddresses = { ...add, ...move };
  if (Object.keys(newAddresses).length + remove.length === 0)
    return 'it changes nothing: say whom to add, remove or move';
  const ids = serversOf(config);
  const nonMember = [...remove, ...Object.keys(move)].find((id) => !ids.includes(id));
  if (nonMember !== undefined) return `${nonMember} is no member: these are ${ids.join(', ')}`;
  const existingId = Object.keys(add).find((id) => ids.includes(id));
  if (existingId !== undefined) return `${existingId} is a member already; choose a new id`;
  const remainingServers = knownMembers.filter(({ id }) => !remove.includes(id));
  const addresses = {
    ...Object.fromEntries(remainingServers.map((m) => [m.id, m.address])),
    ...newAddresses,
  };
  for (const [id, address] of Object.entries(newAddresses)) {
    const addressOwnerId = Object.keys(addresses).find(
      (other) => other !== id && isSameAddress(addresses[other]!, address),
    );
    if (addressOwnerId === undefined) continue;
    const replaceAdvice =
      Object.hasOwn(add, id) && ids.includes(addressOwnerId)
        ? `, or replace ${addressOwnerId}`
        : '';
    return `${address} is the address of ${addressOwnerId}; give ${id} another one${replaceAdvice}`;
  }
  return undefined;
}
