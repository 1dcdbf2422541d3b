/** Tests that all servers of a level-5 log follow the leader's verdicts, in any slices. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { slow } from '../../../../testSupport/sampling.js';
import { interrupterOption, replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';
import { emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import { decisionLimits } from '../results/decisions.js';
import { SlowSteps } from '../results/slowSteps.js';
import { HashSealGate } from './hashSealGate.js';

const worker = createMachine({
  context: { count: 0 },
  on: {
    work: {
      actions: assign(({ context, event }) => {
        burn(event['ms']);
        return { count: context.count + 1 };
      }),
    },
  },
});

it('only the endless step of a slow entry fails, also in a replay', slow, async () => {
  const { entriesPerScanMax } = decisionLimits;
  Object.assign(decisionLimits, { entriesPerScanMax: 1 });
  onTestFinished(() => void Object.assign(decisionLimits, { entriesPerScanMax }));
  const interrupters: SimulatedInterrupter[] = [];
  const options = {
    traps: false,
    [interrupterOption]: () => interrupters[interrupters.push(new SimulatedInterrupter({})) - 1],
  };
  const machines = atLevel(5, replicate({ worker }, options));
  const deployment = new Deployment(machines, 2);
  const actors = ['a', 'b', 'c', 'd'].map((key) =>
    machines.actor(deployment.connection, 'worker', key),
  );
  await deployment.wait(1_000);
  for (const actor of actors) await deployment.settle(actor.start());
  const outcomes = await deployment.settle(
    Promise.allSettled(
      actors.map((actor, n) => actor.execute({ type: 'work', ms: n === 2 ? 1e12 : 30 })),
    ),
  );
  expect(outcomes.map(({ status }) => status)).toEqual([
    'fulfilled',
    'fulfilled',
    'rejected',
    'fulfilled',
  ]);
  await deployment.deploy(machines);
  const snapshots = await deployment.settle(Promise.all(actors.map((actor) => actor.read())));
  expect(snapshots.map(({ status, context }) => `${status} ${context.count}`)).toEqual([
    'active 1',
    'active 1',
    'error 0',
    'active 1',
  ]);
  expect([deployment.violations, interrupters.flatMap((it) => it.interruptionCount || [])]).toEqual(
    [[], [1]],
  );
});

/** A command with one step, which takes `ms`. With `isQuiet`, it stores nothing. */
const work = (key: string, fields: object = {}) => ({
  machine: 'm',
  key,
  event: { type: 'go' },
  ...fields,
});

/** Returns a gate on a committed log, in which each entry is a list of commands. */
function gateOn(entries: any[][], logFields: object = {}, resultOf = (key: string) => key) {
  const [store, clock, interrupter] = [
    emptyStore(5),
    new ManualClock(),
    new SimulatedInterrupter(),
  ];
  const log = {
    clock,
    entryAt: (index: number) => entries[index - 1] && { index, term: 1, stampMs: 0 },
    callsAt: (index: number) => ({ commands: entries[index - 1] }),
    decisionAt: (index: number) => entries[index - 1]![0],
    decide: (decision: object) => entries.push([decision]),
    commitIndex: () => entries.length,
    role: () => 'deciding',
    term: () => 1,
    hasPeers: () => false,
    excusePause: vi.fn(),
    resume() {},
    onRunAhead() {},
    ...logFields,
  };
  let [viewStore, computed] = [store, ''];
  const call = (command: any, target = store): void => {
    gate.beginCall(command);
    const { key, event, ms = 0, isQuiet, finallyKey } = command ?? {};
    if (key === undefined) return;
    const step = (name: string) =>
      gate.runStep({ address: `m/${name}`, event, seed: 0 } as never, () => {
        computed += name;
        if (ms > 0) burn(ms);
        return stateJson(resultOf(name));
      });
    try {
      const text = step(key);
      if (!isQuiet) put(target, `m/${key}`, { text });
    } finally {
      if (finallyKey !== undefined) step(finallyKey);
    }
  };
  const view = {
    context: { sweep: {} },
    install: (next: typeof store) => (viewStore = next),
    chooseSemantics: () => ({ apply: (command: unknown) => call(command, viewStore) }),
  };
  const codeVersions = {
    hasTimeLimit: true,
    upgradeTimeoutMs: 500,
    codeFor: () => ({ stepTimeoutMs: 500 }),
  };
  const real = { context: { store } };
  const host = {
    log,
    view,
    real,
    codeVersions,
    interrupter,
    rewriteHistoryBeforeMs: 0,
    getStore: () => store,
  } as never;
  const gate = new HashSealGate(host, new SlowSteps(host));
  const apply = (index: number, commands = entries[index - 1]!): void => {
    expect(Array.from({ length: 9 }).some(() => gate.admit(index))).toBe(true);
    for (const command of commands) call(command);
  };
  return { gate, log, clock, apply, call, computed: () => computed };
}

const following = { role: () => 'following' };

it('each server runs a step once, and a follower only if a seal covers it', () => {
  const entries = [[work('a'), work('b')], [{ duty: 'check' }], [work('c')]];
  const [leader, follower] = [gateOn(entries), gateOn(entries, following)];
  leader.gate.admit(1);
  entries.push([work('d')]);
  for (const { apply, computed } of [leader, follower]) {
    apply(1);
    expect(computed()).toBe('abc');
    apply(2, []);
    apply(3);
    expect([computed(), entries.length]).toEqual(['abc', 5]);
  }
});

it('a seal ends before an upgrade', () => {
  const { apply, computed } = gateOn([[work('a')], [{ duty: 'upgrade' }], [work('b')]]);
  apply(1);
  expect(computed()).toBe('a');
});

it.each<[string, number, (server: ReturnType<typeof gateOn>) => unknown]>([
  ['ends early', 1, () => {}],
  ['has a further tick', 2, ({ call }) => call(undefined)],
  ['has a further step', 2, ({ gate }) => gate.runStep({ address: 'm/x' } as never, () => {})],
  ['is followed by a restore', 2, ({ gate }) => gate.discard()],
])('later entries run again if an entry %s', (_, callCount, deviate) => {
  const first = [work('a'), work('b', { isQuiet: true })];
  const server = gateOn([first, [work('c')]]);
  server.apply(1, first.slice(0, callCount));
  deviate(server);
  server.apply(2);
  expect(server.computed()).toBe('abcc');
});

it.each(['a', 'b', 'c'])(
  'a follower stops if its result for %s differs, and names it',
  (edited) => {
    const entries = [['a', 'b', 'c'].map((key) => work(key, { ms: 30 })), [{ duty: 'check' }]];
    gateOn(entries).apply(1);
    const follower = gateOn(entries, following, (key) => (key === edited ? 'edited' : key));
    expect(() => follower.apply(1)).toThrow(
      `of m/${edited}: entry 1 (event go for instance a of m)`,
    );
  },
);

it('a seal has a mark for each step, also if its entry took several slices', () => {
  const entries: any[][] = [[work('a', { ms: 30 }), work('b')], [{ duty: 'check' }]];
  gateOn(entries).apply(1);
  expect(entries[2]![0].entries.map(({ length }: string) => length)).toEqual([14 + 2 * 2, 14]);
});

it('the entries before an endless step apply, and the verdict names that step', () => {
  const entries = [[work('a')], [work('b', { ms: 1e9, finallyKey: 'c' })]];
  const { gate, apply, log } = gateOn(entries);
  apply(1);
  expect(gate.admit(2)).toBe(false);
  expect(entries.at(-1)).toEqual([{ duty: 'verdict', index: 2, step: 0, timeoutMs: 500 }]);
  expect(log.excusePause).toHaveBeenCalledOnce();
});

it.each([
  [1, 0],
  [2, 1],
])('in term %i, a follower that awaits a seal of term 1 excuses %i pauses', (term, count) => {
  const { gate, clock, log } = gateOn([[work('a')]], {
    ...following,
    term: () => term,
    hasPeers: () => true,
  });
  expect([gate.admit(1), log.excusePause.mock.calls.length, clock.timers]).toEqual([
    false,
    count,
    count,
  ]);
});
