/**
 * A leader's overload control, with a modelled log and modelled followers. Commands arrive in
 * bursts or steadily, while memory, disk and leadership change. The checks are the rules of
 * `limits.md`.
 */

import { AdmissionQueue } from '../../../../actors/overload/admissionQueue.js';
import { AdmittedCommands } from '../../../../actors/overload/admittedCommands.js';
import { ApplyLagThrottle } from '../../../../actors/overload/applyLag.js';
import { ReplayHandOver } from '../../../../actors/overload/replayHandOver.js';
import type { ForwardAnswer, ForwardRequest } from '../../../../actors/transport/transport.js';
import { configuration } from '../../../../machines/configuration.js';
import type { ServerContext } from '../../../../machines/context.js';
import type { AppendEntriesResponse } from '../../../../machines/messages.js';
import { isOverloadRefusal } from '../../../../machines/outcome.js';
import { defaultSettings } from '../../../../machines/settings.js';
import { ManualClock } from '../../manualClock.js';
import type { Dice } from '../../runs/dice.js';
import { holds, requestOf, same, sumOf, takeAny, takeSteps } from './nodeSteps.js';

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
      if (!this.waiting.includes(call)) return void this.#results++;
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

/** A command in the log runs in parts, between which the leader works or idles. */
export function playLateCommands(dice: Dice): void {
  const leader = new ModelLeader();
  const [mark, timeoutMs, isBusy] = [
    dice.pick([0, 0, 1]),
    dice.pick([1_000, Infinity]),
    !dice.oneIn(3),
  ];
  leader.submit(mark, timeoutMs);
  const { bytes } = leader.log[0]!.call.request;
  let isLate = false;
  const refusals = dice.list(1, 6, () => {
    const [ms, nextMs] = [dice.pick([50, 400, 450, 900]), dice.pick([0, 50, 900])];
    leader.clock.advance(ms);
    leader.workMs += isBusy ? ms : ms / 2;
    isLate ||=
      isBusy && mark === 0 && leader.workMs + Math.min(nextMs, leader.workMs) > 0.9 * timeoutMs;
    same('only work makes a command late', leader.admitted.refusesAsLate(bytes, nextMs), isLate);
    return isLate;
  });
  if (dice.oneIn(2)) leader.apply(0);
  else
    same(
      'a command that has begun is not refused whole',
      leader.admitted.delete(bytes),
      refusals[0],
    );
  same('a refusal counts once', leader.overload.refused, Number(isLate));
  holds('an ended command is forgotten', !leader.admitted.refusesAsLate(bytes, 9_000));
}

export function playFollowerLag(dice: Dice): void {
  const transfers: string[] = [];
  const server = {
    id: 'a',
    workMs: 0,
    lastApplied: 0,
    isCatchingUp: true,
    transferLeadership: (to: string) => void transfers.push(to),
  };
  const [throttle, handOver] = [new ApplyLagThrottle(server), new ReplayHandOver(server)];
  const follower = () => ({ matchIndex: 0, contactMs: -Infinity, lagMs: 0, aheadMs: Infinity });
  const progress = { b: follower(), c: follower() };
  const members = ['a', 'b', 'c'].map((id) => ({
    id,
    storeId: id,
    address: id,
    role: 'voter' as const,
  }));
  const context = {
    id: 'a',
    settings: defaultSettings,
    configuration: configuration(1, members),
    commitIndex: 2_000,
    leadership: { noOpIndex: 2_000, progress },
  } as unknown as ServerContext;
  let [atMs, waitMs] = [0, 500];
  const report = (from: 'b' | 'c', lagMs: number, matchIndex = 2_000): void => {
    const peer = Object.assign(progress[from], { lagMs, matchIndex, contactMs: atMs });
    const response = {
      type: 'AppendEntriesResponse',
      success: true,
      from,
      conflictTerm: lagMs,
      atMs,
    } as AppendEntriesResponse;
    throttle.onStep(response, context);
    const keepsUp = Object.values(progress).some(
      (it) => it.lagMs < 200 && atMs < it.contactMs + 1_000,
    );
    same('only a lagging majority slows the leader', throttle.backlogMsMax === Infinity, keepsUp);
    handOver.onResponse(response, context);
    if (server.lastApplied > 0) waitMs = 500;
    if (server.lastApplied > 0 || !server.isCatchingUp)
      progress.b.aheadMs = progress.c.aheadMs = Infinity;
    else
      peer.aheadMs = lagMs === 0 && matchIndex === 2_000 ? Math.min(peer.aheadMs, atMs) : Infinity;
    const isDue = atMs >= peer.aheadMs + waitMs;
    same('a replaying leader hands over', transfers.splice(0), isDue ? [from] : []);
    if (isDue) [peer.aheadMs, waitMs] = [Infinity, Math.min(16_000, 2 * waitMs)];
  };
  const verify = (): void => {
    const [usual, other] = Object.entries(progress)
      .filter(([, it]) => it.contactMs === atMs)
      .sort(([, x], [, y]) => y.matchIndex - x.matchIndex);
    const isBetter =
      other && usual![1].lagMs >= 200 && other[1].lagMs < 200 && other[1].matchIndex > 1_000;
    const actual = throttle.betterSuccessor(context, atMs);
    same('a successor keeps up', actual, isBetter ? other[0] : undefined);
  };
  takeSteps(dice, 80, verify, {
    wait: () => (atMs += 500),
    report: () =>
      report(
        dice.pick(['b', 'c']),
        dice.pick([0, 0, 0, 199, 200]),
        dice.pick([1_000, 2_000, 2_000]),
      ),
    pause: () => (server.isCatchingUp = !dice.oneIn(4)),
    elect() {
      handOver.onElected();
      server.lastApplied = dice.pick([0, 0, 2_000]);
      progress.b.aheadMs = progress.c.aheadMs = Infinity;
    },
  });
  const worked = dice.list(160, 160, () => {
    atMs += 50;
    report(dice.pick(['b', 'c']), 200);
    const ms = throttle.backlogMsMax >= 0 ? 50 : 0;
    server.workMs += ms;
    return ms;
  });
  holds('a burst gets 4 s at full speed', !worked.slice(0, 79).includes(0));
  const rule = 'a throttled leader works a quarter';
  holds(rule, Math.abs(sumOf(worked.slice(-60), Number) - 750) <= 50);
}
