/**
 * Follows the trace of one server in the specification.
 *
 * This file decides nothing about Raft. It reads from a line which rules the server claims to have
 * used, has Quint evaluate them, and compares the resulting state, writes and messages with the
 * line. A rule that is not in `raft.qnt` is a departure, and is defined in `departures.qnt`.
 */
import { isDeepStrictEqual } from 'node:util';
import type {
  StartRecord,
  StepRecord,
  TracedMessage,
  TracedWrite,
  TraceRecord,
} from '../../actors/serverParts/protocolTrace.js';
import type { ServerId } from '../../machines/state/entry.js';
import {
  type Durable,
  differences,
  fromSpecEntry,
  fromSpecMessage,
  fromSpecServer,
  isSameMessage,
  type Outcome,
  type Prefix,
  type SpecEntry,
  type Specification,
  type SpecMessage,
  type SpecServer,
  toConfig,
  toSpecEntry,
} from './specification.js';

/** A line that the specification forbids. */
export class Forbidden extends Error {
  /** What the specification allows instead. */
  readonly allowed: string;

  constructor(problem: string, allowed: string) {
    super(problem);
    this.allowed = allowed;
  }
}

/** What the servers of one cluster share. */
export interface ClusterState {
  readonly specification: Specification;
  /** How often each rule was used. */
  readonly ruleCounts: Map<string, number>;
  /** Every message that has left a server, by its text. Any of them may arrive, and repeatedly. */
  readonly network: Map<string, SpecMessage>;
  /** The entries that any server has committed, and the summary of each prefix of them. */
  readonly committed: SpecEntry[];
  readonly prefixes: Prefix[];
}

const text = (value: unknown): string => JSON.stringify(value);

/** The inputs without parameters, which an error message offers as alternatives. */
const plainInputs = ['Timeout', 'BecomeCandidate', 'BecomeLeader', 'TimeoutNow', 'AbortTransfer'];

export class ServerCheck {
  readonly #id: ServerId;
  readonly #cluster: ClusterState;
  #state!: SpecServer;
  #hasLeases = false;
  /** The messages that the rules of the current step allow. */
  #offered: SpecMessage[] = [];
  /** The messages that this run has created, by their text. They leave once `maySend` holds. */
  readonly #outbox = new Map<string, SpecMessage>();
  /** The snapshot chunks that this run has received. Their effects follow in later steps. */
  #chunks: SpecMessage[] = [];
  /** For each write of this run by its number, the state of the disk once it is durable. */
  readonly #disks = new Map<number, Durable>();

  constructor(id: ServerId, cluster: ClusterState) {
    this.#id = id;
    this.#cluster = cluster;
  }

  /** Advances by one line. Throws {@link Forbidden} if the specification does not allow it. */
  check(line: TraceRecord): void {
    this.#offered = [];
    switch (line.type) {
      case 'start':
        return this.#start(line);
      case 'step':
        return this.#step(line);
      case 'durable': {
        const disk = this.#disks.get(line.write);
        const count = disk === undefined ? 0 : this.#state.writes.indexOf(disk) + 1;
        return this.#apply('Persist', count);
      }
      case 'send':
        return this.#send(line.message);
      case 'apply':
        this.#expect({ index: line.index }, { index: this.#state.lastApplied + 1 });
        this.#apply('ApplyEntries', line.index);
        return this.#expect(line.entry, fromSpecEntry(this.#cluster.committed[line.index - 1]!));
      case 'serve':
        return this.#apply('ServeRead', line.read);
      default:
        throw new Forbidden('the line has an unknown type', 'a line of a protocol trace');
    }
  }

  // ---- starts

  #start(line: StartRecord): void {
    if (this.#state === undefined) this.#bootstrap(line);
    else this.#restart(line);
    this.#hasLeases = line.hasLeases === true;
    this.#outbox.clear();
    this.#disks.clear();
    this.#chunks = [];
  }

  /** An initial member has the first configuration as entry 1 of term 1. Any other has nothing. */
  #bootstrap(line: StartRecord): void {
    const { specification, committed } = this.#cluster;
    const empty = this.#call<SpecServer>(
      'initialServer',
      this.#id,
      specification.read('NO_CONFIG'),
    );
    const [first] = line.entries;
    this.#state = empty;
    if (first !== undefined) {
      const entry = toSpecEntry({ ...first, term: 1 });
      const log = this.#call('withEntry', empty.log, entry);
      const disk = { currentTerm: 1, votedFor: '', log, snapshot: empty.snapshot };
      this.#state = this.#call('recover', this.#id, disk);
      if (committed.length === 0) this.#commit(1, entry);
    }
    const problems = this.#startDifferences(line);
    if (problems.length > 0)
      throw new Forbidden(problems.join('; '), 'a first start on a new data folder');
    if (first !== undefined) this.#expect(first, fromSpecEntry(committed[0]!));
  }

  /** A crash keeps some prefix of the pending writes. Finds one that explains the line. */
  #restart(line: StartRecord): void {
    const { prefixes, committed } = this.#cluster;
    const { snapshotIndex, baseIndex } = line.state;
    if (!(baseIndex >= 0 && baseIndex <= snapshotIndex && snapshotIndex <= committed.length))
      throw new Forbidden('the snapshot is no committed prefix', `one up to ${committed.length}`);
    const crashed = this.#state;
    const allowed = new Set<string>();
    let problems: string[] = [];
    for (let count = crashed.writes.length; count >= 0; count--) {
      const outcomes: Outcome[] = [];
      const use = (outcome: Outcome): void => {
        outcomes.push(outcome);
        this.#state = outcome.state;
      };
      this.#state = crashed;
      if (count > 0) use(this.#evaluate('Persist', count));
      use(this.#evaluate('Restart'));
      if (snapshotIndex > this.#state.snapshot.index)
        use(this.#call('recoverSnapshot', this.#state, prefixes[snapshotIndex]));
      if (baseIndex !== this.#state.log.base.index) {
        const covered = committed.slice(baseIndex, snapshotIndex);
        use(this.#call('recoverCoveredEntries', this.#state, prefixes[baseIndex], covered));
      }
      problems = this.#startDifferences(line);
      if (problems.length === 0) {
        for (const { rule } of outcomes) this.#count(rule);
        return;
      }
      allowed.add(text(fromSpecServer(this.#state)));
    }
    throw new Forbidden(problems.join('; '), `a restart as ${[...allowed].join(' or ')}`);
  }

  #startDifferences({ state, entries }: StartRecord): string[] {
    return differences(
      { ...state, entries },
      { ...fromSpecServer(this.#state), entries: this.#state.log.entries.map(fromSpecEntry) },
    );
  }

  // ---- steps

  #step(line: StepRecord): void {
    const before = this.#state;
    const isLeaseRead =
      this.#hasLeases && line.event === 'ReadRequest' && line.state.round === before.round;
    if (isLeaseRead) this.#depart('readByLease', line.argument);
    else this.#handleEvent(line);
    this.#followElection(line);
    if (this.#state.role === 'leader' && line.state.role === 'leader') this.#followLeader(line);
    for (const message of line.messages) this.#create(message, line);
    for (const { read, index } of line.confirmedReads) {
      if (!isLeaseRead) this.#apply('ConfirmRead', read);
      const { id, index: readIndex } = this.#state.confirmedReads.at(-1)!;
      this.#expect({ read, index }, { read: id, index: readIndex });
    }
    // A leader builds the messages of a step before it advances its commit index.
    if (this.#state.role === 'leader' && line.state.commitIndex > this.#state.commitIndex)
      this.#apply('AdvanceCommitIndex', line.state.commitIndex);
    this.#expect(line.state, fromSpecServer(this.#state));
    for (const write of line.writes) this.#write(write, before.writes.length);
    const { log, commitIndex } = this.#state;
    for (let i = Math.max(before.commitIndex, log.base.index) + 1; i <= commitIndex; i++)
      this.#commit(i, log.entries[i - log.base.index - 1]!);
  }

  #handleEvent(line: StepRecord): void {
    const { event, state, argument = 0 } = line;
    const { role, currentTerm, snapshot, log } = this.#state;
    if (line.received !== undefined) {
      this.#expect({ event, to: line.received.to }, { event: line.received.type, to: this.#id });
      return this.#receive(this.#cluster.network.get(text(line.received))!, line);
    }
    switch (event) {
      case 'timer.election':
        if (state.role !== 'follower' || state.term > currentTerm) {
          this.#apply('Timeout');
          this.#askNonVoters(false);
        } else if (role !== 'follower') this.#depart('abandonCampaign');
        return;
      case 'timer.heartbeat':
        if (role !== 'leader' || state.role === 'leader') return;
        if (this.#evaluate('StepDownRemoved').allowed) return this.#apply('StepDownRemoved');
        return this.#apply('StepDownWithoutQuorum', new Set());
      case 'ReadRequest':
        if (this.#evaluate('ReadIndex', argument).allowed) this.#apply('ReadIndex', argument);
        else this.#depart('readAtNoOp', argument);
        return this.#apply('StartRound', state.round ?? 0);
      case 'snapshotTaken':
        if (argument > snapshot.index) this.#apply('TakeSnapshot', argument);
        if (state.baseIndex > log.base.index) this.#apply('CompactLog', state.baseIndex);
        return;
      case 'chunkStored':
        // The response to a chunk is delayed until the chunk is written, and has no other effect.
        for (const { to } of line.messages) {
          const chunk = this.#chunks.findLast(({ src }) => src === to);
          if (chunk !== undefined) this.#offer(this.#delivery({ ...chunk, done: false }));
        }
        return;
      case 'snapshotStored':
        if (role !== 'leader') this.#install(argument, line.messages[0]?.to);
        return;
      default:
    }
  }

  #receive(message: SpecMessage, line: StepRecord): void {
    const before = this.#state;
    const { kind, term } = message;
    const isCurrent = term >= before.currentTerm;
    if (kind === 'InstallSnapshot') return this.#receiveChunk(message);
    const isIgnored =
      line.messages.length === 0 && isDeepStrictEqual(line.state, fromSpecServer(before));
    // Whether a leader is alive depends on clocks, so the server's response decides.
    const leaderIsAlive =
      kind === 'PreVote' ? line.messages[0]?.success !== true : kind === 'RequestVote' && isIgnored;
    const outcome = this.#delivery(message, leaderIsAlive);
    // The specification lets the network lose any message, so a server may ignore any.
    if (isIgnored && !isDeepStrictEqual(line.state, fromSpecServer(outcome.state)))
      return this.#count('ignoreMessage');
    const isUnwritten = line.isDiskFaulty && message.entries.length > 0 && !line.messages[0];
    const isVoter = this.#call<Set<string>>('allVoters', before.log.last.config).has(this.#id);
    const isUnheeded =
      kind === 'TimeoutNow' && line.state.term === term && (line.isDiskFaulty || !isVoter);
    if (isCurrent && !isIgnored && (isUnwritten || isUnheeded))
      return this.#depart('followOnly', message);
    this.#use(outcome, `receiving ${kind}`);
    if (outcome.rule === 'handleTimeoutNow') this.#askNonVoters(true);
    const hasVoted = outcome.rule === 'grantVote' && this.#state.role === 'preCandidate';
    if (hasVoted && line.state.role === 'follower') this.#depart('abandonCampaign');
  }

  /** A chunk changes only term and role. The snapshot takes effect when it has been stored. */
  #receiveChunk(message: SpecMessage): void {
    const { currentTerm, commitIndex } = this.#state;
    this.#chunks.push(message);
    if (message.term < currentTerm || message.snapshot.index > commitIndex)
      this.#use(this.#delivery({ ...message, done: false }), 'receiving a chunk');
    else if (message.done) this.#use(this.#delivery(message, false, true), 'receiving a chunk');
    else this.#depart('skipCoveredSnapshot', message);
  }

  #install(index: number, leader: ServerId | undefined): void {
    const message = this.#chunks.findLast(
      ({ done, snapshot, src }) => done && snapshot.index === index && (leader ?? src) === src,
    );
    if (message === undefined)
      throw new Forbidden(`no last chunk of snapshot ${index} has arrived`, 'receiving it first');
    const { role, currentTerm, commitIndex } = this.#state;
    if (role !== 'follower' || message.term !== currentTerm) this.#depart('installLate', message);
    else this.#use(this.#delivery(message, false, index <= commitIndex), 'installing a snapshot');
  }

  #followElection({ state }: StepRecord): void {
    if (this.#state.role === 'preCandidate' && state.term > this.#state.currentTerm) {
      this.#apply('BecomeCandidate');
      this.#askNonVoters(false);
    }
    if (this.#state.role !== 'leader' && state.role === 'leader') this.#apply('BecomeLeader');
  }

  #askNonVoters(isTransfer: boolean): void {
    if (this.#state.log.last.config.nonVoters.size > 0) this.#depart('askNonVoters', isTransfer);
  }

  #followLeader({ event, state, writes }: StepRecord): void {
    if (state.lastIndex > this.#state.log.last.index) {
      for (const { content } of writes.flatMap(({ entries }) => entries)) {
        if (typeof content !== 'string') this.#apply('ChangeConfiguration', toConfig(content));
        else if (this.#call('mayLead', this.#state)) this.#apply('ClientRequest', content);
        else this.#depart('requestAfterRemoval', content);
      }
    }
    if (event !== 'TransferLeadership' && event !== 'timer.heartbeat') return;
    if ((state.transferee ?? '') === this.#state.transferee) return;
    if (state.transferee) this.#apply('TransferLeadership', state.transferee);
    else this.#apply('AbortTransfer');
  }

  /** Finds the state of the disk after a write, among those that the step has queued. */
  #write(write: TracedWrite, earlierWriteCount: number): void {
    const { kind, term, votedFor, lastIndex, entries } = write;
    const queued = this.#state.writes.slice(earlierWriteCount);
    const describe = ({ currentTerm, votedFor: vote, log }: Durable) => ({
      term: currentTerm,
      votedFor: vote || null,
      lastIndex: log.last.index,
      entries: log.entries.slice(log.entries.length - entries.length).map(fromSpecEntry),
    });
    const isMatch = (disk: Durable) =>
      isDeepStrictEqual(describe(disk), { term, votedFor, lastIndex, entries });
    const disk = kind === 'vote' ? queued.find(isMatch) : queued.findLast(isMatch);
    if (disk === undefined)
      throw new Forbidden(`no rule has queued write ${write.write}`, text(queued.map(describe)));
    this.#expect({ write: write.write }, { write: this.#disks.size + 1 });
    this.#disks.set(write.write, disk);
  }

  /** Records a committed entry, and checks State Machine Safety across the servers. */
  #commit(index: number, entry: SpecEntry): void {
    const { committed, prefixes } = this.#cluster;
    if (index <= committed.length)
      return this.#expect(fromSpecEntry(entry), fromSpecEntry(committed[index - 1]!));
    committed.push(entry);
    prefixes.push(this.#call('extend', prefixes.at(-1), entry));
  }

  // ---- messages

  /** Checks that a rule allows a message, and keeps it until it leaves. */
  #create(message: TracedMessage, line: StepRecord): void {
    const { type, to, index = 0, entries = [] } = message;
    if (type === 'InstallSnapshotRequest') return this.#createChunk(message);
    if (type === 'TimeoutNowRequest') this.#apply('TimeoutNow');
    if (type === 'AppendEntriesRequest') {
      const count = entries.length;
      if (index + count === 0 && this.#state.log.base.index > 0)
        this.#depart('heartbeatAtZero', to);
      else this.#apply('AppendEntries', { dest: to, prevLogIndex: index, count });
    }
    const reply = this.#offered[0];
    const isHeartbeatReply = line.received?.entries?.length === 0 && message.success === true;
    if (isHeartbeatReply && reply !== undefined && index < reply.index) {
      const { log } = this.#state;
      const { prefixes } = this.#cluster;
      const term =
        index < log.base.index ? prefixes[index]?.term : this.#call('termAt', log, index);
      this.#depart('acknowledgePrefix', reply, index, term ?? 0);
    }
    const allowed = this.#findOffered(message);
    // Only a successful AppendEntries confirms a read. The specification would allow more.
    const isRoundless = type.endsWith('Response') && message.round === undefined;
    this.#outbox.set(text(message), isRoundless ? { ...allowed, round: 0 } : allowed);
  }

  /**
   * Whether a chunk is the last is known only once it has been read, so both cases are created. A
   * chunk of an older snapshot repeats a message that was created earlier.
   */
  #createChunk(message: TracedMessage): void {
    const { role, currentTerm } = this.#state;
    if (role === 'leader' && message.term === currentTerm && this.#outbox.has(text(message)))
      return;
    for (const isLast of [false, true]) {
      this.#apply('InstallSnapshot', { dest: message.to, done: isLast });
      this.#outbox.set(text({ ...message, isLast }), this.#findOffered({ ...message, isLast }));
    }
  }

  #findOffered(message: TracedMessage): SpecMessage {
    const found = this.#offered.findLast((offered) => isSameMessage(message, offered));
    if (found !== undefined) return found;
    const others = this.#offered.filter(({ dest }) => dest === message.to).map(fromSpecMessage);
    const allowed = others.length === 0 ? `no message to ${message.to}` : text(others);
    throw new Forbidden(`no rule creates ${text(message)}`, allowed);
  }

  #send(message: TracedMessage): void {
    const created = this.#outbox.get(text(message));
    if (created === undefined)
      throw new Forbidden('no step has created this message', 'sending one that a step created');
    if (!this.#call('maySend', this.#state, created))
      throw new Forbidden('the message leaves before its write is durable', 'waiting for Persist');
    this.#cluster.network.set(text(message), created);
  }

  // ---- evaluation

  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters
  #call<T>(name: string, ...args: unknown[]): T {
    return this.#cluster.specification.call(name, ...args) as T;
  }

  #evaluate(tag: string, value?: unknown): Outcome {
    return this.#call('transition', this.#state, value === undefined ? { tag } : { tag, value });
  }

  #delivery(message: SpecMessage, leaderIsAlive = false, prefersLog = false): Outcome {
    return this.#evaluate('Receive', { message, leaderIsAlive, prefersLog });
  }

  /** Applies a rule of `raft.qnt`. */
  #apply(tag: string, value?: unknown): void {
    this.#use(this.#evaluate(tag, value), tag, value);
  }

  /** Applies a rule of `departures.qnt`. */
  #depart(name: string, ...args: unknown[]): void {
    this.#use(this.#call(name, this.#state, ...args), name);
  }

  #use(outcome: Outcome, name: string, value?: unknown): void {
    if (!outcome.allowed) {
      const argument = typeof value === 'object' || value === undefined ? '' : `(${text(value)})`;
      throw new Forbidden(`${name}${argument} is not enabled`, this.#alternatives());
    }
    this.#state = outcome.state;
    this.#offer(outcome);
    this.#count(outcome.rule);
  }

  #offer({ messages }: Outcome): void {
    this.#offered = this.#offered.concat(messages);
  }

  #count(rule: string): void {
    const { ruleCounts } = this.#cluster;
    ruleCounts.set(rule, (ruleCounts.get(rule) ?? 0) + 1);
  }

  #alternatives(): string {
    const { lastApplied, commitIndex, log, pendingReads, confirmedReads, writes } = this.#state;
    const uncommitted = Array.from({ length: log.last.index - commitIndex }, (_, n) => n + 1);
    const inputs: (readonly [string, number?])[] = [
      ...plainInputs.map((tag) => [tag] as const),
      ['Persist', writes.length],
      ['ApplyEntries', lastApplied + 1],
      ...uncommitted.map((n) => ['AdvanceCommitIndex', commitIndex + n] as const),
      ...pendingReads.map(({ id }) => ['ConfirmRead', id] as const),
      ...confirmedReads.map(({ id }) => ['ServeRead', id] as const),
    ];
    const enabled = inputs
      .filter(([tag, value]) => this.#evaluate(tag, value).allowed)
      .map(([tag, value]) => (value === undefined ? tag : `${tag}(${value})`));
    const state = text({ ...fromSpecServer(this.#state), lastApplied });
    return `inputs such as ${[...enabled, 'Receive', 'Restart'].join(', ')}, in the state ${state}`;
  }

  #expect(actual: object, expected: object): void {
    const problems = differences(actual, expected);
    if (problems.length > 0) throw new Forbidden(problems.join('; '), text(expected));
  }
}
