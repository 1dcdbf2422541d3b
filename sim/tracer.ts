/** Numbers the events of a run, tracks their causes, and emits them if there is a listener. */
import type { ServerStep } from '../actors/serverActor.js';
import type { ServerId } from '../machines/entry.js';
import { roleOf } from '../machines/server.js';
import type { Fault } from './faults/fault.js';
import type { Operation } from './run.js';
import type { VirtualClock } from './time/virtualClock.js';
import type { GuardAnswer, TraceEvent } from './trace.js';

type EventFields<E> = E extends TraceEvent ? Omit<E, 'number' | 'cause' | 'at'> : never;

export class Tracer {
  readonly #clock: VirtualClock;
  readonly #listener: ((event: TraceEvent) => void) | undefined;
  #eventCount = 0;
  /** The results of the statechart guards that were evaluated since the last step. */
  readonly #guardResults: GuardAnswer[] = [];

  constructor(clock: VirtualClock, listener: ((event: TraceEvent) => void) | undefined) {
    this.#clock = clock;
    this.#listener = listener;
  }

  recordGuardResult(guardResult: GuardAnswer): void {
    this.#guardResults.push(guardResult);
  }

  stepped(server: ServerId, { event, after }: ServerStep): void {
    const cause = this.#beginEvent();
    if (this.#listener === undefined) return;
    const { currentTerm, votedFor, log, commitIndex } = after.context;
    const guards = this.#guardResults.splice(0);
    this.#emit(cause, {
      type: 'step',
      server,
      event: event?.type ?? 'Restart',
      ...(event !== undefined && 'from' in event && { from: event.from }),
      role: roleOf(after),
      term: currentTerm,
      ...(votedFor !== undefined && { votedFor }),
      lastIndex: log.lastIndex,
      commitIndex,
      ...(guards.length > 0 && { guards }),
    });
  }

  lost(from: ServerId, to: ServerId, event: string): void {
    // A lost message causes no further events, so it is numbered but not recorded as the current
    // cause (the clock's `origin`).
    this.#eventCount++;
    this.#emit(this.#clock.origin, { type: 'lost', from, to, event });
  }

  fault(type: 'fault' | 'healed', count: number, fault: Fault, server: ServerId | undefined): void {
    const cause = this.#beginEvent();
    this.#emit(cause, { type, count, fault, ...(server !== undefined && { server }) });
  }

  requested(operation: number, { client, input }: Operation): void {
    const cause = this.#beginEvent();
    this.#emit(cause, { type: 'asked', client, operation, ...(input !== undefined && { input }) });
  }

  settled(operation: number, { client, output, outcome }: Operation): void {
    const outputField = output === undefined ? {} : { output };
    this.#eventCount++;
    this.#emit(this.#clock.origin, { type: 'settled', client, operation, outcome, ...outputField });
  }

  /** Numbers a new event, and makes it the cause of later ones. Returns the new event's cause. */
  #beginEvent(): number {
    const cause = this.#clock.origin;
    this.#clock.origin = ++this.#eventCount;
    return cause;
  }

  #emit(cause: number, event: EventFields<TraceEvent>): void {
    if (this.#listener === undefined) return;
    const at = this.#clock.nowMs;
    this.#listener({ number: this.#eventCount, cause, at, ...event } as TraceEvent);
  }
}
