/**
 * The server's side of `LogAhead` (`applying/logAhead.ts`): lets a state machine run entries on the
 * leader before they commit, and log its decisions about them.
 */

import { toEntries } from '../../machines/rules/leading.js';
import type { ServerContext } from '../../machines/state/context.js';
import {
  type Entry,
  isCommandKind,
  type ProposedEntry,
  type ServerId,
} from '../../machines/state/entry.js';
import { Applier, entryOverheadBytes } from '../applying/applier.js';
import { decisionEntry, isDecision, type LogAhead } from '../applying/logAhead.js';
import { FeatureLevels } from '../membership/featureLevels.js';
import type { AdmittedCommands } from '../overload/admittedCommands.js';
import { GroupCommit } from '../pending/groupCommit.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { AdmissionControl } from './admissionControl.js';
import type { ApplyLoop } from './applyLoop.js';
import { Mailbox } from './mailbox.js';

export interface LookAheadOptions
  extends Required<Pick<LogAhead<Uint8Array>, 'hasPeers' | 'pollVersions' | 'whenAwake'>> {
  readonly server: {
    readonly isLeader: boolean;
    readonly isStopped: boolean;
    readonly leaderId: ServerId | undefined;
    readonly term: number;
    readonly committedTerm: number;
    readonly commitIndex: number;
    readonly lastApplied: number;
    readonly lastIndex: number;
    readonly featureLevels: FeatureLevels;
    readonly groupCommit: GroupCommit;
    readonly admitted: AdmittedCommands;
    transferLeadership(to: ServerId | undefined): unknown;
  };
  readonly clock: Clock;
  readonly mailbox: Mailbox;
  readonly admission: AdmissionControl;
  /** Returns the applier and its loop, which are created after this object. */
  readonly applier: () => Applier;
  readonly applyLoop: () => ApplyLoop;
}

/** How long a leader waits for a further entry that would carry its commit index, in ms. */
const announceDelayMs = 2;
/** Applying a batch of this size takes about as long as a write to a fast disk. */
const largeBatchBytesMin = 4 * 1024;
/** The time that a follower gets to write and acknowledge entries before such a batch, in ms. */
const writeDelayMs = 3;
/** The longest time for which a follower collects small batches, in ms. */
const collectDelayMs = 20;

export class LookAhead {
  readonly #options: LookAheadOptions;
  /** The state machine's listener of `LogAhead.beforeAppend`, and the entries that it may read. */
  #appendListener: ((nextIndex: number) => void) | undefined;
  #entriesToAppend: readonly Entry[] = [];
  /** `lastApplied` at the latest decision. No entry can run ahead until that index rises. */
  #decidedAfter = -1;
  /** Whether the state machine has proposed an entry whose commit followers may not know of. */
  #isCommitUnannounced = false;
  /** The highest index for which a request has waited on this server. */
  #awaitedIndex = 0;
  #cancelCollecting: Cancel | undefined;

  constructor(options: LookAheadOptions) {
    this.#options = options;
  }

  /** Whether the state machine runs entries before they are appended. */
  get isActive(): boolean {
    return this.#appendListener !== undefined;
  }

  get #context(): ServerContext {
    return this.#options.mailbox.snapshot!.context;
  }

  get #mayPropose(): boolean {
    return this.#options.server.isLeader && this.#context.leadership!.transfer === undefined;
  }

  createLogAhead(): LogAhead<Uint8Array> {
    const { server, clock, mailbox, admission, applier, applyLoop } = this.#options;
    const entryAt = (index: number): Entry | undefined =>
      this.#context.log.entryAt(index) ?? this.#entriesToAppend[index - server.lastIndex - 1];
    return {
      clock,
      commitIndex: () => server.commitIndex,
      term: () => server.term,
      hasPeers: this.#options.hasPeers,
      lowestKnownLevel: () => {
        for (let index = server.lastApplied + 1; index <= server.lastIndex; index++)
          if (isCommandKind(entryAt(index)?.kind ?? 'command')) return server.featureLevels.lowest;
        return server.featureLevels.lowestAssuming(Number.POSITIVE_INFINITY);
      },
      whenAwake: this.#options.whenAwake,
      pollVersions: this.#options.pollVersions,
      handOver: (to) => {
        if (!this.#mayPropose) return false;
        // The decisions of this tick must reach the log first, since a transfer rejects them.
        clock.defer(() => server.isStopped || server.transferLeadership(to));
        return true;
      },
      entryAt,
      callsAt: (index) => ({ commands: [applier().commandOf(entryAt(index)!)] }),
      decisionAt: (index) => {
        const entry = entryAt(index)!;
        return isDecision(entry) ? entry.bytes : undefined;
      },
      role: () => {
        if (server.isLeader) return server.committedTerm === server.term ? 'deciding' : 'leading';
        return server.leaderId === undefined ? 'leaderless' : 'following';
      },
      decide: (command) => {
        if (!this.#mayPropose || mailbox.pendingProposals.some(isDecision)) return;
        server.groupCommit.onDecision(mailbox.propose(decisionEntry(command)));
        admission.onProposed(command.length);
        this.#decidedAfter = server.lastApplied;
        if (this.#entriesToAppend.length === 0) mailbox.flushSoon();
      },
      beforeAppend: (listener) => {
        this.#appendListener = listener;
      },
      runAhead: (work) => applyLoop().runAhead(work),
      onRunAhead: (index) => {
        const { progress } = applyLoop();
        if (progress?.isRecording) progress.onEntry(entryAt(index)!);
      },
      refusesAsLate: (index, nextMs) =>
        server.admitted.refusesAsLate(entryAt(index)!.bytes, nextMs),
      hasLostLeader: () => {
        const { leaderContactMs, settings } = this.#context;
        return clock.monotonicMs() - leaderContactMs >= settings.electionTimeoutMinMs;
      },
      resume: () => applyLoop().resume(),
      excusePause: () => applyLoop().reportBlock(0),
    };
  }

  hasWork(proposalCount: number): boolean {
    const { server, applyLoop } = this.#options;
    if (this.#appendListener === undefined || !server.isLeader || !applyLoop().mayRunAhead)
      return false;
    const { lastApplied, commitIndex, lastIndex } = server;
    if (proposalCount === 0 && lastApplied === this.#decidedAfter) return false;
    return lastApplied >= commitIndex && lastApplied !== lastIndex + proposalCount;
  }

  beforeAppend(proposals: readonly ProposedEntry[], wallMs: number): void {
    this.#entriesToAppend = toEntries(this.#context, proposals, wallMs);
    const { server, applyLoop } = this.#options;
    applyLoop().beginWork();
    this.#appendListener!(server.lastApplied + 1);
    applyLoop().endWork();
    this.#entriesToAppend = [];
  }

  /**
   * Applies the committed entries. With group commit, the leader is idle until a follower has
   * acknowledged its new entries, so a follower lets those go first. Small batches cost less
   * together, so it collects them while new entries keep coming and no request waits for them.
   */
  applyCommitted(): void {
    const { server, clock, applyLoop } = this.#options;
    const isWriting = this.isActive && !server.isLeader && server.lastIndex > server.commitIndex;
    if (isWriting && this.#isBatchLarge()) clock.schedule(writeDelayMs, this.#applyCollected);
    else if (isWriting && this.#awaitedIndex <= server.lastApplied)
      this.#cancelCollecting ??= clock.schedule(collectDelayMs, this.#applyCollected);
    else applyLoop().run();
  }

  /** Call this when a request begins to wait until `index` is applied. */
  onAwaited(index: number): void {
    const { server, clock } = this.#options;
    this.#awaitedIndex = Math.max(this.#awaitedIndex, index);
    if (this.#cancelCollecting !== undefined && index > server.lastApplied)
      clock.defer(this.#applyCollected);
  }

  readonly #applyCollected = (): void => {
    this.#cancelCollecting?.();
    this.#cancelCollecting = undefined;
    this.#options.applyLoop().resume();
  };

  #isBatchLarge(): boolean {
    const { log, commitIndex } = this.#context;
    let bytes = 0;
    for (let index = this.#options.server.lastApplied + 1; index <= commitIndex; index++) {
      bytes += entryOverheadBytes + (log.entryAt(index)?.bytes.length ?? 0);
      if (bytes >= largeBatchBytesMin) return true;
    }
    return false;
  }

  /** Call this when the state machine proposes an entry. */
  onOwnProposal(): void {
    this.#isCommitUnannounced = this.isActive;
  }

  /** Sends an early heartbeat unless entries follow, since watchers may wait at a follower. */
  announceCommitIfIdle(): void {
    if (!this.#isCommitUnannounced) return;
    const { server, clock, mailbox } = this.#options;
    const { lastIndex } = server;
    if (server.lastApplied < lastIndex || server.groupCommit.isHolding) return;
    this.#isCommitUnannounced = false;
    clock.schedule(announceDelayMs, () => {
      if (server.isLeader && server.lastIndex + mailbox.pendingProposals.length === lastIndex)
        mailbox.post({ type: 'heartbeatOverdue', atMs: clock.monotonicMs() });
    });
  }
}
