/**
 * The applier with its sessions and slices. Logs have retries, purges, slow and failing commands,
 * under tiny limits. A list of sessions predicts every outcome, also after a restore.
 */

import { type Entry, proposal } from '../../machines/state/entry.js';
import { Log } from '../../machines/state/log.js';
import { codeOrResult, holds, same } from '../../properties/evidence/searches/components/checks.js';
import {
  drawChunks,
  ignore,
  sumOf,
  takeSteps,
} from '../../properties/evidence/searches/components/draws.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import type { EntryOutcome } from '../outcome.js';
import { concatChunks } from '../wire/bytes.js';
import { ByteFeed } from '../wire/incrementalParser.js';
import { Applier } from './applier.js';
import type { BytesStateMachine } from './bytesStateMachine.js';
import type { SessionLimits, SessionSnapshot } from './sessions.js';
import { decodeSessions, encodeSessions } from './sessionsFormat.js';
import { DeferredResult, finishSteps, type Steps } from './slicing.js';
import { CannotApply } from './stateMachine.js';

/** A command is the position of its effect in this list, and the length of its result. */
const effects = [
  'plain',
  'throws',
  'unencodable',
  'purges',
  'misdirected',
  'slow',
  'reads',
] as const;

interface Session {
  readonly id: number;
  touchedMs: number;
  floor: number;
  results: { sequence: number; index: number; size: number; outcome: string }[];
}

class SessionModel {
  /** Least recently used first. */
  sessions: Session[] = [];
  readonly #limits: SessionLimits;

  constructor(limits: SessionLimits) {
    this.#limits = limits;
  }

  /** Returns the hook of the state machine that an entry calls, and the entry's outcome. */
  apply(next: Entry): [hook: string, outcome: string] {
    const { kind, index, stampMs, sessionId, sequence, bytes } = next;
    const { sessionExpiryMs, sessionsMax, requestsInFlightMax, answerBytesMax } = this.#limits;
    const effect = effects[bytes[0]!];
    if (kind === 'tick' || kind === 'recovery') return [kind, 'done'];
    if (kind === 'command' && (sessionId === 0 || effect === 'misdirected')) {
      if (effect === 'purges') this.#erase(index - 2);
      return [effect === 'reads' ? 'read' : 'apply', effect === 'throws' ? 'threw' : 'done'];
    }
    this.sessions = this.sessions.filter((it) => it.touchedMs + sessionExpiryMs >= stampMs);
    if (kind === 'openSession') {
      this.sessions = [
        ...this.sessions,
        { id: index, touchedMs: stampMs, floor: 1, results: [] },
      ].slice(-sessionsMax);
      return ['tick', 'done'];
    }
    const session = this.sessions.find(({ id }) => id === sessionId);
    this.sessions = this.sessions.filter((it) => it !== session);
    if (kind === 'closeSession') return ['tick', 'done'];
    if (session === undefined) return ['tick', 'expired'];
    [session.touchedMs, session.floor] = [
      stampMs,
      Math.max(session.floor, next.firstUnacknowledged),
    ];
    session.results = session.results.filter((it) => it.sequence >= session.floor);
    const cached = session.results.find((it) => it.sequence === sequence)?.outcome;
    if (cached !== 'expired') this.sessions.push(session);
    if (cached !== undefined || sequence < session.floor) return ['tick', cached ?? 'unknown'];
    if (sequence - session.floor >= requestsInFlightMax) return ['tick', 'notDone'];
    if (effect === 'purges') this.#erase(index - 2);
    const outcome = `${index} ${effect === 'throws' || effect === 'unencodable'} ${bytes[1]}`;
    session.results.push({ sequence, index, size: bytes[1]!, outcome });
    while (
      sumOf(
        this.sessions.flatMap((it) => it.results),
        (it) => it.size + 128,
      ) > answerBytesMax
    )
      this.sessions.shift();
    return ['apply', outcome];
  }

  #erase(lastIndex: number): void {
    for (const result of this.sessions.flatMap((it) => it.results))
      if (result.index <= lastIndex) [result.size, result.outcome] = [0, 'expired'];
  }
}

function textOf(outcome: EntryOutcome): string {
  if (outcome.type === 'done' && outcome.value instanceof DeferredResult)
    finishSteps(outcome.value.steps);
  if (outcome.type !== 'answered') return outcome.type;
  return `${outcome.answer.index} ${outcome.answer.threw} ${outcome.answer.bytes.length}`;
}

export function playApplier(dice: Dice): void {
  const limits = {
    sessionsMax: dice.between(1, 3),
    sessionExpiryMs: dice.pick([3, 30]),
    answerBytesMax: 64 * dice.between(4, 16),
    requestsInFlightMax: dice.between(1, 3),
  };
  const [model, hooks] = [new SessionModel(limits), [] as string[]];
  const views: [readonly SessionSnapshot[], Uint8Array][] = [];
  const [entriesPerTurnMax, replayedCount] = [dice.pick([1, 2, 99]), dice.between(0, 9)];
  let [log, applied, restored, nowMs, stampMs, stepsLeft] = [Log.empty(), 0, 0, 0, 0, 0];
  let [isGateOpen, replayEnds, isPredicted] = [true, 0, false];
  let prepared = 0;
  function* prepare(): Steps<void> {
    prepared = applied + 1;
    for (stepsLeft = dice.between(0, 12); stepsLeft > 0; stepsLeft--, nowMs++) yield;
    if (dice.oneIn(4)) throw new Error('the preparation fails');
  }
  function* read(): Steps<number> {
    yield;
    return hooks.push('read');
  }
  const failIf = (effect: string, command: Uint8Array): Uint8Array => {
    if (effects[command[0]!] === effect) throw new Error('x'.repeat(command[1]!));
    return command;
  };
  const stateMachine: BytesStateMachine = {
    apply(command, { index, purge }) {
      if (command.length === 0) throw new CannotApply('RAFT_VERSION', 'an unknown command');
      hooks.push(effects[command[0]!] !== 'slow' || prepared === index ? 'apply' : 'unprepared');
      nowMs += 2;
      if (effects[command[0]!] === 'purges') purge!(index, index - 2);
      return failIf('throws', command);
    },
    tick: () => hooks.push('tick'),
    recovered: () => hooks.push('recovery'),
    isMisdirected: ([code]) => effects[code!] === 'misdirected',
    replay: () => () => replayEnds++,
    workSteps: () => nowMs,
    slicing: {
      prepare: (command) => (command && effects[command[0]!] === 'slow' ? prepare() : undefined),
      read: ([code]) => (effects[code!] === 'reads' ? read() : undefined),
    },
    snapshot: () => [],
    restore: ignore,
  };
  const applier: Applier = new Applier({
    stateMachine,
    sessionLimits: limits,
    entriesPerTurnMax,
    monotonicMs: () => nowMs,
    encodeValue: (value) => new Uint8Array(failIf('unencodable', value as Uint8Array)[1]!),
    gate(index) {
      isPredicted = applier.commandOf(log.entryAt(index)!) !== undefined;
      return isGateOpen;
    },
    onApplied(next, outcome) {
      const actual = [next.index, isGateOpen, stepsLeft];
      same('entries are applied in order, when ready', actual, [++applied, true, 0]);
      const [text, [hook, expected]] = [textOf(outcome), model.apply(next)];
      same('a command is applied exactly once', [hooks.splice(0), text], [[hook], expected]);
      if (effects[next.bytes[0]!] !== 'misdirected')
        same('the look ahead is right', isPredicted, hook === 'apply' || hook === 'read');
      same('a replay ends at the first new entry', replayEnds, Number(applied > replayedCount));
    },
  });
  applier.beginReplay({ index: replayedCount, term: 1, stampMs: 0 });
  const encode = (view: readonly SessionSnapshot[]) => concatChunks([...encodeSessions(view)]);
  const verify = (): void => {
    const [startMs, first] = [nowMs, applied];
    isGateOpen = !dice.oneIn(9);
    const hasMore = applier.apply(log, log.lastIndex);
    if (isGateOpen) same('unfinished work is reported', hasMore, applied < log.lastIndex);
    holds('a slice is short', nowMs - startMs <= 7 && applied - first <= entriesPerTurnMax);
    if (applied > first) same('work is counted', applier.workSteps, nowMs);
    const actual = [applier.sessions, applier.appliedSinceSnapshot.entries, applier.isInLongEntry];
    same('the counts', actual, [model.sessions.length, applied - restored, stepsLeft > 0]);
  };
  const append = (): void => {
    const { id = 0, floor = 1 } =
      dice.pick([undefined, ...model.sessions, ...model.sessions]) ?? {};
    const kind = dice.oneIn(id === 0 ? 2 : 9)
      ? dice.pick(['openSession', 'openSession', 'closeSession', 'tick', 'recovery'])
      : 'command';
    const bytes = Uint8Array.of(dice.between(0, 6), dice.pick([64, 128]));
    stampMs += dice.between(0, 1);
    log = log.append([
      {
        kind,
        bytes,
        index: log.lastIndex + 1,
        term: 1,
        stampMs,
        sessionId: id,
        sequence: floor + dice.between(-1, 2),
        firstUnacknowledged: floor + dice.pick([-1, 0, 0, 0, 0, 0, 0, 1, 3]),
      },
    ]);
  };
  takeSteps(dice, 50, verify, {
    append,
    appendMany: () => dice.list(0, 4, append),
    freeze(content = applier.freeze()) {
      if (!dice.oneIn(4)) return;
      views.push([content.sessions, encode(content.sessions)]);
      if (dice.oneIn(2)) return;
      const feed = new ByteFeed(decodeSessions(limits));
      for (const chunk of drawChunks(dice, views.at(-1)![1])) feed.push(chunk);
      applier.adoptSnapshot({ ...content, sessions: feed.result! });
      [restored, stepsLeft] = [applied, 0];
      const actual = [applier.isInLongEntry, applier.appliedSinceSnapshot.bytes];
      same('a restore starts afresh', actual, [false, 0]);
    },
  });
  for (const [view, bytes] of views) same('a frozen view never changes', encode(view), bytes);
  for (let slices = 0; applied < log.lastIndex; verify())
    holds('the log is applied', slices++ < 9_999);
  log = log.append([{ ...proposal('command'), index: applied + 1, term: 1, stampMs }]);
  const isStopped = dice.oneIn(2);
  if (isStopped) applier.stop();
  isGateOpen = true;
  same(
    'an unknown command stops a running server',
    codeOrResult(() => applier.apply(log, applied + 1)),
    !isStopped && 'RAFT_VERSION',
  );
}
