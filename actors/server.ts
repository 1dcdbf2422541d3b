/** The public, promise-based server API. It wraps `serverActor.ts` and `routing/router.ts`. */

import type { Observable } from 'rxjs';
import { proposal, type ServerId } from '../machines/state/entry.js';
import type { FailureType, RequestOutcome } from '../machines/state/outcome.js';
import { defaultSettings, type Settings } from '../machines/state/settings.js';
import { toBytesStateMachine } from './applying/bytesStateMachine.js';
import {
  type Codec,
  jsonCodec,
  type MakeStateMachine,
  type StateMachine,
} from './applying/stateMachine.js';
import { type Random, systemRandom } from './basics/random.js';
import { clearFailure, reportFailure } from './basics/reportFailure.js';
import {
  AsyncClient,
  type CallOptions,
  defaultCommandBytesMax,
  knownRequestOptions,
  type WatchOptions,
} from './client/asyncClient.js';
import { flushSenders } from './client/busySenders.js';
import type { RequestPort } from './client/sessionClient.js';
import type { MembersChange } from './membersFormat.js';
import {
  type ChangeOptions,
  knownChangeOptions,
  requestMembersChange,
} from './membership/changeMembers.js';
import { removedReason } from './membership/members.js';
import { type Inspect, inspectFeed } from './observing/inspectFeed.js';
import type { Link } from './observing/linkOperators.js';
import type { RaftEvent } from './observing/raftEvents.js';
import type { RequestTimer } from './observing/requestTimer.js';
import type { Rpc } from './observing/rpcs.js';
import type { Status } from './observing/status.js';
import { type Stream, toStream } from './observing/stream.js';
import type { EntryOutcome } from './outcome.js';
import { errorMessageOf, RaftError, type RaftErrorCode } from './raftError.js';
import { Router } from './routing/router.js';
import { type Applied, ServerActor } from './serverActor.js';
import type { LogStore } from './store/logStore.js';
import { type Clock, systemClock } from './time/clock.js';
import type { Transport } from './transport/transport.js';
import type { WatchLimits } from './transport/watches.js';

export {
  type BootstrapOptions,
  bootstrapServer,
  type JoinOptions,
  joinServer,
} from './bootstrap.js';

import { assertKnownOptions, type KnownOptions } from '../machines/basics/knownOptions.js';
import { changedXstateInternal } from '../machines/xstate/xstateSelfTest.js';
import { copyValue } from './basics/copyValue.js';
import { sendInEnvelope } from './client/envelope.js';
import { watchLimits } from './transport/watches.js';
import { UnsupportedXstate } from './xstateVersion.js';

// This runs on import, because programs open their data before they create a server.
const changedInternal = changedXstateInternal();
if (changedInternal !== undefined) {
  const remedy = 'install xstate@5.33, or a newer raftchart';
  throw new UnsupportedXstate(
    ` with known internals, but these differ (${changedInternal}); ${remedy}`,
  );
}

export type { ChangeOptions } from './membership/changeMembers.js';
export type { RaftEvent } from './observing/raftEvents.js';

/** The outcome of a proposal. `notDone` means it never takes effect; `unknown` means it may. */
export type Outcome<R> =
  | RequestOutcome<{ readonly index: number; readonly value: R }, { readonly error: RaftError }>
  /** The command was applied, and the state machine threw. Every server throws the same error. */
  | { readonly type: 'threw'; readonly index: number; readonly error: RaftError };

/** The return value of `Server.propose`: the entry's position, or the leader to try instead. */
export type Proposal<R> =
  | { readonly isLeader: false; readonly term: number; readonly leaderId: ServerId | undefined }
  | {
      readonly isLeader: true;
      readonly term: number;
      readonly index: number;
      /** Resolves with the outcome; never rejects. */
      readonly outcome: Promise<Outcome<R>>;
    };

export interface ReadOptions extends CallOptions {
  /**
   * `linearizable` (the default): sees every write acknowledged to any client before the call.
   * `local`: reads this server's state, which may be stale.
   */
  readonly consistency?: 'linearizable' | 'local' | undefined;
}

/** The interface shared by a server and a cluster, for sending commands and queries. */
export interface Connection<C, R, Q = never, A = never> extends AsyncDisposable {
  /**
   * Applies a command exactly once, through any server, and resolves with its result. Rejects with
   * a {@link RaftError}.
   */
  execute(command: C, options?: CallOptions): Promise<R>;
  /** Runs a query, which is linearizable by default. Rejects with a {@link RaftError}. */
  query(query: Q, options?: ReadOptions): Promise<A>;
  /**
   * Runs a long-polling query against one server's local state. The state machine must implement
   * `watch`. Resolves when the result changes, or when the server's wait limit (`holdMs`) elapses.
   * Rejects with RAFT_APPLY_THREW, the signal's reason or RAFT_STOPPED.
   */
  watch(query: Q, options?: WatchOptions): Promise<A>;
  /** Stops the server or cluster, after up to 3 s for its watchers' queued events. Idempotent. */
  stop(): Promise<void>;
  readonly events$: Stream<RaftEvent>;
}

export interface Server<C, R, Q = never, A = never> extends Connection<C, R, Q, A> {
  readonly id: ServerId;
  /** Recovers the store and starts listening. No file, socket or timer is opened before this. */
  start(): Promise<void>;
  /**
   * Appends a command if this server is the leader. Unlike `execute`, it neither forwards nor
   * retries. It corresponds to `Start` in MIT's Raft lab.
   */
  propose(command: C): Proposal<R>;
  /**
   * Transfers leadership to `to`, or to the most up-to-date voter. Resolves once this server has
   * stepped down. Rejects with a {@link RaftError} if the transfer cannot start, or does not finish
   * within an election timeout.
   */
  transferLeadership(to?: ServerId): Promise<void>;
  /**
   * Changes the membership, and may be called on any server. Resolves once the final configuration
   * is committed. The signal aborts the wait, not the change. Rejects with a {@link RaftError} on
   * failure; RAFT_CHANGE_REFUSED means that nothing changed.
   */
  changeMembers(change: MembersChange, options?: ChangeOptions): Promise<void>;
  /** Takes a snapshot now, in addition to the automatic ones. Resolves once it is stored. */
  takeSnapshot(): Promise<void>;
  status(): Status;
  /** Emits each entry after it has been applied locally. */
  readonly applied$: Stream<Applied>;
  /** Emits each Raft RPC that this server sends or receives. Has no cost without a subscriber. */
  readonly rpcs$: Observable<Rpc>;
}

export interface ServerOptions<C, R, Q = never, A = never> {
  /** The id of this server, which never changes. */
  readonly id: ServerId;
  /** Name of the cluster. */
  readonly cluster: string;
  /** The addresses of all servers by id, including this one. */
  readonly servers: Readonly<Record<ServerId, string>>;
  /** Creates the state machine of a server, such as the result of `replicate` or `fromReducer`. */
  readonly stateMachine: MakeStateMachine<C, R, Q, A>;
  /** The connection to the other servers, such as `tcpTransport()`. */
  readonly transport: Transport;
  /** The storage for the log and the snapshots, such as `directoryStore(path)`. */
  readonly store: LogStore;
  /** Serializes commands, queries and results. Defaults to JSON. */
  readonly codec?: Codec;
  /** The source of time and timers. Default: the system clock. */
  readonly clock?: Clock;
  /** The source of randomness. Default: the platform's generator. */
  readonly random?: Random;
  /** Timeouts and limits of the protocol. Default: `defaultSettings`. */
  readonly settings?: Partial<Settings>;
  /** Request timeout, in ms (default 5,000). */
  readonly timeoutMs?: number;
  /** Maximum size of an encoded command, in bytes (default 8 MiB). */
  readonly commandBytesMax?: number;
  /** Limits on the number, size and duration of watches at this server. */
  readonly watches?: Partial<WatchLimits>;
  /**
   * An XState inspector that receives every step, for use in development. `@statelyai/inspect`
   * provides such inspectors.
   */
  readonly inspect?: Inspect | undefined;
  /**
   * An RxJS operator applied to the RPCs that this server sends to each other server, on any
   * transport, e.g. to delay them. If the link fails, the server stops with a `failed` event.
   */
  readonly link?: Link | undefined;
  /**
   * Receives one line of JSON for each protocol step, before the step takes effect, for validation
   * against the specification (`docs/internals/specification.md`). It must not throw. Default: no
   * trace.
   */
  readonly protocolTrace?: ((line: string) => void) | undefined;
  /**
   * Keeps the cluster at this feature level, so that an upgrade can be undone. Default: the level
   * rises as soon as every server supports it.
   */
  readonly holdLevel?: number | undefined;
}

const knownOptions: KnownOptions<ServerOptions<unknown, unknown>> = {
  id: true,
  cluster: true,
  servers: true,
  stateMachine: true,
  transport: true,
  store: true,
  codec: true,
  clock: true,
  random: true,
  settings: true,
  timeoutMs: true,
  commandBytesMax: true,
  watches: true,
  inspect: true,
  link: true,
  protocolTrace: true,
  holdLevel: true,
};

/**
 * Creates a server. It does nothing until `start` is called.
 *
 * @example
 * ```ts
 * import { bootstrapServer, createServer, fromReducer } from 'raftchart';
 * import { directoryStore, tcpTransport } from 'raftchart/node';
 *
 * const servers = { s1: '127.0.0.1:7401' }; // A real cluster lists three or five.
 * const member = { id: 's1', cluster: 'shop', servers, store: directoryStore('./shop') };
 * await bootstrapServer(member); // Before the first start only.
 *
 * const stateMachine = fromReducer({
 *   initial: 0,
 *   apply: (total, amount: number) => ({ state: total + amount, result: total + amount }),
 * });
 * const server = createServer({ ...member, stateMachine, transport: tcpTransport() });
 * await server.start();
 * console.log(await server.execute(5)); // 5
 * await server.stop();
 * ```
 */
export function createServer<C, R, Q = never, A = never>(
  options: ServerOptions<C, R, Q, A>,
): Server<C, R, Q, A> {
  assertKnownOptions('createServer', options, knownOptions);
  assertKnownOptions('createServer: watches', options.watches, watchLimits);
  return new AsyncServer(options);
}

/** A server's internals, for code that hosts several servers in one process. */
export interface ServerInternals {
  readonly actor: ServerActor;
  /** Accepts encoded client requests, and routes them to the leader. */
  readonly port: RequestPort;
  readonly timer: RequestTimer;
  /** The application's state machine instance. */
  readonly stateMachine: object;
}

const knownChanges: KnownOptions<MembersChange> = {
  add: true,
  remove: true,
  move: true,
  ifIndex: true,
};

const internalsByServer = new WeakMap<object, ServerInternals>();

/** Returns the internals of a server created by `createServer`. */
export function internalsOf(server: object): ServerInternals {
  return internalsByServer.get(server)!;
}

/** True if the operation succeeded, a reason or error if it failed, undefined while it runs. */
type OperationResult = true | string | Error | undefined;

class AsyncServer<C, R, Q, A> implements Server<C, R, Q, A> {
  readonly id: ServerId;
  readonly events$: Stream<RaftEvent>;
  readonly applied$: Stream<Applied>;
  readonly rpcs$: Observable<Rpc>;
  readonly isDirect = true;
  readonly #actor: ServerActor;
  readonly #router: Router;
  readonly #client: AsyncClient<C, R, Q, A>;
  readonly #stateMachine: StateMachine<C, R, Q, A>;
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  readonly #name: string;
  #stopReason: string | undefined;
  #stopPromise: Promise<void> | undefined;

  constructor(options: ServerOptions<C, R, Q, A>) {
    const { id, transport, timeoutMs = 5_000, codec = jsonCodec } = options;
    const { clock = systemClock(), random = systemRandom() } = options;
    this.id = id;
    this.#name = `${id} of ${options.cluster}`;
    const commandBytesMax = options.commandBytesMax ?? defaultCommandBytesMax;
    const { uncommittedBytesMax } = { ...defaultSettings, ...options.settings };
    if (commandBytesMax > uncommittedBytesMax) {
      const problem = `is more than uncommittedBytesMax, ${uncommittedBytesMax}`;
      throw new RangeError(`commandBytesMax: ${commandBytesMax} ${problem}`);
    }
    const encodeValue = (value: unknown) => codec.encode(value);
    this.#timeoutMs = timeoutMs;
    this.#clock = clock;
    this.#stateMachine = options.stateMachine(id);
    const actor = new ServerActor({
      ...options,
      clusterId: options.cluster,
      stateMachine: toBytesStateMachine(this.#stateMachine, codec),
      clock,
      random,
      encodeValue,
      proposalTimeoutMs: timeoutMs,
    });
    this.#actor = actor;
    if (options.inspect !== undefined) inspectFeed(actor, options.inspect);
    const { watches } = options;
    this.#router = new Router({ actor, transport, clock, encodeValue, timeoutMs, watches });
    internalsByServer.set(this, {
      actor,
      port: this.#router,
      timer: this.#router.timer,
      stateMachine: this.#stateMachine,
    });
    const obstacle = () => this.#router.obstacle();
    this.#client = new AsyncClient({ port: this.#router, clock, codec, commandBytesMax, obstacle });
    actor.events$.subscribe((event) => {
      if (event.type === 'removed') this.#stopRequests(removedReason);
      if (event.type !== 'failed') return;
      this.#stopRequests(stoppedReason);
      if (this.#stopPromise === undefined) reportFailure(this.#name, event.error);
    });
    this.events$ = toStream(actor.events$);
    this.applied$ = toStream(actor.applied$);
    this.rpcs$ = actor.rpcs$;
  }

  start(): Promise<void> {
    clearFailure(this.#name);
    return new Promise((resolve, reject) => {
      this.#actor.start((error) => (error === undefined ? resolve() : reject(error)));
    });
  }

  propose(command: C): Proposal<R> {
    const entry = proposal('command', this.#client.encode('command', command));
    let settle: (outcome: EntryOutcome) => void = () => {};
    const outcome = new Promise<Outcome<R>>((resolve) => {
      settle = (entryOutcome) =>
        resolve(toPublicOutcome<R>(entryOutcome, this.#stopReason !== undefined));
    });
    const position = this.#actor.propose(entry, this.#router.timer.time('write', settle));
    if ('index' in position) return { isLeader: true, ...position, outcome };
    const { refusal, reason } = position;
    if (refusal !== 'RAFT_NOT_LEADER') throw new RaftError(refusal, 'notDone', reason);
    const { term, leaderId } = this.#actor;
    return { isLeader: false, term, leaderId };
  }

  execute(command: C, options: CallOptions = {}): Promise<R> {
    const { timeoutMs = this.#timeoutMs } = options;
    return this.#client.execute(command, { ...options, timeoutMs });
  }

  async query(query: Q, options: ReadOptions = {}): Promise<A> {
    assertKnownOptions('query', options, knownRequestOptions);
    const { consistency = 'linearizable', timeoutMs = this.#timeoutMs, ...rest } = options;
    rest.signal?.throwIfAborted();
    if (consistency !== 'local') return this.#client.query(query, { ...rest, timeoutMs });
    return sendInEnvelope(query, rest, async (it) =>
      copyValue(this.#stateMachine.query?.(it) as A),
    );
  }

  watch(query: Q, options?: WatchOptions): Promise<A> {
    return this.#client.watch(query, options);
  }

  transferLeadership(to?: ServerId): Promise<void> {
    const startOperation = () => this.#actor.transferLeadership(to);
    return this.#awaitOperation('RAFT_NOT_LEADER', startOperation, (event) => {
      if (event.type === 'leadershipLost') {
        return event.reason === 'newerTerm' || 'too few servers respond to elect a new leader';
      }
      const isAborted = event.type === 'transferAborted';
      return isAborted ? 'the other server did not take over in time' : undefined;
    });
  }

  async changeMembers(change: MembersChange, options?: ChangeOptions): Promise<void> {
    assertKnownOptions('changeMembers', change, knownChanges);
    assertKnownOptions('changeMembers', options, knownChangeOptions);
    options?.signal?.throwIfAborted();
    if (this.#stopReason !== undefined)
      throw new RaftError('RAFT_STOPPED', 'notDone', this.#stopReason);
    const { events$, id } = this.#actor;
    const [log, port, clock, timeoutMs] = [this.#actor, this.#router, this.#clock, this.#timeoutMs];
    return requestMembersChange({ log, events$, port, clock, timeoutMs, id }, change, options);
  }

  takeSnapshot(): Promise<void> {
    const startOperation = () => this.#actor.takeSnapshot();
    return this.#awaitOperation('RAFT_OVERLOADED', startOperation, (event) => {
      if (event.type === 'snapshotTaken') return true;
      const hasFailed = event.type === 'snapshotFailed' && event.during === 'taking';
      return hasFailed ? event.error : undefined;
    });
  }

  status(): Status {
    return this.#actor.status();
  }

  stop(): Promise<void> {
    clearFailure(this.#name);
    const stopNow = (): Promise<void> =>
      new Promise((resolve) => {
        this.#stopRequests(stoppedReason);
        this.#actor.stop(resolve);
      });
    this.#stopPromise ??= flushSenders([this], this.#clock)?.then(stopNow) ?? stopNow();
    return this.#stopPromise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Starts an operation and waits for its result. A failure string is thrown as a RaftError. */
  #awaitOperation(
    code: RaftErrorCode,
    startOperation: () => OperationResult,
    resultOf: (event: RaftEvent) => OperationResult,
  ): Promise<void> {
    const stoppedError = (outcome: FailureType) =>
      new RaftError('RAFT_STOPPED', outcome, this.#stopReason ?? stoppedReason);
    if (this.#stopReason !== undefined) return Promise.reject(stoppedError('notDone'));
    return new Promise((resolve, reject) => {
      const settle = (result: OperationResult) => {
        if (result === undefined) return;
        subscription.unsubscribe();
        if (result === true) resolve();
        else reject(typeof result === 'string' ? new RaftError(code, 'notDone', result) : result);
      };
      const subscription = this.#actor.events$.subscribe({
        next: (event) => settle(event.type === 'failed' ? event.error : resultOf(event)),
        complete: () => reject(stoppedError('unknown')),
      });
      settle(startOperation());
    });
  }

  #stopRequests(reason: string): void {
    this.#stopReason ??= reason;
    void this.#client.stop(reason);
    this.#router.stop();
  }
}

const stoppedReason = 'the server stopped';

function toPublicOutcome<R>(outcome: EntryOutcome, isStopped: boolean): Outcome<R> {
  switch (outcome.type) {
    case 'done':
      return { type: 'done', index: outcome.index, value: copyValue(outcome.value as R) };
    case 'threw': {
      const { index, error: cause } = outcome;
      const error = new RaftError('RAFT_APPLY_THREW', 'done', errorMessageOf(cause), { cause });
      return { type: 'threw', index, error };
    }
    case 'notDone':
    case 'unknown': {
      const { type, reason } = outcome;
      const code = type === 'notDone' ? 'RAFT_NOT_LEADER' : 'RAFT_TIMEOUT';
      return { type, error: new RaftError(isStopped ? 'RAFT_STOPPED' : code, type, reason) };
    }
    default:
      throw new Error(`unexpected outcome for a command without a session: ${outcome.type}`);
  }
}
