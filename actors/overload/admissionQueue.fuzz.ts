/**
 * Commands reach a leader's queue in bursts or steadily, while memory, disk and leadership change.
 * Each must run in its session's order or be refused in time, as `limits.md` says.
 */

import { isOverloadRefusal } from '../../machines/state/outcome.js';
import { holds, same } from '../../properties/evidence/searches/components/checks.js';
import {
  requestOf,
  takeAny,
  takeSteps,
} from '../../properties/evidence/searches/components/draws.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { AdmissionQueue } from './admissionQueue.js';
import { AdmittedCommands } from './admittedCommands.js';

interface Call {
  readonly request: ForwardRequest;
  readonly term: number;
  readonly timeoutMs: number;
  readonly atMs: number;
}

/** A leader whose log is a list. A command's first byte marks it as urgent (1) or a script (2). */
class ModelLeader {
  readonly clock = new ManualClock();
  readonly overload = { waiting: 0, refused: 0 };
  readonly lagThrottle = { backlogMsMax: Infinity };
  readonly stateMachine = {
    shouldDelay: () => this.lacksMemory,
    isUrgent: ([mark]: Uint8Array) => mark === 1,
    scriptIdOf: ([mark]: Uint8Array) => (mark === 2 ? 1 : undefined),
    lookAhead: () => () => true,
  };
  readonly admitted: AdmittedCommands = new AdmittedCommands(this, this.clock);
  readonly queue: AdmissionQueue = new AdmissionQueue(this, this.clock, (request, respond) =>
    this.#dequeue(request, respond),
  );
  readonly log: { call: Call; respond: (response: ForwardAnswer) => void }[] = [];
  waiting: Call[] = [];
  /** The calls that the queue has refused for overload. */
  readonly refused: (Call & { waitedMs: number })[] = [];
  term = 1;
  isLeader = true;
  lastApplied = 0;
  workMs = 0;
  isReplicationBehind = false;
  lacksMemory = false;
  diskFullReason: string | undefined;
  #sequence = 0;
  #results = 0;
  /** The session that was served last, while others were waiting. */
  #served: { sessionId: number; others: Call[] } | undefined;

  get isBlocked(): boolean {
    return this.isReplicationBehind || this.lagThrottle.backlogMsMax < 0;
  }

  submit(mark: number, timeoutMs: number, fields: Partial<ForwardRequest> = {}): void {
    const request = requestOf({
      sequence: ++this.#sequence,
      ...fields,
      bytes: Uint8Array.of(mark),
    });
    const call = { request, timeoutMs, term: this.term, atMs: this.clock.monotonicMs() };
    const position = this.waiting.findIndex((it) => it.request.sequence === request.sequence);
    this.waiting.splice(position < 0 ? this.waiting.length : position, 0, call);
    const respond = this.queue.submit(request, timeoutMs, (response): void => {
      if (!this.waiting.includes(call)) {
        this.#results++;
        return;
      }
      same('a command that has not run is not done', response.type, 'notDone');
      this.waiting = this.waiting.filter((it) => it !== call);
      if (!isOverloadRefusal(response))
        holds(
          'a rejection has a cause',
          call.term < this.term || !!this.diskFullReason || this.#results > 0,
        );
      else if (!this.waiting.some((it) => it.request.sequence === request.sequence))
        this.refused.push({ ...call, waitedMs: this.clock.monotonicMs() - call.atMs });
    });
    const passes =
      request.kind === 'query' || (request.kind === 'command' && mark === 1 && !this.lacksMemory);
    if (passes) holds('reads and urgent commands pass the queue', respond !== undefined);
    if (respond !== undefined) this.#append(call, respond, passes);
  }

  /** Applies the oldest entry, which takes `ms`. */
  apply(ms: number, failure?: ForwardAnswer): void {
    const oldest = this.log[0];
    this.clock.advance(ms);
    if (oldest === undefined) return;
    this.log.shift();
    this.workMs += ms;
    oldest.respond(failure ?? { type: 'done', index: ++this.lastApplied, bytes: new Uint8Array() });
    same('a result reaches its caller once', this.#results--, 1);
  }

  #dequeue(request: ForwardRequest, respond: (response: ForwardAnswer) => void): void {
    const [call, { sessionId }] = [this.waiting.find((it) => it.request === request), request];
    holds('a refused command never runs', call !== undefined);
    if (this.#served?.sessionId === sessionId)
      holds('sessions take turns', !this.#served.others.some((it) => this.waiting.includes(it)));
    this.#served = {
      sessionId,
      others: this.waiting.filter((it) => it.request.sessionId !== sessionId),
    };
    this.#append(call!, respond, false);
  }

  #append(call: Call, respond: (response: ForwardAnswer) => void, passes: boolean): void {
    const { sessionId, kind } = call.request;
    const oldest = this.waiting.find((it) => it.request.sessionId === sessionId);
    holds('a session keeps its order', passes || oldest === call);
    same('a command runs in its term', call.term, this.term);
    if (!passes && kind === 'command') {
      holds('commands wait for the followers', !this.isBlocked);
      holds('commands wait for memory', !this.lacksMemory || this.clock.monotonicMs() >= 2_000);
    }
    this.waiting = this.waiting.filter((it) => it !== call);
    this.log.push({ call, respond });
  }
}

export function playAdmission(dice: Dice): void {
  const leader = new ModelLeader();
  const { clock, log, overload, refused } = leader;
  const costMs = dice.pick([2, 10, 25]);
  const verify = (): void => {
    if (dice.oneIn(3)) return;
    clock.advance(1);
    same('the counts', overload, { waiting: leader.waiting.length, refused: refused.length });
    for (const { atMs, timeoutMs, term } of leader.waiting) {
      holds('a refusal comes in time', clock.monotonicMs() < atMs + timeoutMs - 70);
      const rule = 'a new term or a full disk empties the queue';
      holds(rule, term === leader.term && !leader.diskFullReason);
      holds('an idle leader admits', log.length > 0 || leader.isBlocked || leader.lacksMemory);
    }
    for (const { timeoutMs } of refused) holds('a patient call is not refused', timeoutMs < 9_000);
  };
  takeSteps(dice, 30, verify, {
    burst: () =>
      dice.list(1, 8, () => {
        const kind = dice.oneIn(6) ? dice.pick(['query', 'closeSession']) : 'command';
        leader.submit(
          dice.pick([0, 0, 0, 1, 2]),
          kind === 'command' ? dice.pick([200, 300, 9_000, Infinity]) : Infinity,
          { kind, sessionId: dice.between(0, 2) },
        );
      }),
    retry(call = takeAny(dice, [...leader.waiting])) {
      if (
        call?.request.kind === 'command' &&
        call.request.sessionId > 0 &&
        call.timeoutMs < Infinity
      )
        leader.submit(0, call.timeoutMs, call.request);
    },
    work: () => dice.list(1, 3, () => leader.apply(costMs)),
    change() {
      [leader.lacksMemory, leader.isReplicationBehind] = [dice.oneIn(5), dice.oneIn(5)];
      leader.lagThrottle.backlogMsMax = dice.pick([-1, 0, Infinity, Infinity]);
      leader.diskFullReason = dice.oneIn(9) ? 'full' : undefined;
      if (dice.oneIn(5)) leader.term++;
      if (log.length === 0 || !dice.oneIn(5)) return;
      const { kind, bytes } = log[0]!.call.request;
      leader.apply(0, { type: 'notDone', reason: 'replaced' });
      if (kind === 'command' && bytes[0] !== 1)
        same('nothing overtakes a retry', leader.waiting, []);
    },
  });
  leader.diskFullReason = 'stopped';
  leader.queue.rejectAll('stopped');
  same('a stop leaves nothing', [leader.waiting, clock.timers], [[], 0]);
}

/** A burst of equal commands meets a leader that has learned their cost, or that of others. */
export function playBurst(dice: Dice): void {
  const leader = new ModelLeader();
  const { clock, log, refused } = leader;
  const [costMs, mark] = [dice.pick([5, 10, 20, 40]), dice.pick([0, 2])];
  const isNewScript = mark === 2 && dice.oneIn(2);
  for (let count = 0; count < 40; count++) {
    leader.workMs += dice.pick([0, 500]);
    leader.submit(isNewScript ? 0 : mark, Infinity);
    leader.apply(isNewScript || count < 10 ? 1 : costMs);
  }
  const [timeoutMs, startMs] = [dice.pick([800, 1_000]), clock.monotonicMs()];
  const { length } = dice.list(42, 70, () => leader.submit(mark, timeoutMs));
  const lacking = (isNewScript ? 20 : 200 / costMs) + 1 - log.length;
  holds('the log takes 200 ms of work', lacking === 0 || (mark === 2 && lacking === 1), lacking);
  if (isNewScript) {
    clock.advance(timeoutMs);
    return same('no command outlasts its timeout', leader.waiting, []);
  }
  while (log.length > 0) leader.apply(costMs);
  const [elapsedMs, usefulMs] = [
    clock.monotonicMs() - startMs,
    Math.min(length * costMs, timeoutMs / 2),
  ];
  holds('a burst uses its time, and ends in it', elapsedMs >= usefulMs && elapsedMs <= timeoutMs);
  for (const { waitedMs } of refused)
    holds('a burst is not refused early', waitedMs >= timeoutMs / 2);
}
