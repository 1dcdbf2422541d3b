/** Numbers the events of a run, tracks their causes, and emits them if there is a listener. */

import type { ServerStep } from '../actors/serverActor.js';
import { roleOf } from '../machines/server.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Operation } from './run.js';
import type { VirtualClock } from './time/virtualClock.js';
import { Timeline } from './timeline.js';
import type { FaultEvent, GuardAnswer, StepEvent, TraceEvent } from './trace.js';

type EventFields<E> = E extends TraceEvent ? Omit<E, 'number' | 'cause' | 'at'> : never;

/** The counters that number events and faults. The tracers of all groups in a run share them. */
interface Numbering {
  eventCount: number;
  /** Maps a fault's group and its number in that group to a number that is unique in the run. */
  readonly faults: Map<string, number>;
}

export class Tracer {
  /** @internal Unlike the trace, the timeline is recorded in every run. */
  timeline: Timeline;
  readonly #clock: VirtualClock;
  readonly #listener: ((event: TraceEvent) => void) | undefined;
  #numbering: Numbering = { eventCount: 0, faults: new Map() };
  /** The name of each server in the trace, by id. Undefined in a run of one group. */
  #serverNames: Readonly<Record<ServerId, string>> | undefined;
  /** The results of the statechart guards that were evaluated since the last step. */
  readonly #guardResults: GuardAnswer[] = [];

  constructor(clock: VirtualClock, listener: ((event: TraceEvent) => void) | undefined) {
    this.#clock = clock;
    this.#listener = listener;
    this.timeline = new Timeline(clock);
  }

  /** Returns a tracer for one group. `lanes` maps its server ids to their names in the trace. */
  forGroup(lanes: Readonly<Record<ServerId, string>>): Tracer {
    const tracer = new Tracer(this.#clock, this.#listener);
    tracer.#numbering = this.#numbering;
    tracer.#serverNames = lanes;
    return tracer;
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
      server: this.#traceNameOf(server),
      event: event?.type ?? 'Restart',
      ...(event !== undefined && 'term' in event && { from: this.#traceNameOf(event.from) }),
      role: roleOf(after),
      term: currentTerm,
      ...(votedFor !== undefined && { votedFor: this.#traceNameOf(votedFor) }),
      lastIndex: log.lastIndex,
      commitIndex,
      ...(guards.length > 0 && { guards }),
    });
  }

  /**
   * Traces a step of a node that is not a Raft server, and so has no term or log. `run` takes the
   * step. `stateOf` returns the node's state afterwards, which takes the place of the role.
   */
  nodeStepped(
    step: Pick<StepEvent, 'server' | 'event' | 'from'>,
    run: () => void,
    stateOf: () => string,
  ): void {
    const cause = this.#beginEvent();
    run();
    if (this.#listener === undefined) return;
    const state = { role: stateOf(), term: 0, lastIndex: 0, commitIndex: 0 };
    this.#emit(cause, { type: 'step', ...step, ...state });
  }

  lost(from: ServerId, to: ServerId, event: string): void {
    // Give the loss an event number, but do not make it the current cause (the clock's `origin`),
    // because a lost message causes no further events.
    this.#numbering.eventCount++;
    this.#emit(this.#clock.origin, {
      type: 'lost',
      from: this.#traceNameOf(from),
      to: this.#traceNameOf(to),
      event,
    });
  }

  fault(
    type: 'fault' | 'healed',
    count: number,
    fault: FaultEvent['fault'],
    server: ServerId | undefined,
  ): void {
    const cause = this.#beginEvent();
    const target = server !== undefined && { server: this.#traceNameOf(server) };
    if (this.#serverNames === undefined)
      return this.#emit(cause, { type, count, fault, ...target });
    const [servers, { faults }] = [Object.values(this.#serverNames), this.#numbering];
    const key = `${servers.join()} ${count}`;
    if (!faults.has(key)) faults.set(key, faults.size + 1);
    this.#emit(cause, { type, count: faults.get(key)!, fault, ...target, servers });
  }

  requested(operation: number, { client, input }: Operation): void {
    const cause = this.#beginEvent();
    this.#emit(cause, { type: 'asked', client, operation, ...(input !== undefined && { input }) });
  }

  settled(operation: number, { client, output, outcome }: Operation): void {
    const outputField = output === undefined ? {} : { output };
    this.#numbering.eventCount++;
    this.#emit(this.#clock.origin, { type: 'settled', client, operation, outcome, ...outputField });
  }

  #traceNameOf(server: ServerId): string {
    return this.#serverNames?.[server] ?? server;
  }

  /** Numbers a new event, and makes it the cause of later ones. Returns the new event's cause. */
  #beginEvent(): number {
    const cause = this.#clock.origin;
    this.#clock.origin = ++this.#numbering.eventCount;
    return cause;
  }

  #emit(cause: number, event: EventFields<TraceEvent>): void {
    if (this.#listener === undefined) return;
    const at = this.#clock.nowMs;
    this.#listener({ number: this.#numbering.eventCount, cause, at, ...event } as TraceEvent);
  }
}
