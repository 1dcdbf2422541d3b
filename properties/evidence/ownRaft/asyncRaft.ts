/**
 * A Raft in the style of the labs' solutions: a ticker, an applier, and one task for each RPC.
 *
 * The mistakes are those that Jon Gjengset's "Students' Guide to Raft" describes, in the order of
 * its sections. The last two are from the course's notes on lab 2C (`l-raft2.txt`, "persistence").
 * It can also omit each rule of `omissions.ts`.
 */
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AsyncRaftHost, AsyncRaftPeer, PeerEntry } from '../../protocols/ownRaft/raftPeer.js';
import type { Omission } from './omissions.js';

export const mistakes = {
  trustsHeartbeats: 'accepts an empty AppendEntries without comparing logs',
  alwaysTruncates: 'deletes all entries after prevLogIndex',
  resetsTimerOnAnyRequest: 'resets its election timer when it refuses a vote',
  campaignsOnce: 'starts no new election while it is a candidate',
  keepsOldVote: 'keeps votedFor when it learns of a newer term',
  continuesAfterRejection: 'rejects a stale AppendEntries, but still performs it',
  acceptsGap: 'accepts a prevLogIndex beyond the end of its log',
  commitsWholeLog: 'limits leaderCommit by its log, and not by the last new entry',
  comparesLengths: 'compares logs by length alone when it votes',
  hasSeveralAppliers: 'starts an applier for each commit',
  appliesLate: 'looks for committed entries only when it appends',
  commitsOldTerm: 'commits an entry of an earlier term by counting its replicas',
  hasNoMatchIndex: 'takes nextIndex - 1 for matchIndex',
  countsOldVote: 'counts a vote of an earlier term',
  countsOldAppend: 'counts an acknowledgement of an earlier term',
  matchesCurrentLog: 'takes an acknowledgement for one of its whole current log',
  snapshotsAtWrongIndex: 'takes its commit index for the index of the snapshot',
  savesSnapshotSeparately: 'saves the snapshot before the trimmed log',
  forgetsVote: 'does not persist its vote',
  savesAfterResponse: 'responds before it has persisted new entries',
} as const;

export type Mistake = keyof typeof mistakes | Omission;

interface RequestVote {
  readonly type: 'RequestVote';
  readonly term: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
}

interface AppendEntries {
  readonly type: 'AppendEntries';
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly PeerEntry[];
  readonly leaderCommit: number;
}

interface InstallSnapshot {
  readonly type: 'InstallSnapshot';
  readonly term: number;
  readonly base: PeerEntry;
  readonly data: string;
}

type Request = RequestVote | AppendEntries | InstallSnapshot;

interface Response {
  readonly term: number;
  readonly success: boolean;
  readonly retryFrom?: number;
}

const heartbeatMs = 100;
const electionTimeoutMs = 300;
const voteTimeoutMs = 2_000;
const writeMs = 2;

export class AsyncRaft implements AsyncRaftPeer {
  readonly #host: AsyncRaftHost;
  readonly #mistake: Mistake | undefined;
  readonly #others: readonly number[];
  readonly #events = new EventEmitter();
  #role: 'follower' | 'candidate' | 'leader' = 'follower';
  #term: number;
  #votedFor: number | undefined;
  /** The first entry stands for the snapshot. */
  #log: PeerEntry[];
  #snapshot: string;
  #commitIndex: number;
  #lastApplied: number;
  #deadlineMs = 0;
  #voteCount = 0;
  #nextIndex: number[] = [];
  #matchIndex: number[] = [];

  constructor(host: AsyncRaftHost, mistake?: Mistake) {
    this.#host = host;
    this.#mistake = mistake;
    this.#others = host.peers.filter((peer) => peer !== host.me);
    const saved = host.persister.readRaftState() ?? { term: 0, log: [{ index: 0, term: 0 }] };
    ({ term: this.#term, votedFor: this.#votedFor, log: this.#log } = saved);
    this.#snapshot = host.persister.readSnapshot();
    this.#commitIndex = this.#lastApplied = this.#base.index;
    this.#resetTimer();
    void this.#runTicker();
    void this.#runApplier();
  }

  getState(): { term: number; isLeader: boolean } {
    return { term: this.#term, isLeader: this.#role === 'leader' };
  }

  getLog(): PeerEntry[] {
    return this.#log.slice(1);
  }

  async start(command: unknown): Promise<{ index?: number; term?: number; isLeader: boolean }> {
    if (this.#role !== 'leader') return { isLeader: false };
    const position = { index: this.#last.index + 1, term: this.#term };
    this.#log.push({ ...position, command });
    if (!this.#has('leaderForgetsEntries')) this.#persist();
    if (this.#has('appliesLate')) this.#advanceCommitIndex();
    process.nextTick(() => this.#broadcast());
    return { ...position, isLeader: true };
  }

  async snapshot(index: number, data: string): Promise<void> {
    if (index > this.#base.index && this.#has('savesSnapshotSeparately')) {
      this.#host.persister.save(this.#host.persister.readRaftState(), data);
      await sleep(writeMs);
    }
    const end = this.#has('snapshotsAtWrongIndex') ? this.#commitIndex : index;
    if (index > this.#base.index) this.#compact(this.#entryAt(end)!, data);
  }

  async receive(request: Request, from: number): Promise<Response> {
    this.#observeTerm(request.term);
    const term = this.#term;
    if (request.type === 'RequestVote')
      return this.#vote(request, from)
        ? { term: request.term, success: true }
        : { term, success: false };
    if (request.term < term) {
      if (request.type === 'AppendEntries' && this.#has('continuesAfterRejection'))
        this.#append(request);
      return { term, success: false };
    }
    this.#role = 'follower';
    if (this.#has('resetsVoteInSameTerm')) this.#votedFor = undefined;
    if (!this.#has('keepsTimer')) this.#resetTimer();
    const success =
      request.type === 'AppendEntries' ? this.#append(request) : this.#install(request);
    return { term, success, ...(!success && { retryFrom: this.#commitIndex + 1 }) };
  }

  // ---- Elections

  async #runTicker(): Promise<never> {
    for (;;) {
      await sleep(Math.min(electionTimeoutMs, this.#deadlineMs - Date.now()));
      if (Date.now() < this.#deadlineMs) continue;
      this.#resetTimer();
      const waits = this.#role === 'candidate' && this.#has('campaignsOnce');
      if (this.#role !== 'leader' && !waits) void this.#campaign();
    }
  }

  #resetTimer(): void {
    this.#deadlineMs = Date.now() + Math.round(electionTimeoutMs * (1 + Math.random()));
  }

  #observeTerm(term: number): void {
    if (term <= this.#term) return;
    this.#term = term;
    if (!this.#has('keepsRole')) this.#role = 'follower';
    if (!this.#has('keepsOldVote')) this.#votedFor = undefined;
    this.#persist();
  }

  async #campaign(): Promise<void> {
    const term = (this.#has('campaignsInSameTerm') && this.#term) || ++this.#term;
    this.#role = 'candidate';
    this.#votedFor = this.#has('recordsNoOwnVote') ? undefined : this.#host.me;
    if (!this.#has('forgetsOwnVote')) this.#persist();
    const { index: lastLogIndex, term: lastLogTerm } = this.#last;
    const request = { type: 'RequestVote', term, lastLogIndex, lastLogTerm } as const;
    const timeout = once(AbortSignal.timeout(voteTimeoutMs), 'abort').then(() => undefined);
    if (!this.#has('keepsOldVotes')) this.#voteCount = 0;
    const requestVote = async (peer: number) => {
      const response = await Promise.race([this.#call(peer, request), timeout]);
      if (response === undefined || this.#role !== 'candidate') return;
      if (!response.success && !this.#has('countsRefusals')) return;
      if (this.#term !== term && !this.#has('countsOldVote')) return;
      const votes = 1 + ++this.#voteCount;
      if (2 * votes > this.#host.peers.length - Number(this.#has('electedByHalf')))
        await this.#lead();
    };
    await Promise.all(this.#others.map(requestVote));
  }

  #vote({ term, lastLogIndex, lastLogTerm }: RequestVote, from: number): boolean {
    if (this.#has('resetsTimerOnAnyRequest')) this.#resetTimer();
    const byLength = lastLogTerm === this.#last.term || this.#has('comparesLengths');
    const isLongEnough = lastLogIndex >= this.#last.index || this.#has('comparesTermsOnly');
    const isUpToDate = byLength ? isLongEnough : lastLogTerm > this.#last.term;
    if (term < this.#term && !this.#has('grantsOldRequest')) return false;
    if ((this.#votedFor ?? from) !== from && !this.#has('votesTwice')) return false;
    if (!isUpToDate && !(this.#log.length === 1 && this.#has('votesWithoutSnapshot'))) return false;
    this.#votedFor = from;
    this.#persist();
    this.#resetTimer();
    return true;
  }

  // ---- The leader

  async #lead(): Promise<void> {
    const term = this.#term;
    this.#role = 'leader';
    const isFirst = this.#nextIndex.length === 0;
    if (isFirst || !this.#has('keepsNextIndex'))
      this.#nextIndex = this.#host.peers.map(() => this.#last.index + 1);
    if (isFirst || !this.#has('keepsMatchIndex')) this.#matchIndex = this.#host.peers.map(() => -1);
    while (this.#term === term) {
      this.#broadcast();
      if (this.#has('sendsNoHeartbeats')) return;
      await sleep(heartbeatMs);
    }
  }

  #broadcast(): void {
    if (this.#role === 'leader') for (const peer of this.#others) void this.#replicate(peer);
  }

  async #replicate(peer: number): Promise<void> {
    const request = this.#requestFor(peer);
    const sentIndex =
      request.type === 'AppendEntries'
        ? request.prevLogIndex + request.entries.length
        : request.base.index;
    const response = await this.#call(peer, request);
    if (response === undefined || this.#role !== 'leader') return;
    if (
      request.term !== this.#term &&
      !(this.#has('countsOldAppend') && sentIndex <= this.#last.index)
    )
      return;
    if (response.success) {
      const wasProbe = this.#matchIndex[peer]! < 0;
      const match = this.#has('matchesCurrentLog') ? this.#last.index : sentIndex;
      this.#matchIndex[peer] = Math.max(this.#matchIndex[peer]!, match);
      this.#nextIndex[peer] = this.#matchIndex[peer] + 1;
      if (!this.#has('appliesLate')) this.#advanceCommitIndex();
      if (wasProbe && match < this.#last.index) await this.#replicate(peer);
    } else if (response.retryFrom! < this.#nextIndex[peer]! && !this.#has('neverRetries')) {
      this.#nextIndex[peer] = response.retryFrom!;
      await this.#replicate(peer);
    }
  }

  #requestFor(peer: number): AppendEntries | InstallSnapshot {
    const [term, base, previous] = [
      this.#term,
      this.#base,
      this.#entryAt(this.#nextIndex[peer]! - 1),
    ];
    if (previous === undefined)
      return { type: 'InstallSnapshot', term, base, data: this.#snapshot };
    // Until a follower has accepted one, its requests are empty probes.
    const batchSize = this.#matchIndex[peer]! < 0 ? 0 : undefined;
    // With pipelining, nextIndex runs ahead of what the follower has confirmed.
    if (this.#has('hasNoMatchIndex') && batchSize !== 0)
      this.#nextIndex[peer] = this.#last.index + 1;
    return {
      type: 'AppendEntries',
      term,
      prevLogIndex: previous.index,
      prevLogTerm: previous.term,
      entries: this.#log.slice(previous.index + 1 - base.index).slice(0, batchSize),
      leaderCommit: this.#commitIndex,
    };
  }

  #advanceCommitIndex(): void {
    const matches = this.#has('hasNoMatchIndex')
      ? this.#nextIndex.map((next) => next - 1)
      : this.#matchIndex;
    const index = matches.with(this.#host.me, this.#last.index).sort((a, b) => b - a)[
      (matches.length - Number(this.#has('commitsOnHalf'))) >> 1
    ]!;
    if (this.#entryAt(index)?.term === this.#term || this.#has('commitsOldTerm'))
      this.#commit(index);
  }

  // ---- Followers

  #append({ prevLogIndex, prevLogTerm, entries, leaderCommit }: AppendEntries): boolean {
    const baseIndex = this.#base.index;
    const isUnchecked =
      prevLogIndex < baseIndex ||
      (entries.length === 0 && this.#has('trustsHeartbeats')) ||
      this.#has(prevLogIndex > this.#last.index ? 'acceptsGap' : 'skipsTermCheck');
    if (!isUnchecked && this.#entryAt(prevLogIndex)?.term !== prevLogTerm) return false;
    if (this.#has('alwaysTruncates')) this.#log.length = Math.max(1, prevLogIndex + 1 - baseIndex);
    const keptIndex = this.#has('keepsConflicts') ? this.#last.index : baseIndex;
    const fresh = entries.findIndex(
      ({ index, term }) => index > keptIndex && this.#entryAt(index)?.term !== term,
    );
    if (fresh < 0 && this.#has('appendsDuplicates')) this.#log.push(...entries);
    if (fresh >= 0) {
      this.#log = [
        ...this.#log.slice(0, entries[fresh]!.index - baseIndex),
        ...entries.slice(fresh),
        ...(this.#has('keepsEntriesAfterConflict')
          ? this.#log.slice(entries.at(-1)!.index + 1 - baseIndex)
          : []),
      ];
      if (this.#has('savesAfterResponse')) void sleep(writeMs).then(() => this.#persist());
      else if (!this.#has('forgetsEntries')) this.#persist();
    }
    const confirmed = this.#has('commitsWholeLog') ? leaderCommit : prevLogIndex + entries.length;
    this.#commit(Math.min(leaderCommit, confirmed, this.#last.index));
    return true;
  }

  #install({ base, data }: InstallSnapshot): true {
    if (base.index <= this.#commitIndex && !this.#has('installsOldSnapshot')) return true;
    if (this.#has('dropsSuffix')) this.#log.length = 1;
    this.#compact(base, data);
    this.#commit(base.index);
    return true;
  }

  // ---- The applier, the log and the host

  #commit(index: number): void {
    if (index <= this.#commitIndex) return;
    this.#commitIndex = index;
    if (this.#has('hasSeveralAppliers')) void this.#applyCommitted();
    else this.#events.emit('commit');
  }

  async #runApplier(): Promise<never> {
    for (;;) {
      await once(this.#events, 'commit');
      await this.#applyCommitted();
    }
  }

  async #applyCommitted(): Promise<void> {
    while (this.#lastApplied < Math.min(this.#commitIndex, this.#last.index)) {
      const { index } = this.#base;
      const message =
        this.#lastApplied < index
          ? { index, snapshot: this.#snapshot }
          : this.#entryAt(this.#lastApplied + 1)!;
      if (!('snapshot' in message && this.#has('ignoresSnapshotState'))) this.#host.apply(message);
      // Like a send on the labs' channel, this lets other tasks run.
      await sleep(1);
      this.#lastApplied = message.index;
    }
  }

  get #base(): PeerEntry {
    return this.#log[0]!;
  }

  get #last(): PeerEntry {
    return this.#log.at(-1)!;
  }

  #entryAt(index: number): PeerEntry | undefined {
    return this.#log[index - this.#base.index];
  }

  #compact({ index, term }: PeerEntry, data: string): void {
    const kept =
      this.#entryAt(index)?.term === term || this.#has('keepsWrongSuffix') ? this.#log : [];
    this.#log = [{ index, term }, ...kept.filter((entry) => entry.index > index)];
    this.#snapshot = data;
    this.#persist();
  }

  #persist(): void {
    const votedFor = this.#has('forgetsVote') ? undefined : this.#votedFor;
    const term = this.#has('forgetsTerm') ? 0 : this.#term;
    const snapshot = this.#has('forgetsSnapshot') ? undefined : this.#snapshot;
    this.#host.persister.save({ term, votedFor, log: this.#log }, snapshot);
  }

  async #call(peer: number, request: Request): Promise<Response | undefined> {
    const response = await this.#host.call<Response>(peer, request);
    if (response !== undefined) this.#observeTerm(response.term);
    return response;
  }

  #has(mistake: Mistake): boolean {
    return this.#mistake === mistake;
  }
}
