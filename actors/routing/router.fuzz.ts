/**
 * Sends commands and queries through a follower's router to model leaders, with large, sliced and
 * failing results, while leaders change, connections break and the follower lags. Each request
 * must end once, with its own result or a failure that the log confirms and a fault explains.
 */

import { proposal } from '../../machines/state/entry.js';
import { Log } from '../../machines/state/log.js';
import { attempt, checkSame } from '../../properties/evidence/searches/components/checks.js';
import {
  lost,
  refused,
  requested,
  type SentRequest,
  startRouter,
} from '../../testSupport/harnesses/routerHarness.js';
import { type Dice } from '../../testSupport/runs/dice.js';
import { check } from '../../testSupport/runs/programChecks.js';
import { DeferredResult, type Steps } from '../applying/slicing.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import { type ForwardAnswer } from '../transport/transport.js';

const allFaults = [
  'election',
  'refusal',
  'full',
  'lag',
  'hang',
  'break',
  'snapshot',
  'outage',
  'stop',
] as const;
type Fault = (typeof allFaults)[number];

interface Call {
  readonly kind: 'command' | 'session' | 'query';
  readonly size: 'small' | 'large' | 'sliced';
  readonly throws: boolean;
  /** The length of the log at the start of the call. */
  readonly minIndex: number;
  readonly timeoutMs: number;
  index?: number;
  elapsedMs?: number;
  readonly outcomes: ForwardAnswer[];
}

const largeResult = new Uint8Array(64 * 1024);

export function playForwardedRequests(dice: Dice): void {
  new ForwardingRun(dice).play();
}

class ForwardingRun {
  readonly #dice: Dice;
  readonly #server = startRouter({ random: () => 0.5 });
  readonly #calls: Call[] = [];
  #log = Log.empty({ index: 1, term: 1, stampMs: 0 });
  readonly #inFlight: SentRequest[] = [];
  #refusingStream = 0;
  #deadStream = 0;
  #lagEndMs = 0;
  #electionMs = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
    const { actor, sent } = this.#server;
    const read = ([id]: Uint8Array) =>
      this.#calls[id!]!.size === 'sliced' ? this.#stepsOf(id!) : undefined;
    Object.assign(actor.stateMachine, {
      query: ([id]: Uint8Array) => this.#resultOf(id!),
      slicing: { read },
    });
    Object.assign(sent, { push: (request: SentRequest) => this.#forward(request) });
  }

  play(): void {
    const dice = this.#dice;
    const faults = dice.subset(1, 3, [...allFaults, 'election', 'election']);
    const has = (...some: Fault[]) => some.some((fault) => faults.includes(fault));
    for (let count = dice.between(2, 12); count > 0; count--) {
      dice.list(0, 5, () => this.#ask());
      this.#advance(dice.pick([0, 1, 3, 6, 30]));
      if (dice.oneIn(3)) this.#inject(dice.pick(faults));
    }
    const last = this.#ask({ kind: 'command', size: 'small', throws: false });
    for (let count = 0; count < 54; count++) {
      this.#advance(100);
      if (count === 20 && !has('outage', 'stop', 'full'))
        check(last.outcomes[0]?.type === 'done', 'a router stays blocked after', faults);
    }
    for (const [id, { kind, timeoutMs, elapsedMs = Infinity }] of this.#calls.entries()) {
      const isOverdue = has('outage', 'hang', 'full') && elapsedMs >= timeoutMs - 250;
      this.#checkCall(
        id,
        isOverdue || has('stop') || (kind !== 'query' && has('break', 'snapshot')),
      );
      if (faults.join() === 'full')
        check(elapsedMs <= timeoutMs + 50, 'a known obstacle is reported too late');
    }
    this.#inject('stop');
    const indexes = this.#calls.flatMap(({ index }) => index ?? []);
    checkSame(
      'the order of the commands',
      indexes,
      indexes.toSorted((a, b) => a - b),
    );
  }

  #checkCall(id: number, mayFail: boolean): void {
    const { kind, size, throws, index, minIndex, outcomes } = this.#calls[id]!;
    const [outcome] = outcomes as [ForwardAnswer];
    checkSame('the number of outcomes of a request', outcomes.length, 1);
    if (outcome.type === 'threw') return checkSame('an error', outcome.message, throws && `${id}`);
    if (outcome.type === 'done') {
      checkSame('a result', outcome.bytes.length, this.#resultOf(id).length);
      return check(
        kind === 'query' ? outcome.index >= minIndex : outcome.index === index,
        'a result is stale',
      );
    }
    // A router hides the error of a command that it has resent, and leaves a retry to the client.
    check(
      mayFail || (kind === 'session' && throws),
      'a request fails without a cause:',
      kind,
      outcome,
    );
    const onlyReads = kind === 'command' && size === 'sliced';
    check(
      outcome.type === 'unknown' || onlyReads || index === undefined,
      'a logged command is denied:',
      kind,
      outcome,
    );
  }

  #ask(traits: Partial<Call> = {}): Call {
    const [dice, { router, clock }] = [this.#dice, this.#server];
    const [kind, size] = [
      dice.pick(['command', 'command', 'session', 'query']),
      dice.pick(['small', 'large', 'sliced']),
    ];
    const call: Call = {
      kind,
      size,
      throws: dice.oneIn(6),
      minIndex: this.#log.lastIndex,
      timeoutMs: dice.oneIn(4) ? 4_000 : 5_000,
      outcomes: [],
      ...traits,
    };
    const request = requested(
      call.kind === 'query' ? 'query' : 'command',
      this.#calls.push(call) - 1,
    );
    const [sessionId, startMs] = [Number(call.kind === 'session'), clock.monotonicMs()];
    const timeoutMs = call.timeoutMs < 5_000 ? call.timeoutMs : undefined;
    router.request({ ...request, sessionId, timeoutMs }, (outcome) => {
      call.outcomes.push(outcome);
      call.elapsedMs = clock.monotonicMs() - startMs;
      if (clock.monotonicMs() < 50 && dice.oneIn(6)) this.#ask();
    });
    return call;
  }

  #forward(request: SentRequest): void {
    const { clock, streams, now } = this.#server;
    const [{ term }, stream, id] = [streams.at(-1)!, streams.length, Number(request.name)];
    const later = (run: () => void) =>
      clock.schedule(
        2,
        () => stream > this.#deadStream && this.#inFlight.includes(request) && run(),
      );
    const respond = (answer: ForwardAnswer): void => void later(() => request.answer(answer));
    const call = this.#calls[id]!;
    if (stream <= this.#refusingStream && this.#dice.oneIn(2)) return request.answer(refused);
    this.#inFlight.push(request);
    later(() => {
      if (term !== now.term || stream <= this.#refusingStream) return respond(refused);
      check(call.index === undefined || call.kind === 'session', 'a command is applied twice');
      if (call.kind !== 'query') call.index ??= this.#append(request.sequence, id);
      const { index = this.#log.lastIndex } = call;
      if (call.size !== 'small' && call.kind !== 'session') respond(omittedResultAt(index));
      else
        respond(
          call.throws
            ? { type: 'threw', message: `${id}` }
            : { type: 'done', index, bytes: this.#resultOf(id) },
        );
    });
  }

  #append(sequence: number, id = 0): number {
    const [{ now }, index] = [this.#server, this.#log.lastIndex + 1];
    const entry = {
      ...proposal('command', Uint8Array.of(id)),
      sequence,
      index,
      term: now.term,
      stampMs: 0,
    };
    this.#log = this.#log.append([entry]);
    Object.assign(now, { log: this.#log, commitIndex: index });
    return index;
  }

  #inject(fault: Fault): void {
    const { clock, streams, router, follow, actor, waits } = this.#server;
    if (fault === 'stop') {
      router.stop();
      waits.rejectAll('stopped');
      check(
        this.#calls.every(({ outcomes }) => outcomes.length === 1),
        'a stop leaves a request',
      );
      this.#advance(4);
      check(clock.timers === 0 && !streams.some(({ isOpen }) => isOpen), 'a router does not stop');
    } else if (fault === 'full') {
      this.#refusingStream = Infinity;
      if (this.#dice.oneIn(2))
        Object.assign(actor, { isReplayingLeader: true, diskFullReason: 'full' });
    } else if (fault === 'refusal' || fault === 'break') {
      this.#refusingStream = Math.max(this.#refusingStream, streams.length);
      if (fault === 'break') for (const request of this.#inFlight.splice(0)) request.answer(lost);
    } else if (fault === 'lag' || fault === 'hang')
      this.#lagEndMs = fault === 'lag' ? 2_500 : 7_000;
    else {
      if (!this.#dice.oneIn(3)) this.#deadStream = streams.length;
      this.#electionMs =
        clock.monotonicMs() + (fault === 'outage' ? 6_000 : this.#dice.pick([0, 150]));
      if (fault !== 'outage' || this.#dice.oneIn(2)) follow(undefined);
      if (fault !== 'snapshot') return;
      actor.lastApplied = this.#append(0);
      (actor.events$ as any).next({ type: 'snapshotInstalled', index: actor.lastApplied });
      waits.advanceTo(actor.lastApplied);
    }
  }

  #advance(ms: number): void {
    const { clock, now, follow, actor, waits } = this.#server;
    if (clock.monotonicMs() >= this.#electionMs) {
      now.leaderContactMs = clock.monotonicMs();
      if (this.#log.lastTerm < now.term) this.#append(0);
      if (now.leaderId === undefined) follow(this.#dice.pick(['b', 'c']), now.term);
    }
    while (clock.monotonicMs() >= this.#lagEndMs && actor.lastApplied < this.#log.lastIndex) {
      const entry = this.#log.entryAt(++actor.lastApplied)!;
      const id = entry.bytes[0]!;
      const value =
        this.#calls[id]?.size === 'sliced'
          ? new DeferredResult(this.#stepsOf(id))
          : attempt(() => this.#resultOf(id));
      const outcome =
        value instanceof Error ? { type: 'threw', error: value } : { type: 'done', value };
      (actor.applied$ as any).next({ entry, outcome });
      waits.advanceTo(entry.index);
    }
    clock.advance(ms);
  }

  #resultOf(id: number): Uint8Array {
    const { throws, kind, size } = this.#calls[id]!;
    if (throws) throw new Error(`${id}`);
    if (kind !== 'query' || size !== 'large') return largeResult.subarray(0, id + 1);
    this.#server.clock.stall(5);
    return largeResult;
  }

  *#stepsOf(id: number): Steps<Uint8Array> {
    for (let count = this.#dice.pick([0, 70]); count > 0; count--) yield;
    return this.#resultOf(id);
  }
}
