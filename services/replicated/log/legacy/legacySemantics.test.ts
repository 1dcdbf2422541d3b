import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { pack } from '../../model/packing/pack.js';
import { encodeVersions } from '../../model/semanticsVersions.js';
import { replicate } from '../../replicate.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { random, seedOf } from '../../sandbox/stepContext.js';
import { activity } from '../../step/activity.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { emptyStore, put } from '../../testSupport/stores.fixture.js';
import { LegacyCode } from './legacyCode.js';
import { LegacyUpgrader } from './legacyUpgrader.js';

const go = { type: 'go' };

function logAt(level: number, config: object, options?: object): InstancesLog {
  const log = new InstancesLog(createMachine(config as never), options);
  log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: level }) });
  return log;
}

const snapshotText = (log: InstancesLog) => Buffer.concat([...log.instances.snapshot()]).toString();

it('the encoding of an old tick ends with it', () => {
  logAt(2, {}).instances.tick(1);
  expect(pack(Buffer.of(1), '')).toEqual({ $buffer: 'AQ==' });
});

it.each([2, 4])('the seed of a step under rules %i is salted only from rules 4 on', (level) => {
  const log = logAt(level, { on: { go: { actions: assign(() => ({ drawn: random() })) } } });
  for (let n = 0; n < 2; n++) log.send(go);
  const unsalted = inSandbox({ at: 0, seed: seedOf(log.index, 'm/k') }, '', random);
  expect(Object(log.state()!.context).drawn === unsalted).toBe(level < 4);
});

it.each([5, 6])('an activity under rules %i stores its trace only from rules 6 on', (level) => {
  const log = logAt(level, { invoke: { src: activity(async () => {}) } });
  const trace = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
  log.apply({ duty: 'send', machine: 'm', key: 'k', events: [go], trace });
  expect(snapshotText(log).includes(trace)).toBe(level === 6);
});

it('under rules 4, the watchers of a sender hear of its rejected message', () => {
  const on = {
    go: { actions: sendToInstance('m', 'other', { type: 'bad' }) },
    bad: { actions: assign(() => JSON.parse('{')) },
  };
  const log = logAt(4, { on });
  const updates = log.watch();
  log.send(go);
  expect(updates.at(-1)?.rejected?.error.message).toContain('m/other rejected a message');
});

it('a message with create: false waits for a newer level, and says so', () => {
  const actions = sendToInstance('m', 'other', go, { create: false });
  expect(() => logAt(5, { on: { go: { actions } } }).send(go)).toThrow('create: false');
});

it.each([
  [4, 200],
  [5, 100],
])('under rules %i, a final instance of the earlier version stays for %i ms', (level, ms) => {
  const config = {
    initial: 'a',
    states: { a: { on: { go: 'b' } }, b: { type: 'final' } },
  } as const;
  const before = replicate({ m: createMachine(config) }, { finalKeptMs: 100 });
  const log = logAt(level, config, { version: 2, before, finalKeptMs: 200 });
  log.apply({ duty: 'upgrade', release: 1 });
  log.send(go);
  expect(log.instances.dueMs()).toBe(ms);
});

it('under rules 4, each upgrade adapts the idle instances', () => {
  const machineOf = (ms: number) => createMachine({ after: { [ms]: {} } });
  const first = replicate({ m: machineOf(10) });
  const before = replicate({ m: machineOf(20) }, { version: 2, before: first });
  const log = logAt(4, machineOf(30).config, { version: 3, before });
  log.apply({ duty: 'upgrade', release: 1 });
  log.send(go);
  for (const release of [2, 3]) {
    log.apply({ duty: 'upgrade', release });
    expect(log.instances.dueMs()).toBe(10 * release);
  }
});

/** Returns a server whose instance `m/k` is at version 1. Version 2 has these changes. */
function upgradeTo(level: number, config: object, fields: object = {}) {
  const machineOf = (more: object) => createMachine({ initial: 'a', states: { a: {} }, ...more });
  const newest = { ...versionCodeOf(machineOf(config), 2), ...fields };
  const [codeVersions, store] = [
    new CodeVersions([newest, versionCodeOf(machineOf({}))]),
    emptyStore(level),
  ];
  const code = new LegacyCode({ codeVersions, store, logTimeMs: 0 } as never);
  const upgrader = new LegacyUpgrader({
    codeVersions,
    position: { nextPage: 0, hasSkippedInstances: false },
    getStore: () => store,
    getRoom: () => undefined,
    nowMs: () => 0,
    draftOptions: () => code.draftOptions(0, 0),
    runStep: (_: unknown, compute: () => unknown) => compute(),
    runCheck: (_: unknown, __: unknown, compute: () => unknown) => compute(),
  } as never);
  const check = () => upgrader.check({ upgrade: 2, page: 0 }).unfit;
  return { store, code, upgrader, check, instance: put(store, 'm/k') };
}

it('the entry of an upgrade checks new invocations only from rules 4 on', () => {
  const invoke = { src: activity(async () => {}), input: () => JSON.parse('{') };
  expect(() => upgradeTo(2, { invoke }).upgrader.begin(2, 0)).not.toThrow();
  expect(() => upgradeTo(4, { invoke }).upgrader.begin(2, 0)).toThrow('JSON');
});

it('under rules 2, the check finds a migration that the next step would refuse', () => {
  const migrate = (old: object) => ({ ...old, context: { at: Date.now() } });
  const { check } = upgradeTo(2, {}, { migrate, traps: true });
  expect(Object.keys(check())).toEqual([expect.stringContaining('Date.now()')]);
});

const payloads = new Map([['m', { events: { go: () => ({ type: 'converted' }) } }]]);

it.each([5, 6])('a step under rules %i converts its event only from rules 6 on', (level) => {
  const { store, code, instance: base } = upgradeTo(level, { on: { converted: {} } }, { payloads });
  store.machinesVersion = 2;
  const step = { base, delivery: { event: go, from: 1 }, seed: 0, lastNumber: 0 };
  expect(code.compute(step as never).handled).toBe(level === 6);
});

it.each([
  [4, true],
  [5, false],
])(
  'the entry that switches to rules %i delivers messages beyond its budget: %s',
  (level, isAll) => {
    onTestFinished(overrideLimits({ workPerEntryMax: 1 }));
    const actions = ['a', 'b', 'c'].map((key) => sendToInstance('m', key, go));
    const log = logAt(4, { after: { 10: { actions } } });
    log.send(go);
    log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: level }) }, 10);
    expect(log.state('c') !== undefined).toBe(isAll);
  },
);
