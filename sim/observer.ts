/** Passes every step of a simulation to the invariant checkers, the run's hash and the tracer. */
import type { Applied, ServerStep } from '../actors/serverActor.js';
import type { Recovered } from '../actors/store/logStore.js';
import { InvariantBroken } from '../machines/basics/invariant.js';
import type { ServerId } from '../machines/state/entry.js';
import { Digest } from './digest.js';
import type { Law, ObservedClientEvent, Violation, Watch } from './law.js';
import type { Operation } from './run.js';
import type { SimulatedServer } from './simulatedServer.js';
import type { VirtualClock } from './time/virtualClock.js';
import type { Tracer } from './tracer.js';

/** The server or client that an observation is attributed to. */
export interface EventSource {
  readonly number: number;
  readonly id: ServerId;
}

/** The source of observations that concern no single server. */
export const wholeCluster: EventSource = { number: 0, id: 'everybody' };

/** The interval, in log indexes, at which the servers' state machine digests are compared. */
const stateCheckInterval = 16;

interface LawChecker {
  readonly law: Law;
  readonly watch: Watch;
}

const readableMessagesLaw = {
  name: 'Readable Messages',
  sentence: 'No server sends what no server can read.',
};

/** The invariant that a server can always restart after a survivable disk fault. */
const recoveryLaw = {
  name: 'Recovery',
  sentence:
    'A server that was killed starts again, with everything that its disk had synced; one whose ' +
    'folder is not its own does not.',
};

export class Observer {
  readonly violations: Violation[] = [];
  readonly #clock: VirtualClock;
  readonly #checkers: readonly LawChecker[];
  /** The checkers with a `step` or `applied` hook. Precomputed, since these run often. */
  readonly #stepCheckers: readonly LawChecker[];
  readonly #applyCheckers: readonly LawChecker[];
  readonly #checksStates: boolean;
  readonly #checksFolders: boolean;
  readonly #tracer: Tracer;
  readonly #digest = new Digest();
  #eventCount = 0;

  constructor(clock: VirtualClock, laws: readonly Law[], tracer: Tracer) {
    this.#clock = clock;
    this.#checkers = laws.map((law) => ({ law, watch: law.watch() }));
    this.#stepCheckers = this.#checkers.filter(({ watch }) => watch.step !== undefined);
    this.#applyCheckers = this.#checkers.filter(({ watch }) => watch.applied !== undefined);
    this.#checksStates = this.#checkers.some(({ watch }) => watch.stateSeen !== undefined);
    this.#checksFolders = this.#checkers.some(({ watch }) => watch.folderCopied !== undefined);
    this.#tracer = tracer;
  }

  /** The number of messages, timers and disk completions delivered to servers. */
  get events(): number {
    return this.#eventCount;
  }

  get digest(): string {
    return this.#digest.toString();
  }

  /** The invariants' coverage counters: how often each situation occurred, by name. */
  get sometimes(): Record<string, number> {
    return Object.fromEntries(
      this.#checkers.flatMap(({ watch }) => Object.entries(watch.sometimes ?? {})),
    );
  }

  stepped(server: EventSource, step: ServerStep): void {
    const { event } = step;
    if (event !== undefined && event.type !== 'ClientRequest' && event.type !== 'ReadRequest') {
      this.#eventCount++;
    }
    this.#digestStep(server, step);
    this.#tracer.stepped(server.id, step);
    if (event === undefined) return this.ask(server, (watch) => watch.started?.(server.id, step));
    for (const { law, watch } of this.#stepCheckers) {
      this.#runCheck(law, server, () => watch.step!(server.id, step));
    }
  }

  applied(server: SimulatedServer, applied: Applied): void {
    this.#digest.add(applied.entry.index);
    this.#digest.addBytes(applied.entry.bytes);
    for (const { law, watch } of this.#applyCheckers) {
      this.#runCheck(law, server, () => watch.applied!(server.id, applied));
    }
    if (applied.entry.index % stateCheckInterval === 0) this.#checkState(server);
  }

  /** Reports that a server's state machine is about to execute the command of this log entry. */
  executed(
    server: EventSource,
    { index, term }: Record<'index' | 'term', number>,
    command: Uint8Array,
  ): void {
    this.ask(server, (watch) => {
      watch.commandSeen?.(index, command, this.#clock.nowMs);
      return watch.executed?.(server.id, index, term);
    });
  }

  client(event: ObservedClientEvent): void {
    const { client: number } = event;
    this.ask({ number, id: `client ${number}` }, (watch) => watch.client?.(event));
  }

  /** Runs the final checks on the servers' states and the client history. */
  ended(history: readonly Operation[], servers: readonly SimulatedServer[]): void {
    // A paused server may have stopped halfway through applying an entry.
    for (const server of servers) if (!server.isPaused) this.#checkState(server);
    this.ask(wholeCluster, (watch) => watch.ended?.(history));
  }

  folderReplaced({ id }: EventSource, isAnotherStore: boolean): void {
    for (const { watch } of this.#checkers) watch.folderReplaced?.(id, isAnotherStore);
  }

  /** Reports that a starting server has truncated a torn write at the end of its log. */
  tornTailCut({ id }: EventSource, bytes: number): void {
    for (const { watch } of this.#checkers) watch.tornTailCut?.(id, bytes);
  }

  /** Checks the state that a server would recover in a crash. Called when its segments change. */
  folderCopied(server: EventSource, recover: () => Recovered): void {
    if (!this.#checksFolders) return;
    try {
      const recovered = recover();
      this.ask(server, (watch) => watch.folderCopied?.(server.id, recovered));
    } catch (error) {
      this.failed(server, error as Error);
    }
  }

  /** Calls `check` on every invariant's checker, and attributes any violation to `server`. */
  ask(server: EventSource, check: (watch: Watch) => string | undefined): void {
    for (const { law, watch } of this.#checkers) {
      this.#runCheck(law, server, () => check(watch));
    }
  }

  /** Records a violation for a server that stopped by itself or failed to start. */
  failed(server: EventSource, error: Error): void {
    if (!(error instanceof InvariantBroken))
      return this.#recordViolation(recoveryLaw, server, error.message);
    const assertedLaw = { name: error.law, sentence: 'A server asserted it of itself.' };
    this.#recordViolation(assertedLaw, server, error.message);
  }

  /** Records a violation for a server that sent a message which cannot be decoded. */
  unreadable(server: EventSource, reason: string): void {
    this.#recordViolation(readableMessagesLaw, server, reason);
  }

  #checkState(server: SimulatedServer): void {
    const { id, actor } = server;
    if (!this.#checksStates || actor === undefined || actor.isStopped) return;
    const digest = new Digest();
    for (const bytes of actor.stateMachine.snapshot()) digest.addBytes(bytes);
    const state = digest.toString();
    this.ask(server, (watch) => watch.stateSeen?.(id, actor.lastApplied, state));
  }

  /** Runs one check. A checker that throws counts as a violation. */
  #runCheck(law: Law, server: EventSource, check: () => string | undefined): void {
    let detail: string | undefined;
    try {
      detail = check();
    } catch (error) {
      detail = `the law threw: ${(error as Error).stack ?? String(error)}`;
    }
    if (detail !== undefined) this.#recordViolation(law, server, detail);
  }

  #digestStep({ number }: EventSource, { event, after }: ServerStep): void {
    const { currentTerm, log, commitIndex } = after.context;
    const digest = this.#digest;
    digest.add(this.#clock.nowMs);
    digest.add(number);
    digest.add(event === undefined ? 0 : event.type.length * 31 + event.type.charCodeAt(8));
    digest.add(currentTerm);
    digest.add(log.lastIndex);
    digest.add(log.lastTerm);
    digest.add(commitIndex);
  }

  #recordViolation(law: Pick<Law, 'name' | 'sentence'>, server: EventSource, detail: string) {
    const { name, sentence } = law;
    const { nowMs: at } = this.#clock;
    this.violations.push({ law: name, sentence, detail, at, server: server.id });
  }
}
