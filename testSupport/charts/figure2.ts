/**
 * A reference model of a server: Figure 2 of the Raft paper, written as plainly as possible,
 * without effects or flow control. It adds pre-vote (thesis §9.6), leader stickiness (thesis
 * §4.2.3), check-quorum (thesis §6.2) and leadership transfer (thesis §3.10). Its own vote and
 * entries count only once they are durable, and it avoids leading while its disk is not working. It
 * knows snapshot messages but not chunks, and never compacts its log. It must share no logic with
 * the implementation that it checks.
 */

import type { Role } from '../../machines/server.js';
import type { EventOf, ServerEvent } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';

export interface Figure2Options {
  readonly role: Role;
  readonly currentTerm: number;
  /** The terms of the log's entries. */
  readonly log: readonly number[];
  readonly voters: readonly ServerId[];
  /** How long a leader counts as live after its last message, in ms. */
  readonly electionTimeoutMinMs: number;
  /** How long a leader continues without contact to a majority, in ms. */
  readonly electionTimeoutMaxMs: number;
}

const selfId = 'S1';

export class Figure2 {
  role: Role;
  /** The roles entered during the last event, in order. */
  entered: Role[] = [];
  currentTerm: number;
  votedFor: ServerId | undefined;
  commitIndex = 0;
  /** Whether the last request was granted or succeeded. Undefined if it got no response. */
  answer: boolean | undefined;
  log: number[];
  readonly #start: Figure2Options;
  /** The time of the last message from a leader of any term. */
  #leaderContactMs = -Infinity;
  /** The time of the last response from each follower. */
  #contactMs = new Map<ServerId, number>();
  /** The start time of the current leadership transfer, if there is one. */
  #transferStartMs: number | undefined;
  #disk: EventOf<'diskChanged'>['disk'] = 'ok';
  #granted = new Set<ServerId>();
  #refused = new Set<ServerId>();
  #matchIndex = new Map<ServerId, number>();

  constructor(start: Figure2Options) {
    this.#start = start;
    this.role = start.role;
    this.currentTerm = start.currentTerm;
    this.log = [...start.log];
    this.#enter(start.role);
  }

  receive(event: ServerEvent): void {
    this.answer = undefined;
    this.entered = [];
    if (this.#isRequestThatMustNotDisturb(event)) return;
    if ('term' in event && event.type !== 'PreVoteRequest' && event.term > this.currentTerm) {
      this.currentTerm = event.term;
      this.votedFor = undefined;
      this.#enter('follower');
    }
    if (event.type === 'diskChanged') this.#disk = event.disk;
    if (event.type === 'timer.election') this.#timeOut();
    if (event.type === 'timer.heartbeat') this.#onHeartbeat(event);
    if (event.type === 'TransferLeadership') this.#startTransfer(event.to, event.atMs);
    if (event.type === 'PreVoteRequest') this.answer = this.#wouldVote(event);
    if (event.type === 'RequestVoteRequest') this.#requestVote(event);
    if (event.type === 'AppendEntriesRequest') this.#appendEntries(event);
    if (event.type === 'PreVoteResponse') this.#countPreVote(event);
    if (event.type === 'RequestVoteResponse') this.#countVote(event);
    if (event.type === 'AppendEntriesResponse') this.#countAppendResponse(event);
    if (event.type === 'InstallSnapshotRequest') this.#followLeader(event);
    if (event.type === 'InstallSnapshotResponse') this.#countInstall(event);
    if (event.type === 'TimeoutNowRequest') this.#timeOutNow(event);
    if (event.type === 'persisted' && event.number > 0) this.#countItself();
    const mayAppend = this.role === 'leader' && this.#transferStartMs === undefined;
    if (event.type === 'ClientRequest' && mayAppend) {
      this.log.push(...event.proposals.map(() => this.currentTerm));
    }
  }

  #enter(role: Role, atMs = 0): void {
    this.role = role;
    this.entered.push(role);
    this.#granted = new Set(role === 'preCandidate' ? [selfId] : []);
    this.#refused = new Set();
    this.#transferStartMs = undefined;
    if (role === 'candidate') {
      this.currentTerm++;
      this.votedFor = selfId;
    }
    if (role === 'leader') {
      this.#matchIndex.clear();
      for (const id of this.#start.voters) this.#contactMs.set(id, atMs);
      this.log.push(this.currentTerm);
    }
  }

  #timeOut(): void {
    if (this.role === 'leader') return;
    this.#enter(this.#mayCampaign ? 'preCandidate' : 'follower');
  }

  #timeOutNow(event: EventOf<'TimeoutNowRequest'>): void {
    if (this.role !== 'follower' || event.term < this.currentTerm) return;
    if (this.#mayCampaign) this.#enter('candidate');
  }

  get #mayCampaign(): boolean {
    return this.#disk === 'ok' && this.#start.voters.includes(selfId);
  }

  /** Handles the heartbeat timer. Stepping down without a quorum takes priority. */
  #onHeartbeat({ atMs }: { readonly atMs: number }): void {
    if (this.role !== 'leader') return;
    const { electionTimeoutMaxMs } = this.#start;
    if (!this.#hasQuorumContact(atMs, electionTimeoutMaxMs)) return this.#enter('follower');
    if (this.#transferStartMs === undefined) {
      if (this.#disk !== 'ok') this.#startTransfer(undefined, atMs);
    } else if (atMs - this.#transferStartMs >= electionTimeoutMaxMs) {
      this.#transferStartMs = undefined;
    }
  }

  /** Starts a transfer to `to` or any responsive voter, once an entry of this term is committed. */
  #startTransfer(to: ServerId | undefined, atMs: number): void {
    const isEstablished = this.log[this.commitIndex - 1] === this.currentTerm;
    if (this.role !== 'leader' || !isEstablished || this.#transferStartMs !== undefined) return;
    const { voters, electionTimeoutMinMs } = this.#start;
    const others = voters.filter((id) => id !== selfId);
    const isResponsive = (id: ServerId) => atMs - this.#contactMs.get(id)! < electionTimeoutMinMs;
    if (to === undefined ? others.some(isResponsive) : others.includes(to))
      this.#transferStartMs = atMs;
  }

  #hasQuorumContact(atMs: number, withinMs: number): boolean {
    const isInContact = (id: ServerId) => atMs - (this.#contactMs.get(id) ?? -Infinity) < withinMs;
    return this.#isMajority((id) => id === selfId || isInContact(id));
  }

  // ---- RequestVote

  #isRequestThatMustNotDisturb(event: ServerEvent): boolean {
    return event.type === 'RequestVoteRequest' && !event.isTransfer && this.#isLeaderLive(event);
  }

  #isLeaderLive({ atMs }: { readonly atMs: number }): boolean {
    const { electionTimeoutMinMs } = this.#start;
    if (this.role === 'follower') return atMs - this.#leaderContactMs < electionTimeoutMinMs;
    return this.role === 'leader' && this.#hasQuorumContact(atMs, electionTimeoutMinMs);
  }

  #isUpToDate(event: { readonly lastLogTerm: number; readonly lastLogIndex: number }): boolean {
    const lastTerm = this.log.at(-1)!;
    if (event.lastLogTerm !== lastTerm) return event.lastLogTerm > lastTerm;
    return event.lastLogIndex >= this.log.length;
  }

  #wouldVote(event: EventOf<'PreVoteRequest'>): boolean {
    if (this.#isLeaderLive(event)) return false;
    return event.term > this.currentTerm && this.#isUpToDate(event);
  }

  #requestVote(event: EventOf<'RequestVoteRequest'>): void {
    const isFree = this.votedFor === undefined || this.votedFor === event.from;
    const canVote = this.role === 'follower' || this.role === 'preCandidate';
    this.answer = canVote && event.term === this.currentTerm && isFree && this.#isUpToDate(event);
    if (!this.answer) return;
    this.votedFor = event.from;
    this.#enter('follower');
  }

  #countPreVote(event: EventOf<'PreVoteResponse'>): void {
    if (this.role !== 'preCandidate' || event.forTerm !== this.currentTerm + 1) return;
    if (event.voteGranted) this.#granted.add(event.from);
    if (this.#isMajority((id) => this.#granted.has(id))) this.#enter('candidate');
  }

  #countVote(event: EventOf<'RequestVoteResponse'>): void {
    if (this.role !== 'candidate' || event.term !== this.currentTerm) return;
    (event.voteGranted ? this.#granted : this.#refused).add(event.from);
    this.#becomeLeaderIfElected();
  }

  #becomeLeaderIfElected(): void {
    // A candidate that can no longer win waits for its timer, and ignores later votes.
    if (!this.#isMajority((id) => !this.#refused.has(id))) return;
    if (this.#isMajority((id) => this.#granted.has(id))) this.#enter('leader');
  }

  // ---- AppendEntries

  #appendEntries(event: EventOf<'AppendEntriesRequest'>): void {
    this.answer = false;
    if (!this.#followLeader(event)) return; // (AppendEntries 1)
    const { prevLogIndex, prevLogTerm, entries, leaderCommit } = event;
    if (this.#disk === 'full' && entries.length > 0) {
      this.answer = undefined;
      return;
    }
    if ((this.log[prevLogIndex - 1] ?? 0) !== prevLogTerm) return; // (AppendEntries 2)
    for (const { index, term } of entries) {
      if (this.log[index - 1] !== term) this.log.length = index - 1; // (AppendEntries 3)
      this.log[index - 1] = term; // (AppendEntries 4)
    }
    const lastNew = prevLogIndex + entries.length;
    this.commitIndex = Math.max(this.commitIndex, Math.min(leaderCommit, lastNew)); // (5)
    this.answer = true;
  }

  /** Follows the sender if it is the leader of the current term. Returns whether it is. */
  #followLeader({ term, atMs }: { readonly term: number; readonly atMs: number }): boolean {
    if (term < this.currentTerm || this.role === 'leader') return false;
    this.#enter('follower');
    this.#leaderContactMs = atMs;
    return true;
  }

  #countInstall(event: EventOf<'InstallSnapshotResponse'>): void {
    if (this.role !== 'leader' || event.term !== this.currentTerm) return;
    this.#contactMs.set(event.from, event.atMs);
    if (event.isInstalled) this.#noteMatch(event.from, event.baseIndex);
  }

  #countAppendResponse(event: EventOf<'AppendEntriesResponse'>): void {
    if (this.role !== 'leader' || event.term !== this.currentTerm) return;
    this.#contactMs.set(event.from, event.atMs);
    if (event.success) this.#noteMatch(event.from, event.matchIndex);
  }

  #countItself(): void {
    this.#granted.add(selfId);
    if (this.role === 'candidate') this.#becomeLeaderIfElected();
    else if (this.role === 'leader') this.#noteMatch(selfId, this.log.length);
  }

  /** Rules for Servers, Leaders 4. */
  #noteMatch(id: ServerId, index: number): void {
    this.#matchIndex.set(id, Math.max(index, this.#matchIndex.get(id) ?? 0));
    for (let n = this.log.length; n > this.commitIndex; n--) {
      const hasEntry = (server: ServerId) => (this.#matchIndex.get(server) ?? 0) >= n;
      if (this.log[n - 1] !== this.currentTerm || !this.#isMajority(hasEntry)) continue;
      this.commitIndex = n;
    }
  }

  #isMajority(predicate: (id: ServerId) => boolean): boolean {
    const { voters } = this.#start;
    return voters.filter(predicate).length * 2 > voters.length;
  }
}
