/**
 * Admission by expected wait: the queue in front of a leader's log.
 *
 * An entry in the log cannot be withdrawn or overtaken. So the leader keeps only a little work
 * there (`backlog.ts`, `scriptCosts.ts`), and further commands wait here, where their senders take
 * turns. A command is refused, as `notDone`, only if it cannot finish within its timeout. Senders
 * limit their commands without a timeout themselves (`waitingCalls.ts`).
 *
 * Commands that the state machine calls urgent do not wait. A command also waits while the state
 * machine cannot tell whether all entries in flight fit into memory, and while the followers apply
 * too slowly (`applyLag.ts`).
 *
 * Invariants:
 * - A request that this queue refuses has not reached the log, and never will.
 *   No clock affects that.
 * - The commands of a session, or else of a connection, keep their order unless they are urgent.
 *   A refusal for overload is final. After any other one, the sender retries, so all waiting
 *   requests are rejected with it.
 * - A request runs only in the term in which it arrived. `forwardedCommands.ts` relies on that.
 */
import { isCommandKind } from '../../machines/state/entry.js';
import { overloadRefusal } from '../../machines/state/outcome.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { ResponseCallback as Respond } from '../transport/pendingRequests.js';
import type { Forwarded, ForwardRequest } from '../transport/transport.js';
import { type AdmittedCommands, transitMs } from './admittedCommands.js';
import type { ApplyLagThrottle } from './applyLag.js';
import { Backlog } from './backlog.js';
import { ScriptCosts } from './scriptCosts.js';

/** The work that the log may hold, in ms. It keeps the leader busy during a long round trip. */
const backlogMsMax = 200;
/** The longest wait for memory, in ms. It is well below the timeout of a request. */
const memoryWaitMsMax = 2_000;
const checkIntervalMs = 1;
const refusalIntervalMs = 20;

export interface Leader {
  readonly term: number;
  readonly isLeader: boolean;
  readonly workMs: number;
  readonly isReplicationBehind: boolean;
  readonly diskFullReason?: string | undefined;
  readonly stateMachine: Pick<
    BytesStateMachine,
    'shouldDelay' | 'isUrgent' | 'scriptIdOf' | 'lookAhead'
  >;
  readonly lagThrottle: Pick<ApplyLagThrottle, 'backlogMsMax'>;
  readonly admitted: Pick<AdmittedCommands, 'add' | 'delete'>;
  readonly overload: { waiting: number; refused: number };
}

interface Waiting {
  readonly request: ForwardRequest;
  readonly respond: Respond;
  readonly arrivalMs: number;
  readonly deadlineMs: number;
  readonly scriptId: number | undefined;
}

/** A session's id, the connection of a request without a session, or 0 for this server. */
type Sender = number | object;

const senderOf = ({ sessionId, link }: ForwardRequest & Pick<Forwarded, 'link'>): Sender =>
  sessionId === 0 ? (link ?? 0) : sessionId;

/** The waiting requests of a sender in their order, by sequence number or a negative serial. */
type Lane = Map<number, Waiting>;

type Run = (request: ForwardRequest, respond: Respond) => void;

export class AdmissionQueue {
  readonly #server: Leader;
  readonly #clock: Clock;
  readonly #run: Run;
  readonly #backlog: Backlog;
  /** The first lane has its turn next, and none is empty. */
  readonly #lanes = new Map<Sender, Lane>();
  #serial = 0;
  readonly #scriptCosts: ScriptCosts;
  #lastResultIndex = 0;
  /** The term in which the waiting requests arrived. */
  #term = 0;
  /** How long the latest request took from this queue to its result, in ms, and its size. */
  #latest = { latencyMs: 0, bytes: 0 };
  #nextRefusalsMs = 0;
  #cancelCheck: Cancel | undefined;

  constructor(server: Leader, clock: Clock, run: Run) {
    this.#server = server;
    this.#clock = clock;
    this.#scriptCosts = new ScriptCosts(clock);
    this.#run = run;
    this.#backlog = new Backlog(server);
  }

  /**
   * Returns the callback with which the caller must run the request at once. Otherwise the queue
   * runs or refuses it later. A request with an infinite timeout is never refused for overload.
   */
  submit(request: ForwardRequest, timeoutMs: number, respond: Respond): Respond | undefined {
    if (this.#lanes.size > 0) this.#checkLeadership();
    if (request.kind === 'closeSession' && this.#lanes.has(request.sessionId)) {
      this.#enqueue(request, Infinity, respond);
      return undefined;
    }
    if (!isCommandKind(request.kind) || !this.#server.isLeader) return respond;
    const lacksMemory = this.#lacksMemory(request);
    const scriptId = this.#server.stateMachine.scriptIdOf?.(request.bytes);
    if (this.#lanes.size === 0 && !lacksMemory && this.#hasRoom(timeoutMs, scriptId))
      return this.#admit(request, scriptId, respond, timeoutMs);
    if (!lacksMemory && this.#isUrgent(request)) return respond;
    this.#enqueue(request, timeoutMs, respond, scriptId);
    return undefined;
  }

  rejectAll(reason: string): void {
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
    const rejected: Waiting[] = [];
    for (const lane of this.#lanes.values())
      for (const key of lane.keys()) rejected.push(this.#take(lane, key));
    for (const { respond } of rejected) respond({ type: 'notDone', reason });
  }

  #checkLeadership(): void {
    const { term, isLeader } = this.#server;
    if (term !== this.#term || !isLeader) this.rejectAll('the leader has changed');
  }

  #lacksMemory({ kind, bytes }: ForwardRequest): boolean {
    return isCommandKind(kind) && this.#server.stateMachine.shouldDelay?.(bytes) === true;
  }

  /** The real wait can be a multiple of the backlog, since the leader has other things to do. */
  #hasRoom(remainingMs: number, scriptId?: number): boolean {
    if (scriptId !== undefined && this.#scriptCosts.backlogMsOf(scriptId) > backlogMsMax)
      return false;
    const throttledMs = this.#server.lagThrottle.backlogMsMax;
    const limitMs = Math.min(backlogMsMax, throttledMs, Math.max(0, remainingMs / 4));
    return this.#backlog.ms <= limitMs && !this.#server.isReplicationBehind;
  }

  #isUrgent({ bytes }: ForwardRequest): boolean {
    try {
      return this.#server.stateMachine.isUrgent?.(bytes) === true;
    } catch {
      // Applying a malformed command reports the error.
      return false;
    }
  }

  #admit(
    request: ForwardRequest,
    scriptId: number | undefined,
    respond: Respond,
    remainingMs: number,
    dequeuedMs?: number,
  ): Respond {
    const { bytes } = request;
    const { length } = bytes;
    const { stateMachine, admitted } = this.#server;
    const endScript = scriptId === undefined ? undefined : this.#scriptCosts.onAdmitted(scriptId);
    if (stateMachine.lookAhead !== undefined) admitted.add(bytes, remainingMs);
    this.#backlog.onAdmitted(length);
    return (response) => {
      const wasRefused = stateMachine.lookAhead !== undefined && admitted.delete(bytes);
      // A cached result has the index of its first attempt. Like a refusal, it shows no cost.
      const isNew = response.type === 'done' && response.index > this.#lastResultIndex;
      if (isNew) this.#lastResultIndex = response.index;
      const wasApplied = !wasRefused && (isNew || response.type === 'threw');
      const workMs = this.#backlog.onFinished(length, wasApplied);
      endScript?.(workMs);
      if (wasApplied && dequeuedMs !== undefined)
        this.#latest = { latencyMs: this.#clock.monotonicMs() - dequeuedMs, bytes: length };
      respond(response);
      if (response.type === 'notDone') this.rejectAll(response.reason);
    };
  }

  #enqueue(request: ForwardRequest, timeoutMs: number, respond: Respond, scriptId?: number): void {
    const { sessionId, sequence } = request;
    const nowMs = this.#clock.monotonicMs();
    const lane: Lane = this.#lanes.get(senderOf(request)) ?? new Map();
    this.#lanes.set(senderOf(request), lane);
    this.#term = this.#server.term;
    const key = sessionId !== 0 && timeoutMs < Infinity ? sequence : --this.#serial;
    // A retry takes the place of its earlier attempt, which then cannot end as unknown.
    const earlier = lane.get(key);
    const arrivalMs = earlier?.arrivalMs ?? nowMs;
    const deadlineMs = nowMs + timeoutMs;
    lane.set(key, { request, respond, arrivalMs, deadlineMs, scriptId });
    this.#scheduleCheck();
    if (earlier !== undefined) return earlier.respond(overloadRefusal);
    this.#server.overload.waiting++;
    // A dead server's commands must not undo what its clients write after they have reconnected.
    if (sessionId === 0)
      (request as Partial<Forwarded>).whenGone?.(() => {
        if (lane.has(key)) this.#take(lane, key).respond(overloadRefusal);
      });
  }

  #take(lane: Lane, key: number): Waiting {
    const waiting = lane.get(key)!;
    lane.delete(key);
    if (lane.size === 0) this.#lanes.delete(senderOf(waiting.request));
    this.#server.overload.waiting--;
    return waiting;
  }

  #scheduleCheck(): void {
    this.#cancelCheck ??= this.#clock.schedule(checkIntervalMs, () => {
      this.#cancelCheck = undefined;
      this.#checkLeadership();
      // A refusal for overload would hide this cause.
      if (this.#server.diskFullReason !== undefined) this.rejectAll(this.#server.diskFullReason);
      const nowMs = this.#clock.monotonicMs();
      if (nowMs >= this.#nextRefusalsMs) this.#refuseLate(nowMs);
      this.#admitWaiting(nowMs);
      if (this.#lanes.size > 0) this.#scheduleCheck();
    });
  }

  #refuseLate(nowMs: number): void {
    this.#nextRefusalsMs = nowMs + refusalIntervalMs;
    const refused: Waiting[] = [];
    for (const lane of this.#lanes.values())
      lane.forEach(({ request, arrivalMs, deadlineMs }, key) => {
        const remainingMs = deadlineMs - nowMs;
        // A request gets half of its time, so some run and correct an estimate that is too high.
        if (remainingMs < nowMs - arrivalMs && remainingMs < this.#neededMs(request))
          refused.push(this.#take(lane, key));
      });
    this.#server.overload.refused += refused.length;
    for (const { respond } of refused) respond(overloadRefusal);
  }

  /** A request that is smaller than the latest one needs less time. */
  #neededMs(request: ForwardRequest): number {
    const { latencyMs, bytes } = this.#latest;
    const savedMs = this.#backlog.msOf(bytes) - this.#backlog.msOf(request.bytes.length);
    return 1.5 * Math.max(0, latencyMs - Math.max(0, savedMs)) + transitMs;
  }

  #admitWaiting(nowMs: number): void {
    // A lane that has had its turn moves to the end, where this loop meets it again.
    for (const [sender, lane] of this.#lanes) {
      const [key, waiting] = lane.entries().next().value!;
      const { request, respond, arrivalMs, scriptId } = waiting;
      const remainingMs = waiting.deadlineMs - nowMs;
      if (!this.#hasRoom(remainingMs, scriptId)) return;
      if (nowMs < arrivalMs + memoryWaitMsMax && this.#lacksMemory(request)) return;
      this.#take(lane, key);
      if (this.#lanes.delete(sender)) this.#lanes.set(sender, lane);
      this.#run(request, this.#admit(request, scriptId, respond, remainingMs, nowMs));
    }
  }
}
