/**
 * The shipped state machines of a group, on one shared log in place of Raft. An entry commits
 * without delay, so a model can predict the exact time of each effect.
 */

import { type LeaderCleanup } from '../../../actors/applying/leaderContext.js';
import { type LogAhead, type UpcomingEntry } from '../../../actors/applying/logAhead.js';
import { sendInEnvelope } from '../../../actors/client/envelope.js';
import { RaftError } from '../../../actors/raftError.js';
import { type Cancel } from '../../../actors/time/clock.js';
import { type VersionsByServer } from '../../../actors/versionStatus.js';
import { check } from '../../../testSupport/runs/programChecks.js';
import { VirtualTime } from '../../../testSupport/virtualTime.js';
import { type ActorConnection } from '../client/followChanges.js';
import { Instances } from '../instances.js';
import {
  GroupWorker,
  type GroupWorkerOptions,
  type WorkerPort,
} from '../leader/activities/groupWorker.js';
import { attachSearch } from '../leader/searchHooks.js';
import { newestSemantics } from '../model/semanticsVersions.js';
import { storedKindOf } from '../model/state/commandCodec.js';
import { InstanceStore } from '../model/state/instanceStore.js';
import { definitionOf, interrupterOption, type Replicated } from '../replicate.js';

interface SharedEntry extends UpcomingEntry {
  readonly command: unknown;
  readonly isDecision?: boolean;
  readonly onApplied?: (result: unknown, error?: Error) => void;
}

export interface Member {
  readonly instances: Instances;
  readonly admit: (index: number) => boolean;
  appliedIndex: number;
  snapshotIndex: number;
  /** Whether the member ignores the polls of its versions. */
  isSilent?: boolean;
}

export function viaJson<T>(value: T): T {
  return value === undefined ? value : JSON.parse(JSON.stringify(value));
}

export class InstantGroup {
  readonly members = new Map<string, Member>();
  readonly clock = new VirtualTime();
  leaderId = 's1';
  /** Decides for each of the leader's own proposals whether it is lost. */
  losesProposal = (): boolean => false;
  readonly #entries: SharedEntry[] = [];
  readonly #watchResets = new Set<() => void>();
  #term = 0;
  #stepDown: LeaderCleanup | undefined;
  #cancelTick: Cancel | undefined;

  readonly connection: ActorConnection = {
    clock: this.clock,
    execute: (command, options) => sendInEnvelope(command, options, (it) => this.#execute(it)),
    query: (query, options) =>
      sendInEnvelope(query, options, async (it) => viaJson(this.instances.query(viaJson(it)))),
    watch: (query, options) =>
      sendInEnvelope(query, options, (it) => this.#watch(it, options?.signal)),
  };

  constructor(machines: Replicated<any>, size = 1) {
    this.clock.wallAheadMs = 1_000_000;
    for (let n = size; n > 0; n--) this.restart(machines, `s${n}`);
    this.clock.advance(0);
  }

  get instances(): Instances {
    return this.members.get(this.leaderId)!.instances;
  }

  get store(): InstanceStore {
    return this.instances[attachSearch]().store;
  }

  get watchCount(): number {
    return this.#watchResets.size;
  }

  /** Returns the stored state of an instance of the machine `m`. */
  stateOf(key: string): any {
    return JSON.parse(this.store.get(`m/${key}`)?.text ?? 'null') ?? undefined;
  }

  /** Restarts a member from its snapshot. A leader is elected again. */
  restart(machines: Replicated<any>, id = this.leaderId): void {
    const isSimulated = !(interrupterOption in definitionOf(machines).options);
    const instances = machines(id, { isSimulated } as never) as unknown as Instances;
    const { instances: previous, appliedIndex = 0 } = this.members.get(id) ?? {};
    const admit = instances.lookAhead(this.#logOf(id, instances));
    instances.memory = previous?.memory;
    if (previous !== undefined) instances.restore(previous.snapshot());
    this.members.set(id, { instances, admit, appliedIndex, snapshotIndex: appliedIndex });
    if (id === this.leaderId) this.elect(id);
  }

  elect(id = this.leaderId, isTransferred = false): void {
    this.#stepDown?.();
    [this.leaderId, this.#stepDown] = [id, undefined];
    for (const reset of this.#watchResets) reset();
    const [{ clock, instances }, term] = [this, ++this.#term];
    const propose = (command: unknown, done?: (isApplied: boolean) => void): void => {
      check(term === this.#term, 'a former leader goes on with its work:', command);
      if (this.losesProposal()) clock.defer(() => done?.(false));
      else this.append(command, () => done?.(true));
    };
    this.append(instances.elected(newestSemantics), () => {
      const context = { term, isTransferred, clock, propose, pollVersions: this.#pollVersions };
      if (term === this.#term) this.#stepDown = instances.lead(context);
    });
  }

  /** Appends a command, or a tick for undefined. */
  append(command: unknown, onApplied?: SharedEntry['onApplied'], isDecision = false): void {
    const [index, stampMs] = [this.#entries.length + 1, this.clock.wallMs()];
    check(index < 20_000, 'the log grows without end');
    const position = { index, term: this.#term, stampMs };
    this.#entries.push({ ...position, command: viaJson(command), isDecision, onApplied });
    this.clock.defer(this.#applyAll);
  }

  /** Applies an event to an instance of the machine `m`. */
  send(key: string, type: string, fields: object = {}): void {
    this.append({
      machine: 'm',
      key,
      event: { type, ...fields },
      release: this.store.machinesVersion || 1,
    });
    this.clock.advance(0);
  }

  /** Makes the commands of `connection` end without a call of `clock.advance`. */
  appliesCommandsAtOnce(): void {
    const execute = this.connection.execute.bind(this.connection);
    this.connection.execute = (command, options) => {
      queueMicrotask(() => this.clock.advance(0));
      return execute(command, options);
    };
  }

  addWorker(machines: Replicated<any>, settings: Partial<GroupWorkerOptions>): GroupWorker {
    const port: WorkerPort = {
      execute: (command, done) => {
        const respond = (result?: unknown): void => this.clock.defer(() => done(result as never));
        if (storedKindOf(command) === 'heartbeat') this.append(command, respond);
        else if (this.losesProposal()) respond();
        else this.append(command, (result) => respond(this.losesProposal() ? undefined : result));
      },
      watch: (query, done) => {
        const controller = new AbortController();
        void this.#watch(query, controller.signal)
          .catch(() => undefined)
          .then((changes) => controller.signal.aborted || done(changes as never));
        return () => controller.abort('cancelled');
      },
    };
    const defaults = { worker: `w${machines.version}`, concurrency: 64, leaseMs: 5_000 };
    return machines.createWorker({ ...defaults, clock: this.clock, port, ...settings });
  }

  #execute(command: unknown): Promise<unknown> {
    return new Promise((resolve, reject) =>
      this.append(command, (result, error) =>
        error ? reject(new RaftError('RAFT_APPLY_THREW', 'done', error.message)) : resolve(result),
      ),
    );
  }

  async #watch(query: object, signal: AbortSignal | undefined): Promise<unknown> {
    let [cancel, reset] = [(): void => {}, (): void => {}];
    try {
      return await new Promise((resolve, reject) => {
        reset = () => reject(new RaftError('RAFT_TIMEOUT', 'notDone', 'the watch was cut'));
        this.#watchResets.add(reset);
        signal?.addEventListener('abort', reset);
        cancel = this.instances.watch(viaJson(query) as never, (it) => resolve(viaJson(it)));
      });
    } finally {
      cancel();
      this.#watchResets.delete(reset);
      signal?.removeEventListener('abort', reset);
    }
  }

  readonly #pollVersions = (done: (versions: VersionsByServer) => void): void => {
    const versionsOf = ([id, { isSilent, instances, snapshotIndex }]: [string, Member]) =>
      [id, isSilent ? undefined : instances.stateReports.versions(snapshotIndex)] as const;
    this.clock.schedule(2, () => done(new Map([...this.members].map(versionsOf))));
  };

  #logOf(id: string, instances: Instances): LogAhead<unknown> {
    const [{ clock }, entries] = [this, this.#entries];
    const isLeader = (): boolean => this.members.get(this.leaderId)?.instances === instances;
    return {
      clock,
      commitIndex: () => entries.length,
      term: () => this.#term,
      hasPeers: () => false,
      lowestKnownLevel: () => newestSemantics,
      pollVersions: this.#pollVersions,
      handOver: (to) => {
        clock.defer(() => isLeader() && this.elect(to, true));
        return true;
      },
      entryAt: (index) => entries[index - 1],
      callsAt: (index) => ({ commands: [entries[index - 1]!.command] }),
      decisionAt: (index) =>
        entries[index - 1]!.isDecision ? entries[index - 1]!.command : undefined,
      role: () => (isLeader() ? 'deciding' : 'following'),
      decide: (command) => this.append(command, undefined, true),
      beforeAppend: () => {},
      runAhead: (work) => clock.defer(() => work(this.members.get(id)!.appliedIndex + 1)),
      onRunAhead: () => {},
      resume: () => clock.defer(this.#applyAll),
      excusePause: () => {},
    };
  }

  readonly #applyAll = (): void => {
    for (const member of this.members.values())
      while (member.appliedIndex < this.#entries.length && member.admit(member.appliedIndex + 1))
        this.#apply(member.instances, this.#entries[member.appliedIndex++]!);
    this.#cancelTick?.();
    const dueMs = this.instances.dueMs();
    if (
      dueMs !== undefined &&
      this.members.get(this.leaderId)!.appliedIndex === this.#entries.length
    )
      this.#cancelTick = this.clock.schedule(dueMs - this.clock.wallMs(), () =>
        this.append(undefined),
      );
  };

  #apply(
    instances: Instances,
    { command, index, term, stampMs: at, onApplied }: SharedEntry,
  ): void {
    let [result, error]: [unknown?, Error?] = [];
    try {
      if (command === undefined) instances.tick(at, index);
      else result = instances.apply(command as never, { index, term, at, random: () => 0 });
    } catch (thrown) {
      if (command === undefined) throw thrown;
      error = thrown as Error;
    }
    if (instances === this.instances) onApplied?.(viaJson(result), error);
  }
}
