/**
 * The proposals, reads, paused writes and watches that wait in a server, under changes of term,
 * timeouts and tiny limits. Plain lists predict when and how each of them ends.
 */

import type { BytesStateMachine } from '../../../../actors/applying/bytesStateMachine.js';
import { VersionedWatches } from '../../../../actors/applying/versionedWatches.js';
import type { SettleCallback } from '../../../../actors/outcome.js';
import { GroupCommit } from '../../../../actors/pending/groupCommit.js';
import { IndexWaiters } from '../../../../actors/pending/indexWaiters.js';
import { LeaderReads } from '../../../../actors/pending/leaderReads.js';
import { PendingProposals } from '../../../../actors/pending/pendingProposals.js';
import { WritePause } from '../../../../actors/pending/writePause.js';
import { entry } from '../../../../actors/testSupport/walHistory.fixture.js';
import { Watches } from '../../../../actors/transport/watches.js';
import { ManualClock } from '../../manualClock.js';
import type { Dice } from '../../runs/dice.js';
import { drawBytes, holds, ignore, same, sumOf, takeAny, takeSteps } from './nodeSteps.js';

/** The calls that should be waiting, and the outcomes of the current step. */
class Calls<T extends object> {
  waiting: (T & { id: number })[] = [];
  readonly #actual: string[] = [];
  readonly #expected: string[] = [];
  #lastId = 0;

  /** Returns the function that takes the call's real outcome. */
  add(call: T): (outcome: unknown) => void {
    const id = ++this.#lastId;
    this.waiting.push(Object.assign(call, { id }));
    return (outcome) => void this.#actual.push(`${id} ${String(outcome)}`);
  }

  /** Expects the matching calls to end with `outcome`, or silently if it is undefined. */
  end(outcome: string | undefined, matches: (call: T) => boolean = () => true): void {
    if (outcome !== undefined)
      for (const { id } of this.waiting.filter(matches)) this.#expected.push(`${id} ${outcome}`);
    this.waiting = this.waiting.filter((call) => !matches(call));
  }

  readonly verify = (): void =>
    same(
      'each call ends once, when it is due',
      this.#actual.splice(0).sort(),
      this.#expected.splice(0).sort(),
    );
}

export function playProposals(dice: Dice): void {
  const clock = new ManualClock();
  const pending = new PendingProposals(clock, 50);
  const calls = new Calls<{ index: number; term: number; dueMs: number }>();
  let [applied, appliedTerm, last, term] = [0, 1, 0, 1];
  const verify = (): void => {
    calls.end('unknown', ({ dueMs }) => dueMs <= clock.monotonicMs());
    calls.verify();
    same('the count of proposals', pending.size, calls.waiting.length);
  };
  takeSteps(dice, 60, verify, {
    wait: () => clock.advance(dice.pick([10, 20])),
    elect: () => ([term, last] = [term + 1, applied + dice.between(0, 2)]),
    propose() {
      last = Math.max(last, applied) + 1;
      const settle = calls.add({ index: last, term, dueMs: clock.monotonicMs() + 50 });
      pending.add(last, term, ({ type }) => settle(type));
    },
    apply(index = ++applied) {
      appliedTerm = dice.between(appliedTerm, term);
      pending.onApplied(entry(index, appliedTerm, new Uint8Array()), {
        type: 'done',
        index,
        value: 0,
      });
      pending.rejectBefore(appliedTerm);
      calls.end('done', (it) => it.index === index && it.term === appliedTerm);
      calls.end('notDone', (it) => it.index === index || it.term < appliedTerm);
    },
    install() {
      pending.onSnapshotInstalled((applied += dice.between(1, 2)));
      calls.end('unknown', ({ index }) => index <= applied);
    },
    abandon() {
      pending.abandon('stopped');
      calls.end('unknown');
      same('no timer remains', clock.timers, 0);
    },
  });
}

export function playReads(dice: Dice): void {
  const clock = new ManualClock();
  const calls = new Calls<{ stage: unknown; index: number }>();
  const [waiters, ticks] = [new IndexWaiters(), [] as SettleCallback[]];
  let [applied, batch, isLeader, tickCount] = [0, 0, true, 0];
  let dueMs: number | undefined;
  const isDue = () => (dueMs ?? Infinity) <= clock.wallMs();
  const reads = new LeaderReads({
    stateMachine: { dueMs: () => dueMs } as BytesStateMachine,
    clock,
    isLeader: () => isLeader,
    propose: (_, settle) => isLeader && ticks.push(settle) > 0,
    onTickDue: () => holds('a tick is not early', ++tickCount > 0 && isDue() && isLeader),
    runGuarded: (run) => run(),
  });
  const at = (stage: unknown) => calls.waiting.filter((it) => it.stage === stage);
  const add = (stage: string, index: number) => {
    const settle = calls.add({ stage, index });
    return (rejection?: string) => settle(rejection === undefined ? 'served' : 'rejected');
  };
  takeSteps(dice, 80, calls.verify, {
    read: () => reads.queue.add(add('queued', Infinity)),
    awaitIndex: (index = applied + dice.between(1, 2)) => waiters.add(index, add('local', index)),
    startRound() {
      const starts = at('sent').length === 0 && at('queued').length > 0;
      same('one round is in flight', reads.queue.nextBatch(), starts ? ++batch : undefined);
      if (starts) for (const read of at('queued')) read.stage = 'sent';
    },
    confirm(id = batch - dice.pick([0, 0, 1])) {
      reads.queue.confirm(id, applied + 2);
      if (id === batch)
        for (const read of at('sent')) [read.stage, read.index] = ['sure', applied + 2];
    },
    apply() {
      reads.serveReady((applied += dice.between(0, 2)));
      waiters.advanceTo(applied);
      calls.end('served', (it) => it.stage === 'local' && it.index <= applied);
      const ready = at('sure').filter(({ index }) => index <= applied);
      const actual = ticks.length > 0;
      same('a read waits for due timers', actual, ready.length > 0 && isDue() && isLeader);
      const isDone = isLeader && dice.oneIn(2);
      ticks.pop()?.(
        isDone ? { type: 'done', index: 1, value: 0 } : { type: 'unknown', reason: '' },
      );
      calls.end(isDone || !isDue() ? 'served' : 'rejected', ({ index }) => index <= applied);
    },
    setTimer() {
      [dueMs, tickCount] = [dice.pick([undefined, clock.wallMs() + 10 * dice.between(0, 5)]), 0];
      reads.scheduleTick();
      const actual = clock.timers;
      same('only a leader waits for a timer', actual, Number(isLeader && dueMs !== undefined));
      clock.advance(dice.pick([10, 30]));
      same('a due timer gets a tick', tickCount, Number(isLeader && isDue()));
    },
    changeRole(commitIndex = applied + dice.between(0, 2)) {
      if ((isLeader = !dice.oneIn(3))) return;
      reads.onLeadershipLost('lost', commitIndex);
      calls.end('rejected', (it) => it.stage !== 'local' && it.index > commitIndex);
      same('a follower has no timer', clock.timers, 0);
    },
  });
  reads.stop('stopped');
  waiters.rejectAll('stopped');
  calls.end('rejected');
  calls.verify();
  same('no timer remains', clock.timers, 0);
}

export function playPauses(dice: Dice): void {
  const clock = new ManualClock();
  const [pause, group, backups] = [new WritePause(clock), new GroupCommit(clock, 1_000), new Set()];
  const [paused, grouped] = [
    { sent: 0, ran: 0 },
    { sent: 0, ran: 0 },
  ];
  let [pauseEndMs, groupEndMs, applied, decision] = [0, Infinity, 0, 0];
  const submit = (gate: WritePause | GroupCommit, counts: typeof paused): void => {
    const number = counts.sent++;
    const run = (): void => {
      same('requests keep their order', number, counts.ran++);
      if (gate !== pause)
        return holds(
          'a proposal waits for its decision',
          decision <= applied || clock.monotonicMs() >= groupEndMs,
        );
      holds('a pause holds writes', backups.size === 0 || clock.monotonicMs() >= pauseEndMs);
      if (dice.oneIn(4)) submit(gate, counts);
      if (dice.oneIn(4)) pause.endAll();
    };
    if (gate.isHolding) gate.hold(run);
    else run();
  };
  const verify = (): void => {
    clock.settle();
    if (clock.monotonicMs() >= pauseEndMs) backups.clear();
    if (clock.monotonicMs() >= groupEndMs || decision <= applied)
      [decision, groupEndMs] = [0, Infinity];
    if (backups.size === 0) same('a pause ends', paused.ran, paused.sent);
    if (decision === 0) same('proposals are released', grouped.ran, grouped.sent);
    same('the timers', clock.timers, Math.sign(backups.size) + Number(groupEndMs < Infinity));
  };
  const decide = () => group.onDecision((decision = applied + dice.between(1, 2)));
  const propose = (): void => {
    submit(group, grouped);
    if (decision > applied) groupEndMs = Math.min(groupEndMs, clock.monotonicMs() + 1_000);
  };
  takeSteps(dice, 60, verify, {
    decide,
    propose,
    wait: () => clock.advance(500),
    write: () => submit(pause, paused),
    begin(id = dice.pick(['a', 'b']), ms = dice.pick([1_000, 9_000])) {
      if (backups.size === 0) pauseEndMs = clock.monotonicMs() + Math.min(ms, 2_000);
      backups.add(id);
      pause.begin(id, ms);
    },
    end(id = dice.pick(['a', 'b'])) {
      backups.delete(id);
      pause.end(id);
    },
    apply() {
      group.onApplied(++applied);
      dice.pick([decide, propose, ignore])();
    },
  });
}

export function playWatches(dice: Dice): void {
  const clock = new ManualClock();
  const topics = new VersionedWatches<number, string>();
  const limits = { holdMs: 40, watchesMax: dice.between(1, 8), bytesMax: dice.between(3, 16) };
  const links = [20, 90].map((heartbeatMs) => ({ link: {}, heartbeatMs, dueMs: 0 }));
  const calls = new Calls<{
    topic: number;
    link: unknown;
    dueMs: number;
    isRemote: boolean;
    cancel: () => void;
  }>();
  let [version, brokenPart, isStopped] = [0, '', false];
  const use = <T>(part: string, result: () => T): T => {
    if (part === brokenPart) throw new Error(part);
    return result();
  };
  const watches = new Watches({
    clock,
    limits,
    lastApplied: () => version,
    encodeValue: () => use('codec', () => new Uint8Array()),
    stateMachine: {
      query: () => use('query', ignore),
      watch: ({ length }, answer, fail) =>
        use('watch', () =>
          topics.wait(length, version, (it) => (it === 'done' ? answer(0) : fail!(new Error(it)))),
        ),
    },
  });
  const oldestOf = (link: unknown) => calls.waiting.find((it) => it.link === link);
  const verify = (): void => {
    calls.verify();
    const expected = new Set(calls.waiting.map((it) => it.topic));
    same('ended watches are freed', new Set(topics.topics()), expected);
    same('a link has one timer', clock.timers, new Set(calls.waiting.map((it) => it.link)).size);
    brokenPart = dice.oneIn(5) ? dice.pick(['codec', 'query', 'watch']) : '';
  };
  const add = (
    query = drawBytes(dice, [1, 2, 3]),
    link = dice.pick([undefined, ...links]),
  ): void => {
    if (link && !oldestOf(link)) link.dueMs = clock.monotonicMs() + Math.min(40, link.heartbeatMs);
    const call = {
      topic: query.length,
      link,
      dueMs: clock.monotonicMs() + 40,
      isRemote: dice.oneIn(3),
      cancel: ignore,
    };
    const settle = calls.add(call);
    call.cancel = watches.add(query, ({ type }) => settle(type), link, call.isRemote);
    const isFull =
      calls.waiting.length > limits.watchesMax ||
      sumOf(calls.waiting, (it) => it.topic) > limits.bytesMax;
    if (isFull || isStopped) calls.end('notDone', (it) => it === call);
    if (brokenPart === 'watch') calls.end('threw', (it) => it === call);
  };
  takeSteps(dice, 60, verify, {
    add,
    cancel(call = takeAny(dice, calls.waiting)) {
      dice.list(1, 2, () => call?.cancel());
    },
    change(topic = dice.between(1, 3), outcome = dice.pick(['done', 'threw'])) {
      topics.publish(topic, 0, 'a change that was seen');
      topics.publish(topic, ++version, outcome);
      calls.end(brokenPart === 'codec' ? 'threw' : outcome, (it) => it.topic === topic);
    },
    wait: () =>
      dice.list(1, 3, () => {
        clock.advance(10);
        const outcome = brokenPart === 'codec' || brokenPart === 'query' ? 'threw' : 'done';
        calls.end(outcome, (it) => !it.link && it.dueMs === clock.monotonicMs());
        for (const link of links.filter(({ dueMs }) => dueMs === clock.monotonicMs())) {
          calls.end(outcome, (it) => it === oldestOf(link));
          link.dueMs += Math.min(40, link.heartbeatMs);
        }
      }),
    becomeStale() {
      const expected = calls.waiting.some((it) => it.isRemote);
      same('remote watches leave', watches.rejectRemote(''), expected);
      calls.end('notDone', (it) => it.isRemote);
    },
  });
  watches.stop();
  isStopped = true;
  calls.end('notDone');
  add();
  verify();
}
