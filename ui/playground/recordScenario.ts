/** Runs a scenario to its end, and records everything that the playground shows. */

import type { ServerStep } from '../../actors/serverActor.js';
import { partitionPoint } from '../../machines/basics/arrays.js';
import { withGuardOutcomes } from '../../machines/guardOutcomes.js';
import { server as serverMachine } from '../../machines/server.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Log } from '../../machines/state/log.js';
import type { Message } from '../../machines/state/messages.js';
import { type RuleAction, rule } from '../../machines/xstate/rule.js';
import { implementationsOf } from '../../machines/xstate/xstateInternals.js';
import { linearizationOf } from '../../sim/analysis/linearization.js';
import { stateChanges, stateName } from '../../sim/analysis/stateChanges.js';
import type { Fault } from '../../sim/faults/fault.js';
import { survivableKinds } from '../../sim/faults/faults.js';
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import type { Law, Violation, Watch } from '../../sim/law.js';
import { runningSum } from '../../sim/linearizability/runningSum.js';
import type { MessageTransit } from '../../sim/network/network.js';
import type { Operation, Refusal } from '../../sim/run.js';
import { Simulation, type SimulationOptions } from '../../sim/simulation.js';
import type { FaultEvent, GuardAnswer, TraceEvent } from '../../sim/trace.js';
import type { LogTail } from '../logTail.js';
import { clientName, faultText, operationText, requestText } from './faultText.js';
import {
  lostAtReceiver,
  lostAtSender,
  type RecordedEvent,
  type RecordedFault,
  type RecordedMessage,
  type Recording,
  type Scenario,
  type ServerState,
  serverName,
} from './recording.js';
import {
  effectTexts,
  entryLabel,
  eventFields,
  messageLabel,
  shortChanges,
  stepSentence,
  withServerNames,
} from './stepText.js';

export type RecordOptions = Pick<SimulationOptions<number, number>, 'stateMachine' | 'machine'> & {
  readonly laws: readonly Law[];
};

/** A run with more events is rejected, so that no schedule can exhaust the page's memory. */
export const eventsMax = 50_000;

/** The number of entries that are recorded from the end of each server's log. */
const tailLength = 24;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/**
 * Records a run. Without a bug, the run ends at its first violation, as in `raftchart replay`. With
 * a bug it continues, to show the consequences, until a server's own assertion fails.
 * @throws RangeError if the run has more than `eventsMax` events
 */
export function recordScenario(scenario: Scenario, options: RecordOptions): Recording {
  return new Recorder(scenario, options).run();
}

class Recorder {
  readonly #scenario: Scenario;
  readonly #laws: readonly Law[];
  readonly #simulation: Simulation<number, number>;
  readonly #events: Mutable<RecordedEvent>[] = [];
  readonly #messages: Mutable<RecordedMessage>[] = [];
  /** The messages that have neither arrived nor been lost yet, by link and sequence number. */
  readonly #inFlight = new Map<string, Mutable<RecordedMessage>>();
  readonly #faults = new Map<number, Mutable<RecordedFault>>();
  readonly #violations: Violation[] = [];
  readonly #guards: GuardAnswer[] = [];
  readonly #rules: string[] = [];
  /** The election timers that were just set, by server, with each timer's minimum duration. */
  readonly #newTimers = new Map<number, { readonly minMs: number; readonly isRandom: boolean }>();
  readonly #spares = new Set<number>();
  #servers: readonly ServerState[];
  /** False while the simulation is being constructed. */
  #isRunning = false;

  constructor(scenario: Scenario, { laws, stateMachine, machine = serverMachine }: RecordOptions) {
    const { schedule, seed, bug } = scenario;
    const { servers, founders = servers } = schedule;
    this.#scenario = scenario;
    this.#laws = laws;
    for (let number = founders; number < servers; number++) this.#spares.add(number);
    this.#servers = Array.from({ length: servers }, (_, number) => ({
      status: number < founders ? 'down' : 'spare',
      state: 'follower',
      term: 0,
      votes: 0,
      commitIndex: 0,
      log: { lastIndex: 0, baseIndex: 0, entries: [] },
      voters: [],
    }));
    this.#events.push({ at: 0, text: 'The servers start.', isIdle: false, servers: this.#servers });
    this.#simulation = new Simulation({
      schedule,
      seed,
      stateMachine,
      laws: [this.#stepRecorder(), ...laws.map((law) => (bug ? this.#nonFatal(law) : law))],
      machine: this.#instrument(machine),
      onEvent: (event) => this.#onTraceEvent(event),
    });
    this.#isRunning = true;
  }

  run(): Recording {
    const [simulation, { schedule }] = [this.#simulation, this.#scenario];
    const { clock, network } = simulation.surroundings;
    const traceLoss = network.onLoss!;
    network.onSend = (transit) => this.#onSend(transit);
    network.onDelivery = (transit) => this.#onArrival(transit, false);
    network.onLoss = (transit) => {
      traceLoss(transit);
      this.#onArrival(transit, true);
    };
    while (clock.hasEventBy(schedule.forMs) && simulation.step()) this.#poll();
    simulation.finish();
    if (this.#events.length > eventsMax) {
      throw new RangeError(`the run has more than ${eventsMax} events; use raftchart replay`);
    }
    const { digest, virtualMs, history, violations, detected } = simulation.result();
    for (const refusal of detected) this.#insertRefusal(refusal);
    const failure = violations.find(isInvariantViolation);
    if (failure !== undefined)
      this.#recordEvent(withServerNames(`The run ends: ${failure.detail}.`));
    const { verdict, moments } = linearizationOf(history, runningSum);
    const faults = [...this.#faults.values()];
    return {
      scenario: this.#scenario,
      file: scheduleText(this.#scenario),
      digest,
      endMs: virtualMs,
      events: this.#events,
      messages: this.#messages.sort((a, b) => a.sentAt - b.sentAt),
      faults,
      operations: history.map((operation, index) => ({
        ...(operation as Operation<number, number>),
        pointMs: moments.get(index),
      })),
      // Omit linearizability and the coverage counters, because they are not invariants.
      invariants: this.#laws
        .filter(({ name }) => !/^(?:Sightings|Linearizability)/u.test(name))
        .map(({ name, sentence }) => ({ name, sentence })),
      violations: [...this.#violations, ...violations]
        .filter(isInvariantViolation)
        .filter(({ law }, index, all) => all.findIndex((it) => it.law === law) === index)
        .map((violation) => ({ ...violation, detail: withServerNames(violation.detail) })),
      verdict: verdict === 'linearizable' ? undefined : { type: verdict, at: failureMs(history) },
      isWithinModel: faults.every(({ fault }) => survivableKinds.includes(fault.kind)),
    };
  }

  /** Returns a copy of the statechart that records which guards and actions each step runs. */
  #instrument(machine: typeof serverMachine): typeof serverMachine {
    const actions = Object.entries(implementationsOf(machine).actions).flatMap(([name, action]) => {
      const originalRule = (action as Partial<RuleAction>).rule;
      if (originalRule === undefined) return [];
      const recordingRule: RuleAction['rule'] = (context, event) => {
        this.#rules.push(name);
        return originalRule(context, event);
      };
      return [[name, rule(recordingRule)] as const];
    });
    const withRules = machine.provide({ actions: Object.fromEntries(actions) } as never);
    return withGuardOutcomes(withRules as typeof serverMachine, ({ guard, holds }) => {
      // Skip duplicates. A guard is evaluated again when a transition is passed on to XState.
      if (this.#guards.some((recorded) => recorded.guard === guard && recorded.holds === holds))
        return;
      this.#guards.push({ guard, holds });
    });
  }

  /** Returns a pseudo-invariant that records each step, and enforces the limit on events. */
  #stepRecorder(): Law {
    const step = (id: ServerId, serverStep: ServerStep) => {
      this.#onStep(serverNumber(id), serverStep);
      return this.#events.length > eventsMax ? 'too many events' : undefined;
    };
    return {
      name: 'Recorder',
      sentence: '',
      watch: () => ({ sometimes: {}, step, started: step }),
    };
  }

  /** Wraps an invariant so that its first violation is recorded, but does not stop the run. */
  #nonFatal(law: Law): Law {
    const { name, sentence } = law;
    let isBroken = false;
    const get = (target: Watch, key: keyof Watch) => {
      const hook = target[key];
      if (typeof hook !== 'function') return hook;
      return (...args: unknown[]) => {
        const detail = isBroken ? undefined : (Reflect.apply(hook, target, args) as unknown);
        if (typeof detail !== 'string') return;
        isBroken = true;
        const server = typeof args[0] === 'string' ? args[0] : '';
        this.#violations.push({ law: name, sentence, detail, at: this.#simulation.nowMs, server });
      };
    };
    return { name, sentence, watch: () => new Proxy(law.watch(), { get }) };
  }

  #onStep(server: number, step: ServerStep): void {
    const [guards, rules] = [this.#guards.splice(0), this.#rules.splice(0)];
    const { event, before, after, effects } = step;
    this.#poll();
    const oldState = this.#servers[server]!;
    const { currentTerm, votesGranted, commitIndex, log, configuration, leadership } =
      after.context;
    const progress = Object.entries(leadership?.progress ?? {}).map(
      ([id, { matchIndex, nextIndex }]) => [serverNumber(id), [matchIndex, nextIndex]] as const,
    );
    const isSpare = this.#spares.has(server);
    this.#update(server, {
      status: isSpare ? 'spare' : 'up',
      state: stateName(after),
      term: currentTerm,
      votes: votesGranted.length,
      commitIndex,
      log: before?.context.log === log ? oldState.log : tailOf(log),
      voters:
        before?.context.configuration === configuration
          ? oldState.voters
          : configuration.voters.map((ids) => ids.map(serverNumber)),
      progress: leadership && Object.fromEntries(progress),
      ...(leadership !== undefined && { timer: undefined }),
    });
    for (const effect of effects) {
      if (effect.type !== 'setTimer' || effect.timer !== 'election' || leadership) continue;
      this.#newTimers.set(server, { minMs: effect.minMs, isRandom: effect.maxMs > effect.minMs });
    }
    if (isSpare) return;
    const changes = before === undefined ? [] : stateChanges(before.context, after.context);
    const isRoutine = /^(?:timer\.heartbeat|AppendEntries|paceMeasured)/u.test(event?.type ?? '');
    const isUnchanged = changes.every(([name]) => name === 'pace');
    this.#events.push({
      at: this.#simulation.nowMs,
      server,
      text: stepSentence(step, rules),
      isIdle: isRoutine && isUnchanged && before!.value === after.value,
      servers: this.#servers,
      step: {
        event: event?.type ?? 'Restart',
        fields: event === undefined ? '' : eventFields(event),
        from: stateName(before ?? after),
        guards,
        rules,
        changes: shortChanges(changes),
        effects: effectTexts(effects),
      },
    });
  }

  /** Records changes between steps: ended or paused processes, and the deadlines of new timers. */
  #poll(): void {
    if (!this.#isRunning) return;
    const { nowMs, servers, surroundings } = this.#simulation;
    const last = this.#events.at(-1)!;
    for (const [server, { minMs, isRandom }] of this.#newTimers) {
      const jitterMs = isRandom ? surroundings.hosts[server]!.electionJitterMs : 0;
      this.#update(server, { timer: [last.at, last.at + minMs + jitterMs] });
    }
    this.#newTimers.clear();
    last.servers = this.#servers;
    for (const { number, actor, isPaused } of servers) {
      const oldState = this.#servers[number]!.status;
      if (this.#spares.has(number) || oldState === 'down' || oldState === 'removed') continue;
      const isRunning = actor !== undefined && !actor.isStopped;
      const stoppedStatus = this.#isRetired(number) ? 'removed' : 'down';
      const status = isRunning ? (isPaused ? 'paused' : 'up') : stoppedStatus;
      if (status === oldState) continue;
      this.#update(number, { status });
      if (last.step === undefined && last.at === nowMs) last.servers = this.#servers;
      else this.#recordEvent(`${serverName(number)} is ${status}.`, number);
    }
  }

  #isRetired(server: number): boolean {
    const { servers } = this.#simulation;
    const { id } = servers[server]!;
    return servers.some(({ actor }) => actor?.snapshot?.context.configuration.retired.includes(id));
  }

  #update(server: number, patch: Partial<ServerState>): void {
    this.#servers = this.#servers.with(server, { ...this.#servers[server]!, ...patch });
  }

  #recordEvent(text: string, server?: number): void {
    const [at, servers] = [this.#simulation.nowMs, this.#servers];
    this.#events.push({ at, server, text, isIdle: false, servers });
  }

  #insertRefusal({ server: id, code, at }: Refusal): void {
    const index = partitionPoint(this.#events, (event) => event.at <= at);
    const { servers } = this.#events[index - 1]!;
    const text = withServerNames(`${id} detects a damaged disk, and refuses to start (${code}).`);
    this.#events.splice(index, 0, { at, server: serverNumber(id), text, isIdle: false, servers });
  }

  #onTraceEvent(event: TraceEvent): void {
    if (event.type === 'step' || event.type === 'lost') return;
    this.#poll();
    if ('fault' in event) return this.#onFault(event);
    const client = clientName(event.client);
    if (event.type === 'asked')
      return this.#recordEvent(`${client} sends “${requestText(event.input)}”.`);
    const operation = this.#simulation.result().history[event.operation]!;
    this.#recordEvent(`${client} gets a result: ${operationText(operation)}.`);
  }

  #onFault({ type, count, at, server: id, fault: anyFault }: FaultEvent): void {
    const [fault, server] = [anyFault as Fault, id === undefined ? undefined : serverNumber(id)];
    const text = faultText({ fault, server });
    if (type === 'healed') {
      this.#faults.get(count)!.healedAt = at;
      const isStop = fault.kind === 'kill' || fault.kind === 'crash';
      return this.#recordEvent(
        isStop ? `${serverName(server!)} is restarted.` : `Ended: ${text}.`,
        server,
      );
    }
    this.#faults.set(count, { fault, server, at, healedAt: Number.POSITIVE_INFINITY });
    for (const member of fault.kind === 'change' ? fault.to : []) {
      const number = member % this.#servers.length;
      if (this.#spares.delete(number)) this.#update(number, { status: 'up' });
    }
    this.#recordEvent(`${fault.kind === 'change' ? 'Request' : 'Fault'}: ${text}.`, server);
  }

  #onSend(transit: MessageTransit): void {
    const { from, to, number, message, sentAt } = transit;
    const isResponse = message.type.endsWith('Response');
    const kind = this.#kindOf(message, from, to);
    const dueAt = sentAt + (this.#scenario.schedule.latencyMs ?? 1);
    const { term } = message;
    const label = messageLabel(message);
    const recorded = { from, to, number, kind, isResponse, label, term, sentAt, dueAt };
    this.#messages.push(recorded);
    this.#inFlight.set(`${from} ${to} ${number}`, recorded);
  }

  #kindOf(message: Message, from: number, to: number): RecordedMessage['kind'] {
    if (message.type.includes('Vote')) return 'vote';
    if (message.type === 'AppendEntriesRequest') {
      return message.entries.length === 0 ? 'heartbeat' : 'entries';
    }
    if (message.type !== 'AppendEntriesResponse' || !message.success) return 'entries';
    const [matchIndex] = this.#servers[to]!.progress?.[from] ?? [0];
    return message.matchIndex > matchIndex ? 'entries' : 'heartbeat';
  }

  #onArrival(transit: MessageTransit, isLost: boolean): void {
    const key = `${transit.from} ${transit.to} ${transit.number}`;
    // A duplicate that the network created has no send event, so record its sending now.
    if (!this.#inFlight.has(key)) this.#onSend(transit);
    const message = this.#inFlight.get(key)!;
    this.#inFlight.delete(key);
    const { nowMs } = this.#simulation;
    if (nowMs > message.sentAt) message.dueAt = nowMs;
    if (isLost) message.lostAfter = nowMs > message.sentAt ? lostAtReceiver : lostAtSender;
  }
}

function isInvariantViolation({ law }: Violation): boolean {
  return !law.startsWith('Linearizability');
}

function serverNumber(id: ServerId): number {
  return Number(id.slice(1)) - 1;
}

function tailOf(log: Log): LogTail {
  const entries = log
    .slice(log.lastIndex - tailLength + 1, tailLength)
    .map((entry) => ({ term: entry.term, label: entryLabel(entry) }));
  return { lastIndex: log.lastIndex, baseIndex: log.base.index, entries };
}

/** Returns the time of the earliest response that makes the history fail the check. */
function failureMs(history: readonly Operation[]): number {
  const times = history.flatMap(({ returned }) => returned ?? []).sort((a, b) => a - b);
  const isLinearizableAt = (ms: number) => {
    const prefix = history.flatMap((operation): Operation | [] => {
      const { client, kind, input, called, returned = Number.POSITIVE_INFINITY } = operation;
      if (called > ms) return [];
      return returned <= ms ? operation : { client, kind, input, called, outcome: 'unknown' };
    });
    return linearizationOf(prefix, runningSum).verdict === 'linearizable';
  };
  return times[partitionPoint(times, isLinearizableAt)] ?? times.at(-1) ?? 0;
}
