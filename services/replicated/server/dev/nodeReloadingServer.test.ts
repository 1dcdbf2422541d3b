/** Tests reloads and stops, with servers that never open their log. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setImmediate } from 'node:timers/promises';
import { Subject } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { HttpListener } from '../../../platform/operations/http/nodeHttpListener.js';
import { replicate } from '../../replicate.js';
import { patient, stoppedLater, temporaryFolder } from '../testSupport/localServer.fixture.js';
import type { DevServerOptions } from './devServer.js';
import { DevStore } from './devStore.js';
import { loadMachines } from './nodeReloadingServer.js';

const stopped = { code: 'RAFT_STOPPED', outcome: 'notDone' };
const request = {} as never;

/** Returns a development server, and the methods that all its Raft servers share. */
async function setUp() {
  onTestFinished(() => void vi.restoreAllMocks());
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'log'));
  for (const file of ['charts.json', 'log/identity']) writeFileSync(join(folder, file), '{}');
  const raft = { execute: vi.fn(), watch: vi.fn(), stop: vi.fn(), events$: new Subject<object>() };
  const start = vi.fn().mockResolvedValue([]);
  vi.spyOn(DevStore.prototype, 'start').mockImplementation(function (this: DevStore, mayForget) {
    Object.assign(this.server, raft);
    return start(mayForget);
  });
  const print = vi.spyOn(console, 'error').mockImplementation(() => {});
  const machines = replicate({ m: createMachine({}) });
  const load = async (options?: DevServerOptions) =>
    stoppedLater(await loadMachines(machines, { folder, port: false, ...options }));
  return { raft, start, print, load, server: await load() };
}

it('a reload waits for the commands in flight, and later ones wait for the reload', async () => {
  const { raft, start, load, server } = await setUp();
  let finish!: (result: string) => void;
  raft.execute
    .mockReturnValueOnce(new Promise((resolve) => (finish = resolve)))
    .mockImplementation(async () => `server ${start.mock.calls.length}`);
  onTestFinished(() => finish(''));
  const early = server.execute(request, patient);
  await setImmediate();
  const results = Promise.all([early, load(), server.execute(request, patient)]);
  await setImmediate();
  expect(raft.stop).not.toHaveBeenCalled();
  finish('server 1');
  expect(await results).toEqual(['server 1', server, 'server 2']);
  expect(raft.stop).toHaveBeenCalledOnce();
});

it('a server keeps no command that has ended, and refuses calls after its stop', async () => {
  const { raft, server } = await setUp();
  const result = Promise.resolve();
  raft.execute.mockReturnValue(result);
  await server.execute(request, patient);
  const awaited = vi.spyOn(result, 'then');
  await server.stop();
  expect(awaited).not.toHaveBeenCalled();
  await expect(server.execute(request, patient)).rejects.toMatchObject(stopped);
  await expect(server.query(request, patient)).rejects.toMatchObject(stopped);
});

it.each([
  ['RAFT_STOPPED', 'repeated'],
  ['RAFT_APPLY_THREW', 'rejected'],
])('a watch that ends with %s during a reload is %s', async (code, expected) => {
  const { raft, load, server } = await setUp();
  const interrupted = new Promise((_, reject) =>
    raft.stop.mockImplementation(() => reject({ code })),
  );
  raft.watch.mockReturnValueOnce(interrupted).mockResolvedValue('repeated');
  const result = server.watch(request).catch(() => 'rejected');
  await setImmediate();
  await load();
  expect(await result).toBe(expected);
});

it('a reload keeps a port that was chosen freely, and stops if it cannot listen', async () => {
  const { load, server } = await setUp();
  const listen = vi.spyOn(HttpListener.prototype, 'listen').mockResolvedValue(1234);
  const close = vi.spyOn(HttpListener.prototype, 'close');
  expect(server.url).toBeUndefined();
  expect((await load({ port: 0 })).url).toBe('http://127.0.0.1:1234');
  listen.mockRejectedValue(new Error('taken'));
  await expect(load({ port: 0 })).rejects.toThrow('taken');
  expect(listen.mock.calls.map(([{ port }]) => port)).toEqual([0, 1234]);
  expect([server.url, close.mock.calls.length]).toEqual([undefined, 2]);
  await expect(server.execute(request, patient)).rejects.toMatchObject(stopped);
});

it('a reload forgets instances only if it is asked to, and then names them', async () => {
  const { start, load, print } = await setUp();
  start.mockResolvedValue([{ machine: 'm', key: 'ann' }]);
  await load({ onUnfit: 'forget' });
  expect(start.mock.calls).toEqual([[false], [true]]);
  expect(print.mock.calls).toEqual([[expect.stringContaining('m "ann"')]]);
});

it.each([
  ['RAFT_VERSION', /^the cause$/u],
  ['RAFT_DIVERGED', /undo the edit.*the cause/u],
])('a reload that fails with %s says %s', async (code, text) => {
  const { start, load } = await setUp();
  start.mockRejectedValue({ code, message: 'the cause' });
  await expect(load()).rejects.toMatchObject({ code, message: expect.stringMatching(text) });
});

it('a server prints warnings and errors, but no pause of the process', async () => {
  const { raft, print } = await setUp();
  raft.events$.next({ type: 'stalled', ms: 5_000 });
  for (const disk of ['stalled', 'full', 'ok']) raft.events$.next({ type: 'diskChanged', disk });
  expect(print.mock.calls.flat()).toEqual(
    ['has not answered', 'has no room'].map((text) => expect.stringContaining(text)),
  );
});

it.each([
  ['SIGINT', 'off', true],
  ['SIGTERM', 'on', false],
  ['SIGINT', 'once', false],
] as const)(
  '%s stops the server, and after the app’s process.%s ends the process: %s',
  async (signal, method, ends) => {
    const others = process.rawListeners(signal) as (() => void)[];
    onTestFinished(() => {
      process.removeAllListeners(signal);
      for (const listener of others) process.on(signal, listener);
    });
    const emitter: NodeJS.EventEmitter = process.removeAllListeners(signal);
    const otherCounts: number[] = [];
    emitter[method](signal, function onSignal() {
      otherCounts.push(emitter.off(signal, onSignal).listenerCount(signal));
    });
    const { raft } = await setUp();
    const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
    await setImmediate(emitter.emit(signal, signal));
    expect(raft.stop).toHaveBeenCalledOnce();
    expect(kill.mock.calls).toEqual(ends ? [[process.pid, signal]] : []);
    expect(otherCounts).toEqual(ends ? [] : [0]);
  },
);
