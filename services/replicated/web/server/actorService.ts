/** Serves reads and events of clients from the cluster, under the app's access rules. */

import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import type { CallOptions } from '../../../../actors/client/asyncClient.js';
import { Deadline } from '../../../../actors/client/deadline.js';
import { RaftError } from '../../../../actors/raftError.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { defaultTimeoutMs } from '../../../../actors/time/retry.js';
import type { WebRequest } from '../../../platform/operations/http/httpExchange.js';
import type { ActorConnection } from '../../client/followChanges.js';
import type { ReplicatedLogic } from '../../client/replicatedLogic.js';
import { sendRequest } from '../../client/sendRequest.js';
import { type Packed, pack } from '../../model/packing/pack.js';
import type { PackedState } from '../../model/packing/packedState.js';
import { withBarePaths, withBufferPaths, withoutBuffers } from '../../model/packing/tagPaths.js';
import { decodeRejection } from '../../model/rejectionCodec.js';
import { toStored } from '../../model/state/commandCodec.js';
import type { SenderVersion } from '../../model/state/instanceCommand.js';
import {
  type EventOutcome,
  forbidsCreation,
  type InstanceQuery,
  type Rejected,
  type SendCommand,
  type SendResult,
  type VersionTag,
} from '../../model/state/instanceCommand.js';
import { activeTrace } from '../../model/tracing.js';
import type { Replicated } from '../../replicate.js';
import { senderVersionOf } from '../../step/adapting/payloadVersions.js';
import { RejectedRequest } from '../clientError.js';
import { decodeEvent, decodeValue } from '../parseRequest.js';
import {
  type Address,
  type AppliedEvent,
  idOf,
  type ReadRequest,
  type ReadResponse,
  type SendRequest,
  type SendResponse,
} from '../protocol.js';
import { type AccessRules, InstanceAccess } from './access.js';
import { SharedWatches } from './sharedWatches.js';
import { scopeOf, userIdOf } from './userId.js';

export interface Caller {
  readonly user: unknown;
  /** The user's id, or undefined if the app does not give its users ids. */
  readonly userId: string | undefined;
}

export interface InstanceHandle {
  readonly access: InstanceAccess;
  /** Reads the instance linearizably. Later calls return the cached result. */
  readonly find: () => Promise<AnyMachineSnapshot | undefined>;
  resolve(state: PackedState | undefined, tag: VersionTag): AnyMachineSnapshot | undefined;
}

/** The timeout of a read, in ms. It leaves time for an election. */
export const readTimeoutMs = 3_000;

type Outcome = SendResponse['outcomes'][number];

interface CheckedResult extends SendResult {
  /** Set if the instance is missing, and the user may not create it. */
  readonly isCreationRefused?: true;
}

const creationRemedy =
  'the instance does not exist, and the user may not start it; ' +
  'call start() on the server first, or let authorize allow start if its input is undefined';

export class ActorService {
  readonly connection: ActorConnection;
  readonly watches: SharedWatches;
  readonly #machines: Replicated<any>;
  readonly #rules: AccessRules<any, unknown>;
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;
  /** The machines for which a refused creation has been reported. */
  readonly #reportedMachines = new Set<string>();
  /** How far the cluster's time was ahead of the local clock in the latest result, in ms. */
  #clockOffsetMs = 0;
  /** When the read of an idle poll last reached the cluster's leader, in monotonic ms. */
  lastProbeMs = Number.NEGATIVE_INFINITY;

  constructor(
    machines: Replicated<any>,
    connection: ActorConnection,
    rules: AccessRules<any, unknown>,
    clock: Clock,
    onError: (error: unknown) => void,
  ) {
    this.#onError = onError;
    this.#clock = clock;
    this.#machines = machines;
    this.connection = connection;
    this.watches = new SharedWatches(connection, clock);
    this.#rules = rules;
  }

  /** Returns the cluster's time, in ms. */
  nowMs(): number {
    return Math.round(this.#clock.wallMs() + this.#clockOffsetMs);
  }

  async identify(request: WebRequest): Promise<Caller> {
    if (this.#rules.identify === undefined) return { user: undefined, userId: undefined };
    const user = await this.#rules.identify(request);
    if (!user && user !== 0 && user !== 0n)
      throw new RejectedRequest('RAFT_FORBIDDEN', 'the request has no known user');
    return { user, userId: userIdOf(user) };
  }

  open({ user }: Caller, address: Address): InstanceHandle {
    const logic = this.#logicOf(address);
    let snapshotPromise: Promise<AnyMachineSnapshot | undefined> | undefined;
    const find = () => (snapshotPromise ??= logic.find({ timeoutMs: readTimeoutMs }));
    const access = new InstanceAccess(this.#rules, user, address, find);
    return { access, find, resolve: (state, tag) => state && logic.resolve(state, tag) };
  }

  async read(caller: Caller, request: ReadRequest): Promise<ReadResponse> {
    const { access, find } = this.open(caller, request);
    await access.assertAllowed({ action: 'read' });
    const snapshot = await find();
    if (snapshot !== undefined) return { state: access.visibleState(snapshot) };
    if (request.strict !== true) return {};
    // The cluster rejects this query for a missing workflow or a used key.
    const machine = this.#machines.storedNameOf(request.machine);
    const query: InstanceQuery = { machine, key: request.key, isRead: true };
    try {
      const view = await sendRequest(this.connection, 'query', query, { timeoutMs: readTimeoutMs });
      if (view === undefined) return {};
    } catch (error) {
      if (!(error instanceof RaftError) || !['missing', 'ended'].includes(error.reason!))
        throw error;
      const visible = access.explain(error, 'cannot be read', true);
      throw new RejectedRequest(error.code, visible.message, visible);
    }
    // The instance has been created between the two queries, and the rules have not seen it yet.
    return this.read(caller, request);
  }

  /** Proposes the allowed events of a request as one log entry. */
  async send(caller: Caller, request: SendRequest, signal: AbortSignal): Promise<SendResponse> {
    const instance = this.open(caller, request);
    const [machine, key] = [this.#machines.storedNameOf(request.machine), request.key];
    const { access } = instance;
    const start = await authorizeStart(access, request);
    const { events, refusals } = await authorizeEvents(access, request);
    if (typeof start !== 'object' && events.length === 0) {
      return { created: false, outcomes: refusals as Outcome[] };
    }
    // The prefix keeps a client's ids from colliding with those of other users or of server code.
    const id = `web/${scopeOf(caller.userId)}/${request.id}`;
    const command: SendCommand = {
      kind: 'send',
      machine,
      key,
      events,
      id,
      ...(request.isBrief && { isBrief: true }),
      ...(start !== undefined && { start }),
      ...(request.strict && { strict: true }),
      ...(request.omitsState && { omitsState: true }),
      ...this.#versionOf(request, machine, { events, start }),
      ...activeTrace(),
    };
    // Without a timeout, the call could wait in a queue for longer than the page waits.
    const options = { signal, timeoutMs: request.timeoutMs ?? defaultTimeoutMs };
    const result = await this.#executeChecked(command, instance, options).catch((error: unknown) =>
      rethrowForClient(error, access),
    );
    this.#clockOffsetMs = result.at - this.#clock.wallMs();
    const snapshot = request.omitsState ? undefined : instance.resolve(result.snapshot, result);
    const mayRead = request.omitsState
      ? result.outcomes.some((it) => 'error' in it) && (await access.isReader())
      : await access.mayRead([snapshot]).catch(rethrowAsUnknown);
    const remedy = result.isCreationRefused && creationRemedy;
    // Only a reader that awaits `execute` is sure to learn the remedy from its error.
    if (remedy && !(request.strict && mayRead)) this.#reportRefusedCreation(request.machine);
    const outcomes = result.outcomes.map((outcome): Outcome => {
      if (!('error' in outcome)) return appliedEventOf(outcome);
      const error = decodeRejection(outcome);
      const visible = access.explain(error, 'rejected the event', mayRead, remedy);
      return { error: { code: 'RAFT_APPLY_THREW', outcome: error.outcome, ...visible } };
    });
    if (request.events.length === 1 && result.created !== true) assertValid(outcomes[0]);
    return {
      state: mayRead ? snapshot && access.visibleState(snapshot) : undefined,
      ...(mayRead && !snapshot && !request.omitsState && { isMissing: true }),
      ...(mayRead && snapshot && typeof start === 'object' && { after: result.version }),
      created: result.created === true,
      outcomes: mergeOutcomes(refusals, outcomes, result.outcomes.some(hasReason('idReused'))),
    };
  }

  /** `authorize` has seen the payloads as they are, so those of another version must stay so. */
  #versionOf(
    { version = 0 }: SendRequest,
    machine: string,
    payloads: Pick<SendCommand, 'events' | 'start'>,
  ): SenderVersion {
    const versionCode = this.#machines.versionCode;
    const own = senderVersionOf(versionCode, machine, payloads);
    if (version === versionCode.version) return own;
    return {
      ...own,
      isUnversioned: true,
      ...(version > versionCode.version && { releaseMin: version }),
    };
  }

  /**
   * Executes a command whose events create the instance only if the user may start it. The first
   * attempt forbids that, so the rules are asked about `start` only for a missing instance. A
   * rejection as `missing` leaves the id usable for the second attempt.
   */
  async #executeChecked(
    command: SendCommand,
    { access }: InstanceHandle,
    options: CallOptions,
  ): Promise<CheckedResult> {
    const { start } = command;
    if (typeof start === 'object' || forbidsCreation(start)) return this.#execute(command, options);
    const deadline = new Deadline(this.#clock, options);
    const existingOnly: SendCommand = { ...command, start: start ? 'strictExisting' : false };
    const result = await this.#execute(existingOnly, options);
    if (!result.outcomes.some(hasReason('missing'))) return result;
    if (await this.#mayCreate(access)) return this.#execute(command, deadline.nextOptions());
    const error = `${idOf(command)}: ${creationRemedy}`;
    const outcomes = result.outcomes.map((it) =>
      hasReason('missing')(it) ? { ...it, error } : it,
    );
    return { ...result, outcomes, isCreationRefused: true };
  }

  /** A rule that needs an input throws for every attempt, so the client must not retry. */
  async #mayCreate(access: InstanceAccess): Promise<boolean> {
    try {
      return await access.mayCreate();
    } catch (error) {
      if (error instanceof RaftError) throw error;
      this.#onError(error);
      return false;
    }
  }

  #reportRefusedCreation(machine: string): void {
    if (this.#reportedMachines.has(machine)) return;
    this.#reportedMachines.add(machine);
    this.#onError(new Error(`an event of a page for ${machine} was rejected: ${creationRemedy}`));
  }

  #execute(command: SendCommand, options: CallOptions | undefined): Promise<SendResult> {
    const stored = withBufferPaths(withBarePaths(toStored(command)));
    return sendRequest(this.connection, 'execute', stored, options);
  }

  #logicOf({ machine, key }: Address): ReplicatedLogic<AnyStateMachine> {
    try {
      return this.#machines.actor(this.connection, machine, key);
    } catch {
      // Replace the original message, because it would reveal the names of all machines.
      const fields = { origin: 'library', reason: 'unknownMachine' } as const;
      throw new RejectedRequest('RAFT_BAD_REQUEST', `there is no machine ${machine}`, fields);
    }
  }
}

/** Rethrows the error of a whole command in the form that a client may see. */
async function rethrowForClient(error: unknown, access: InstanceAccess): Promise<never> {
  if (
    !(error instanceof RaftError) ||
    error.reason === undefined ||
    error.code === 'RAFT_TOO_LARGE'
  )
    throw error;
  // This handler is ahead of the servers, so the client retries and `onError` is told.
  if (error.reason === 'unknownMachine') throw error;
  // A client retries after RAFT_OVERLOADED, and gives up after RAFT_APPLY_THREW.
  const mayPass = error.outcome === 'notDone' && error.issues === undefined;
  const code = mayPass ? 'RAFT_OVERLOADED' : error.code;
  const visible = access.explain(error, 'rejected the request', await access.isReader());
  throw new RejectedRequest(code, visible.message, visible);
}

/** A request whose only event does not match its schema is rejected as a whole, with 400. */
function assertValid(outcome: Outcome | undefined): void {
  if (outcome === undefined || !('error' in outcome) || outcome.error.issues === undefined) return;
  throw new RejectedRequest(outcome.error.code, outcome.error.message, outcome.error);
}

function hasReason(reason: Rejected['reason']): (outcome: EventOutcome) => boolean {
  return (outcome) => 'error' in outcome && outcome.reason === reason;
}

/** A machine addresses its reply to the caller, so the permission to send covers it. */
function appliedEventOf({ handled, replyJson }: Exclude<EventOutcome, Rejected>): AppliedEvent {
  if (replyJson === undefined) return { handled };
  return { handled, reply: withoutBuffers(JSON.parse(replyJson) as Packed) };
}

async function authorizeStart(
  access: InstanceAccess,
  { start }: SendRequest,
): Promise<SendRequest['start']> {
  if (typeof start !== 'object') return start;
  const input = decodeValue(start.input, 'input');
  await access.assertAllowed({ action: 'start', input });
  return input === undefined ? {} : { input: pack(input, 'input') };
}

/** Authorizes each event of a request. Returns the allowed events, and errors for the others. */
async function authorizeEvents(access: InstanceAccess, request: SendRequest) {
  const events: Packed[] = [];
  const refusals: (Outcome | undefined)[] = [];
  for (const packed of request.events) {
    try {
      const event = decodeEvent(packed);
      await access.assertAllowed({ action: 'send', event });
      events.push(pack(event, 'event'));
      refusals.push(undefined);
    } catch (error) {
      if (!(error instanceof RejectedRequest)) throw error;
      refusals.push({ error: { code: error.code, outcome: 'notDone', message: error.message } });
    }
  }
  return { events, refusals };
}

/**
 * Merges the errors of denied events with the outcomes of applied events, in request order. For a
 * retried request, `applied` comes from the first attempt, which may have allowed different events.
 * If the cluster notices that, it reports a reused id, although the events may have been applied.
 */
function mergeOutcomes(
  refusals: readonly (Outcome | undefined)[],
  applied: readonly Outcome[],
  isIdReused: boolean,
): readonly Outcome[] {
  if (applied.length === refusals.length && (!isIdReused || applied.length === 1)) return applied;
  if (
    !isIdReused &&
    applied.length === refusals.filter((refusal) => refusal === undefined).length
  ) {
    let next = 0;
    return refusals.map((refusal) => refusal ?? applied[next++]!);
  }
  const message = 'this id was used before, with other events or other permissions';
  return refusals.map(() => ({ error: { code: 'RAFT_FORBIDDEN', outcome: 'unknown', message } }));
}

/** Rethrows an error with its outcome set to `unknown`, because the events were already applied. */
function rethrowAsUnknown(error: unknown): never {
  throw error instanceof RaftError ? new RaftError(error.code, 'unknown', error.message) : error;
}
