import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { Replica } from '../../log/replica.js';
import { decisionLimits } from '../../log/results/decisions.js';
import { recordStep } from '../../log/results/loggedStep.js';
import { limits } from '../../model/limits.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { inboxEvent, upgradeEvent } from '../../step/stepRunner.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import { EntryGates } from '../entryGates.js';

const versionCode = versionCodeOf(createMachine({}));
const codeVersions = new CodeVersions([
  { ...versionCode, version: 2, stepTimeoutMs: 900 },
  versionCode,
]);
const plain = { address: 'm/k', event: { type: 'go' }, seed: 1, base: undefined, lastNumber: 1 };
const base = { address: 'm/k', text: stateJson(), timers: [], activities: [] };
const adaptation = { event: upgradeEvent, base, value: base };
const times = (length: number, item: object) => Array.from({ length }, () => item);
const bytesOf = (value: string) => recordStep(plain, { hasThrown: false, value }).bytes;

/** Returns an entry with one command. Each of its steps takes `ms`, and returns `value`. */
const call = (steps: object[] = [{}], fields: object = {}) => ({
  commands: [{ steps, ...fields }],
});
const heartbeat = call([], { duty: 'heartbeat' });

/** Returns a leader whose log has these entries. Each tick takes `tickSteps`. */
function lead(initial: readonly object[], tickSteps: object[] = []) {
  const [entries, decisions, queue]: [any[], any[], any[]] = [[...initial], [], []];
  const [real, view] = [new Replica({ codeVersions }), new Replica({ codeVersions })];
  real.install(Object.assign(emptyStore(), { upgradedFrom: Number(tickSteps.length > 0) }));
  const log = {
    clock: new ManualClock(),
    commitIndex: () => entries.length,
    term: () => 1,
    role: () => 'deciding',
    hasPeers: () => false,
    entryAt: (index: number) => entries[index - 1] && { index, term: 1, stampMs: 0 },
    callsAt: (index: number) => entries[index - 1],
    decisionAt: (index: number) => entries[index - 1].decision,
    decide(decision: object) {
      decisions.push(decision);
      entries.push({ commands: [], decision, isBarrier: true });
    },
    refusesAsLate: (_index: number, _nextMs: number) => false,
    beforeAppend: vi.fn(),
    runAhead: (work: unknown) => queue.push(work),
    onRunAhead: vi.fn(),
    excusePause: () => {},
  };
  const apply = ({ steps, work = 0 }: any): void => {
    view.context.workSinceTick = work;
    for (const [n, planned] of steps.entries()) {
      const { ms = 0, value = '', leftMs = Infinity, isTimer, isMessage, ...fields } = planned;
      view.context.isFromClient = !isTimer && !isMessage;
      view.context.isFromTimer = isTimer === true;
      log.refusesAsLate = (_, nextMs) => nextMs >= leftMs;
      const step = { ...plain, address: `m/${n}`, ...fields };
      try {
        view.context.runner.runStep(step, () => (burn(ms), value));
      } catch {
        // The bookkeeping also tries further steps, in its `finally` blocks.
      }
    }
  };
  view.chooseSemantics = () => ({ apply, tick: () => apply({ steps: tickSteps }) }) as never;
  const host = {
    log,
    codeVersions,
    real,
    view,
    getStore: () => real.context.store,
    plan: () => undefined,
    hasCodeFor: () => true,
    reserve: vi.fn(),
    memoryGuard: { assertFits: vi.fn(), assertInboxFits: vi.fn(), onAdapted: vi.fn() },
    interrupter: Object.assign(new SimulatedInterrupter(), { onInterrupted: vi.fn() }),
    rewriteHistoryBeforeMs: 0,
  };
  const gates = new EntryGates(host as never);
  /** Returns the outcomes of a committed entry's steps. `!` marks one that ends its batch. */
  const seal = (index = 1): string | undefined => {
    gates.admit(index);
    while (queue.length > 0) queue.shift()(index);
    return decisions
      .at(-1)
      ?.entries?.[0][1].map(
        ([, , more]: any) => `${more?.error?.kind ?? 'ok'}${more?.isLast ? '!' : ''}`,
      )
      .join(' ');
  };
  const sealEarly = (index = 1): void => log.beforeAppend.mock.lastCall![0](index);
  return { ...host, host, gates, entries, decisions, seal, sealEarly };
}

describe('a seal', () => {
  const sized = (bytes: number) => call([{ value: 'x'.repeat(bytes - bytesOf('')) }]);
  const delivery = (from: string, ...numbers: number[]) =>
    call([{}], { duty: 'deliver', messages: numbers.map((number) => ({ from, number })) });
  const rejected = { ...delivery('m/a', 1), isRejected: true };

  it.each([
    ['at the end of the log', [call([{ ms: 40 }]), call()], 2],
    ['after its slice of time', [call([{ ms: 41 }]), call()], 1],
    ['before an upgrade', [call(), call([], { duty: 'upgrade' })], 1],
    ['before a resent message', [delivery('m/a', 1), call(), delivery('m/a', 1, 2)], 2],
    ['before a message that may have been rejected', [call(), rejected, delivery('m/a', 1)], 2],
    ['after distinct messages', [delivery('m/a', 1), delivery('m/b', 1), delivery('m/a', 2)], 3],
    ['after malformed messages', [call([{}], { messages: [null] }), call([], { messages: 1 })], 2],
    ['at 512 KiB', [sized(2 ** 18), sized(2 ** 18), call()], 2],
    ['at 1,024 entries', times(1_025, call([])), 1_024],
  ])('ends %s, and a crash would be blamed on the entry that runs', (_, entries, count) => {
    const { seal, decisions, log } = lead(entries);
    seal();
    expect(decisions[0].entries).toHaveLength(count);
    expect(log.onRunAhead.mock.calls.flat()).toEqual(
      Array.from({ length: count }, (__, n) => n + 1),
    );
  });

  it('is written once, has a number of its own, and tells of its own slow steps', () => {
    const { seal, gates, decisions } = lead([call([{ ms: 150 }]), call()]);
    gates.admit(1);
    for (const index of [1, 2]) seal(index);
    expect(decisions.map(({ wasSlow }) => wasSlow)).toEqual([true, undefined]);
    expect(decisions[0].run).not.toBe(decisions[1].run);
  });

  it.each([
    ['15 entries without steps', times(15, heartbeat), 1],
    ['16 entries without steps', times(16, heartbeat), 0],
    ['a barrier', [{ ...heartbeat, isBarrier: true }], 0],
    ['steps that fill the slice', [call([{ ms: 40 }, {}])], 1],
    ['steps that exceed the slice', [call([{ ms: 41 }, {}])], 0],
  ])('is appended early only if that is cheap, for an event behind %s', (_, before, count) => {
    const { sealEarly, decisions } = lead([...before, call()]);
    sealEarly();
    expect(decisions).toHaveLength(count);
  });

  it('is written after the log has grown by more than one scan can read', () => {
    const { gates, entries, seal } = lead([call()]);
    gates.admit(1);
    for (let n = 0; n < 3 * decisionLimits.entriesPerScanMax; n++) entries.push(heartbeat);
    expect(seal()).toBe('ok');
  });

  it('reuses the steps that the previous slice has run', () => {
    const { sealEarly, decisions, interrupter } = lead([call(), call([{ ms: 41 }, {}])]);
    for (const index of [1, 2]) sealEarly(index);
    expect([decisions.length, interrupter.stepCount]).toEqual([2, 3]);
  });
});

it('after an election, each slice waits for a committed warning of its own', () => {
  const { seal, sealEarly, log, getStore, decisions, interrupter } = lead([call([{ ms: 41 }, {}])]);
  getStore().reserveRevision();
  log.hasPeers = () => true;
  const stepCounts = [0, 1, 1, 2, 3].map((commitIndex) => {
    log.commitIndex = () => commitIndex;
    seal();
    sealEarly();
    return interrupter.stepCount;
  });
  expect(stepCounts).toEqual([0, 0, 0, 1, 2]);
  expect(decisions.map((decision) => 'silenceMs' in decision)).toEqual([true, true, false]);
});

const [slow, late, why] = [times(3, { ms: 50 }), { leftMs: 0 }, { why: true }];
const twice = ({ commands }: { commands: object[] }) => ({ commands: [...commands, ...commands] });
const costly = twice(call([{}], { work: limits.workPerEntryMax }));

it.each([
  ['a slow event', 'ok ok ok', call(slow)],
  ['a slow list of events', 'ok ok! ok!', call(slow, { duty: 'send' })],
  ['a batch with its own limit', 'ok ok ok!', call(slow, { duty: 'batch', workMsMax: 150 })],
  ['a late call', 'wait', call([late], why)],
  ['a late call of a router', 'wait!', { ...call([late], why), isDivisible: true }],
  ['a late transaction', 'ok ok', twice(call([late], why))],
  ['a timer before a late call', 'ok', call([{ ...late, isTimer: true }], why)],
  ['a call that is late after its slice', 'ok ok wait', call([{ ms: 41 }, {}, late], why)],
  ['a costly transaction', 'ok ok', costly],
  ['a costly batch of a router', 'ok', { ...costly, isDivisible: true }],
])('the steps of %s end as "%s"', (_, outcomes, entry) => {
  expect(lead([entry]).seal()).toBe(outcomes);
});

const messages = times(3, { ms: 10, isMessage: true });

it.each([
  ['a call whose messages took 30 ms', 'wait', call([{}, ...messages])],
  ['a call whose messages took 20 ms', 'ok', call([{}, ...messages.slice(1)])],
  ['a cheap call that followed a costly one', 'ok', call([{}, ...messages, {}])],
  ['messages from another group', 'ok', call(messages, { duty: 'deliver' })],
  ['a slow timer', 'ok', call([{}, { ms: 30, isTimer: true }])],
])('after %s, a call with 25 ms left ends as "%s"', (_, outcome, earlier) => {
  const { seal } = lead([{ ...earlier, isBarrier: true }, call([{ leftMs: 25 }], why)]);
  seal(1);
  expect(seal(2)).toBe(outcome);
});

it('a batch ends at half of the room for results, and no step runs once that is full', () => {
  onTestFinished(overrideLimits({ resultBytesPerEntryMax: 4 * bytesOf('') }));
  expect(lead([call(times(5, {}))]).seal()).toBe('ok ok! ok! ok!');
});

it('a leader without the active code refuses steps', () => {
  const { host, seal } = lead([call()]);
  host.hasCodeFor = () => false;
  expect(seal()).toBe('wait');
});

it.each([
  ['an event has the time limit of the active version', {}, 'timeout', 1],
  ['an adaptation has the longest time limit of all versions', adaptation, 'ok', 0],
])('%s', (_, step, outcome, recoveryCount) => {
  const { seal, interrupter } = lead([call([{ ...step, ms: 600 }])]);
  expect(seal()).toBe(outcome);
  expect(interrupter.onInterrupted).toHaveBeenCalledTimes(recoveryCount);
});

describe('a sweep', () => {
  const tick = { commands: [undefined] };
  const steps = (fields = {}) => times(4, { ...adaptation, ms: 25, ...fields });

  it.each([
    ['stops after 50 ms in a tick', tick, 'wait'],
    ['stops after 50 ms in an upgrade', call(steps(), { duty: 'upgrade' }), 'wait'],
    ['does not limit checks', call(steps({ base: undefined }), { duty: 'upgrade' }), 'ok'],
    ['does not limit what an event needs', call(steps()), 'ok'],
  ])('%s', (_, entry, last) => {
    expect(lead([entry], steps()).seal()).toBe(`ok ok ok ${last}`);
  });

  it('shares its time with the ticks that are in the log when it begins', () => {
    const { seal, entries } = lead([tick, tick], steps({ isSweep: true, ms: 45 }));
    expect([seal(1), seal(2)]).toEqual(['ok ok wait wait', 'wait wait wait wait']);
    expect(seal(entries.push(tick))).toBe('ok ok wait wait');
  });

  it('goes on from the position of the real state, with its hooks', () => {
    const { seal, real, view } = lead([call()]);
    real.context.sweep.nextPage = 7;
    real.context.onTransitions = () => {};
    seal();
    expect(view.context.sweep.nextPage).toBe(7);
    expect(view.context.onTransitions).toBe(real.context.onTransitions);
  });
});

it.each([
  ['assertFits', { base, value: base }],
  ['assertInboxFits', { event: inboxEvent }],
  ['onAdapted', adaptation],
])('each kind of step passes only its own check of the memory: %s', (name, step) => {
  const { seal, memoryGuard } = lead([call([step])]);
  seal();
  const used = Object.entries(memoryGuard).filter(([, spy]) => spy.mock.calls.length > 0);
  expect(used.map(([key]) => key)).toEqual([name]);
});

it('a step claims only the activities that it has invoked', () => {
  const value = { ...base, lastNumber: 2, activities: [{ number: 1 }, { number: 2 }] };
  const { seal, reserve } = lead([call([{ base, value }])]);
  seal();
  expect(reserve.mock.calls).toMatchObject([[{ activity: { number: 2 } }, 1]]);
});

it('the view of a speculation does not outlive its store', () => {
  const { seal, gates, view, getStore } = lead([call()]);
  put(getStore(), 'm/k');
  seal();
  gates.releaseStore();
  expect(view.context.store.get('m/k')).toBeUndefined();
});
