/**
 * One server's copy of the abstract log. It takes the place of the server's statechart and of its
 * log files. Everything that it appends is durable at once.
 */
import type { ServerActorOptions } from '../../actors/serverActorOptions.js';
import type { LogStore } from '../../actors/store/logStore.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { pushAll } from '../../machines/basics/arrays.js';
import { becomeLeader, toEntries } from '../../machines/rules/leading.js';
import { compactLog, installSnapshot } from '../../machines/rules/snapshots.js';
import { postponeTick, proposeTick } from '../../machines/rules/ticks.js';
import type { ServerSnapshot } from '../../machines/server.js';
import {
  type EventOf,
  initialContext,
  patchContext,
  type RuleResult,
  type ServerContext,
  type ServerEvent,
} from '../../machines/state/context.js';
import type { Effect } from '../../machines/state/effects.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import { type Leadership, patchLeadership } from '../../machines/state/leadership.js';
import { Log, type LogBase } from '../../machines/state/log.js';
import { initialProgress } from '../../machines/state/progress.js';
import type { VirtualClock } from '../time/virtualClock.js';

export interface ReplicaHost {
  readonly id: ServerId;
  readonly number: number;
  readonly isHealthy: boolean;
  readonly actor: object | undefined;
  whenRunning(run: () => void): void;
}

/** What a replica sees of the group. */
export interface TrueLog {
  readonly clock: VirtualClock;
  /** The log of the latest term, from index 1. */
  readonly entries: Entry[];
  readonly term: number;
  readonly commitIndex: number;
  readonly replicas: readonly Replica[];
  leader: Replica | undefined;
  random(below: number): number;
  /** Draws the duration of one exchange, in ms. */
  delayMs(): number;
  reaches(replica: Replica): boolean;
  /** Commits the entries so far and confirms the leader's reads, after a delay. */
  startRound(): void;
  /** Transfers leadership after a delay, or fails to. */
  handOver(from: Replica, to: Replica): void;
}

type CreateStepper = NonNullable<ServerActorOptions['createStepper']>;

/** The state of one process. */
interface Session {
  readonly actor: object | undefined;
  readonly post: Parameters<CreateStepper>[1];
  readonly nowMs: () => number;
  /** The updates whose events wait in the server's mailbox. */
  readonly updates: (() => void)[];
  isUpdateScheduled?: boolean;
  isInstalling?: boolean;
}

/** After this long, a server gives up on a silent group, or on its transfer, in ms. */
const timeoutMs = 200;

export class Replica {
  readonly host: ReplicaHost;
  readonly store: LogStore;
  readonly #group: TrueLog;
  #session: Session | undefined;
  #snapshot: ServerSnapshot | undefined;
  #effects: Effect[] = [];

  constructor(host: ReplicaHost, group: TrueLog) {
    this.host = host;
    this.#group = group;
    this.store = this.#createStore();
  }

  readonly createStepper: CreateStepper = (input, post, nowMs) => {
    const group = this.#group;
    if (group.entries.length === 0) pushAll(group.entries, input.entries);
    if (group.leader === this) group.leader = undefined;
    this.#session = { actor: this.host.actor, post, nowMs, updates: [] };
    this.#setContext(initialContext({ input }));
    const current = () => this.#snapshot!;
    const stepper = {
      get snapshot() {
        return current();
      },
      step: (event: ServerEvent) => this.#step(event),
    };
    return { stepper, effects: [] };
  };

  get isRunning(): boolean {
    return this.#session !== undefined && this.#session.actor === this.host.actor;
  }

  get hasReads(): boolean {
    return (this.#context.leadership?.reads.length ?? 0) > 0;
  }

  /** The last index up to which this copy agrees with the true log. */
  get matchIndex(): number {
    const { log } = this.#context;
    let index = log.lastIndex;
    while (log.termAt(index) !== this.#group.entries[index - 1]?.term) index--;
    return index;
  }

  /** Makes this server the leader of the term that has just begun. */
  takeOffice(): void {
    const { term, entries } = this.#group;
    this.#update(() => {
      this.#patch({ currentTerm: term, leaderId: undefined, leadership: undefined });
      this.#copyEntries(entries.length - 1);
    });
    this.#update(() => {
      const { leadership } = becomeLeader(this.#context, { atMs: this.#session!.nowMs() }).patch;
      this.#session!.isInstalling = false;
      this.#copyEntries(entries.length);
      // Every follower counts as responsive, for transfers, and as needing no message.
      const responsive = { ...initialProgress(Infinity, Infinity), isProbed: true };
      const followers = Object.keys(leadership!.progress);
      const progress = Object.fromEntries(followers.map((id) => [id, responsive]));
      this.#patch({ leaderId: this.host.id, leadership: { ...leadership!, progress } });
      this.#noteContact();
    });
  }

  /** Tells the leader the commit index, and that it still leads. */
  confirm(): void {
    this.#update(() => {
      this.#commit();
      for (const { batch, readIndex } of this.#context.leadership!.reads)
        this.#effects.push({ type: 'confirmReads', batch, readIndex });
      if (this.hasReads) this.#patchLeadership({ reads: [] });
    });
  }

  /** Lets a follower catch up after a delay. */
  updateSoon(): void {
    const [session, group] = [this.#session, this.#group];
    if (!this.isRunning || session!.isUpdateScheduled || !this.#isBehind()) return;
    session!.isUpdateScheduled = true;
    this.#schedule(group.delayMs(), () => {
      session!.isUpdateScheduled = false;
      if (group.leader?.isRunning && group.leader !== this && group.reaches(this))
        this.#update(() => this.#follow(group.leader!));
    });
  }

  /** Does the work of heartbeats and timeouts. */
  onPoll(isInContact: boolean): void {
    if (!this.isRunning) return;
    const { leadership, leaderId, leaderContactMs } = this.#context;
    const nowMs = this.#session!.nowMs();
    if (!isInContact) {
      if (leaderId !== undefined && nowMs > leaderContactMs + timeoutMs && this.host.isHealthy)
        this.#update(() => this.#forgetLeader());
    } else if (this.#group.leader !== this && this.#isBehind()) this.updateSoon();
    else if (nowMs > (leadership?.transfer?.sinceMs ?? nowMs) + timeoutMs)
      this.#update(() => this.#abortTransfer());
    else this.#noteContact();
  }

  get #context(): ServerContext {
    return this.#snapshot!.context;
  }

  get #isTrueLeader(): boolean {
    return this.#group.leader === this && this.#context.currentTerm === this.#group.term;
  }

  #step(event: ServerEvent): readonly Effect[] {
    const effects: Effect[] = [];
    this.#effects = effects;
    if (event.type === 'timer.heartbeat') this.#session!.updates.shift()!();
    else if (event.type === 'snapshotTaken') this.#applyRule(compactLog(this.#context, event));
    else if (event.type === 'snapshotStored') {
      this.#session!.isInstalling = false;
      this.#applyRule(installSnapshot(this.#context, event));
      this.updateSoon();
    } else if (this.#context.leadership !== undefined) this.#lead(this.#context.leadership, event);
    return effects;
  }

  #lead({ transfer, reads, noOpIndex }: Leadership, event: ServerEvent): void {
    const context = this.#context;
    if (event.type === 'tickDue')
      return this.#applyRule(transfer ? postponeTick(context) : proposeTick(context));
    if (event.type === 'TransferLeadership') return this.#startTransfer(event);
    if (event.type === 'ClientRequest') {
      const entries = toEntries(context, event.proposals, event.wallMs);
      this.#patch({ log: context.log.append(entries) });
      if (this.#isTrueLeader) pushAll(this.#group.entries, entries);
    } else if (event.type === 'ReadRequest') {
      const read = { batch: event.batch, readIndex: Math.max(context.commitIndex, noOpIndex) };
      if (this.#isTrueLeader && context.settings.leaseReads && context.commitIndex >= noOpIndex)
        return void this.#effects.push({ type: 'confirmReads', ...read });
      this.#patchLeadership({ reads: [...reads, { ...read, round: 0 }] });
    } else return;
    if (this.#isTrueLeader) this.#group.startRound();
  }

  #startTransfer({ to, atMs }: EventOf<'TransferLeadership'>): void {
    const group = this.#group;
    const targets = group.replicas.filter(
      ({ host }) => host !== this.host && (to === undefined || host.id === to),
    );
    if (targets.length === 0) return;
    const target = targets[group.random(targets.length)]!;
    this.#patchLeadership({ transfer: { to: target.host.id, sinceMs: atMs, isTold: true } });
    group.handOver(this, target);
  }

  #abortTransfer(): void {
    this.#patchLeadership({ transfer: undefined });
    if (this.#context.leadership!.isTickPostponed) this.#applyRule(proposeTick(this.#context));
  }

  #forgetLeader(): void {
    if (this.#group.leader === this) this.#group.leader = undefined;
    this.#patch({ leaderId: undefined, leadership: undefined });
  }

  #isBehind(): boolean {
    const { currentTerm, leaderId, commitIndex, log } = this.#context;
    const group = this.#group;
    if (currentTerm < group.term || leaderId === undefined) return true;
    return commitIndex < group.commitIndex || log.lastIndex < group.entries.length;
  }

  #follow(leader: Replica): void {
    const group = this.#group;
    this.#patch({ currentTerm: group.term, leaderId: leader.host.id, leadership: undefined });
    this.#noteContact();
    if (this.#session!.isInstalling) return;
    const { log, snapshot } = leader.#context;
    const mayInstall = this.#context.commitIndex < snapshot.base.index;
    if (mayInstall && (this.matchIndex < log.base.index || group.random(4) === 0))
      return this.#install(leader, snapshot.base);
    this.#copyEntries(group.entries.length);
    this.#commit();
  }

  #install(leader: Replica, base: LogBase): void {
    const [session, { term }] = [this.#session!, this.#group];
    const store = (bytes: Uint8Array) => {
      const isCurrent = this.#session === session && this.#context.currentTerm === term;
      if (!isCurrent || !this.#group.reaches(this) || session.isInstalling) return;
      session.isInstalling = true;
      this.#update(() =>
        this.#effects.push({ type: 'storeChunk', base, offset: 0, bytes, isLast: true }),
      );
    };
    // If the leader has died or replaced the snapshot, the next poll tries again.
    leader.store.openSnapshot(base, (error, reader) => {
      if (error === undefined) reader.read(0, reader.length, (_, bytes) => store(bytes));
    });
  }

  #copyEntries(lastIndex: number): void {
    const { matchIndex } = this;
    const missing = this.#group.entries.slice(matchIndex, lastIndex);
    this.#patch({ log: this.#context.log.truncate(matchIndex + 1).append(missing) });
  }

  #commit(): void {
    const { commitIndex } = this.#group;
    if (commitIndex <= this.#context.commitIndex) return;
    this.#patch({ commitIndex });
    this.#effects.push({ type: 'apply', commitIndex });
  }

  #noteContact(): void {
    this.#patch({ leaderContactMs: this.#session!.nowMs() });
  }

  /** Runs `update` as a step of the server, so that the server performs its effects. */
  #update(update: () => void): void {
    if (!this.isRunning) return;
    const { updates, post, nowMs } = this.#session!;
    updates.push(update);
    post({ type: 'timer.heartbeat', atMs: nowMs() });
  }

  #applyRule({ patch, effects }: RuleResult): void {
    this.#patch(patch);
    for (const effect of effects) if (effect.type !== 'persist') this.#effects.push(effect);
  }

  #patchLeadership(patch: Partial<Leadership>): void {
    this.#patch({ leadership: patchLeadership(this.#context.leadership!, patch) });
  }

  #patch(patch: Partial<ServerContext>): void {
    this.#setContext(patchContext(this.#context, patch));
  }

  #setContext(context: ServerContext): void {
    const { leadership } = context;
    const leaderValue = leadership?.transfer ? transferringValue : 'leader';
    this.#snapshot = { value: leadership ? leaderValue : 'follower', context } as ServerSnapshot;
  }

  /** Schedules work of the current process. */
  #schedule(ms: number, run: () => void): void {
    const { host } = this;
    const { actor } = host;
    this.#group.clock.schedule(ms, () => host.whenRunning(() => host.actor === actor && run()));
  }

  /** Creates a store for the snapshots. At a restart, it returns the log of the last process. */
  #createStore(): LogStore {
    const store = memoryStore({ defer: (run) => this.#schedule(this.#group.random(4) / 8, run) });
    const open = store.open.bind(store);
    store.open = (done) =>
      open((error, recovered) => {
        if (this.#snapshot === undefined) return done(error, recovered);
        const { currentTerm, log: lastLog } = this.#context;
        const { snapshot = lastLog.base } = recovered;
        const log =
          lastLog.termAt(snapshot.index) === snapshot.term ? lastLog : Log.empty(snapshot);
        const entries = log.slice(log.firstIndex, log.length);
        done(error, { ...recovered, currentTerm, base: log.base, entries });
      });
    return store;
  }
}

/** The server compares state values by identity, and reports a transfer when they differ. */
const transferringValue = { leader: 'transferring' };
