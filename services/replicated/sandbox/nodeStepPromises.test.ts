import { promiseHooks } from 'node:v8';
import { expect, it, onTestFinished, vi } from 'vitest';
import { collectGarbage } from '../../../actors/testSupport/nodeGarbage.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { slow } from '../../../testSupport/sampling.js';
import { beginBatch, inSandbox } from './sandbox.js';

let nowMs = 1e9;

function setUp() {
  nowMs += 1_000;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const lines: string[] = [];
  vi.stubGlobal(Symbol.for('raftchart.processLog'), (line: string) => lines.push(line));
  onTestFinished(() => {
    vi.restoreAllMocks();
    vi.unstubAllGlobals();
  });
  return lines;
}

function step(name: string, run: () => unknown): Promise<unknown> {
  inSandbox({ at: 0, seed: 0 }, name, run);
  return new Promise(setImmediate);
}

const fail = () => Promise.reject(new Error('no'));

it.each<[string, number, () => unknown]>([
  ['at once', 1, fail],
  ['in a continuation', 1, () => Promise.resolve().then(() => void fail())],
  ['and is handled', 0, () => fail().catch(() => {})],
])('a promise of a step that rejects %s is logged %i times', async (_, count, run) => {
  const lines = setUp();
  await step('m/k', run);
  const line = 'a step of m/k did not await a promise that rejected: Error: no';
  expect(lines).toEqual(Array(count).fill(expect.stringContaining(line)));
});

it('at most one rejection is logged in a second', async () => {
  const lines = setUp();
  for (const ms of [0, 999, 1]) {
    nowMs += ms;
    await step(`m/${ms}`, fail);
  }
  expect(lines).toEqual(['m/0 ', 'm/1 '].map((name) => expect.stringContaining(name)));
});

it('the steps of a batch share one hook, which ends with the batch', () => {
  setUp();
  const stop = vi.fn();
  const onInit = vi.spyOn(promiseHooks, 'onInit').mockReturnValue(stop);
  const endBatch = beginBatch();
  for (const name of ['m/a', 'm/b']) void step(name, () => {});
  endBatch();
  expect([onInit, stop].map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});

it('the hooks for continuations end with the last promise of a step', async () => {
  setUp();
  const [createHook, stop] = [promiseHooks.createHook.bind(promiseHooks), vi.fn()];
  vi.spyOn(promiseHooks, 'createHook').mockImplementation((callbacks) =>
    stop.mockImplementation(createHook(callbacks) as never),
  );
  let resolve = (_value: unknown): void => {};
  await step('m/k', async () => {
    await new Promise((it) => (resolve = it));
    await fail();
  });
  expect(stop).not.toHaveBeenCalled();
  resolve(0);
  await new Promise(setImmediate);
  expect(stop).toHaveBeenCalledOnce();
});

it('those hooks also end if a promise can never settle', slow, async () => {
  const [createHook, stop] = [promiseHooks.createHook.bind(promiseHooks), vi.fn()];
  setUp();
  vi.spyOn(promiseHooks, 'createHook').mockImplementation((callbacks) =>
    stop.mockImplementation(createHook(callbacks) as never),
  );
  await step('m/k', async () => await new Promise(() => {}));
  await eventually(async () => {
    await collectGarbage();
    expect(stop).toHaveBeenCalledOnce();
  });
});

it('a mocked clock applies between the steps of a batch', () => {
  setUp();
  const read = () => Reflect.get(performance, 'now');
  const [mock, endBatch] = [read(), beginBatch()];
  void step('m/k', () => {});
  const between = read();
  endBatch();
  expect(between).toBe(mock);
});
