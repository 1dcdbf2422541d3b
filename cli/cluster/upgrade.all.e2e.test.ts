/** Upgrades the store from real releases. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { floorLevel, ownFeatureLevel, ownRelease } from '../../actors/capabilities.js';
import { buildRelease, historyOf, previousRelease } from '../../bench/harness/release.js';
import { defaultEntryLimits } from '../../services/kv/store/entryLimits.js';
import { LimitedStore } from '../../services/kv/testSupport/limitedStore.fixture.js';
import { workMeter } from '../../services/platform/redis/protocol/workMeter.js';
import { eventually } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { mainPath } from '../testSupport/commandRun.fixture.js';
import {
  outputOf,
  Processes,
  redisClient,
  testWorkspace,
} from '../testSupport/processes.fixture.js';

/** Starts three servers of the store with the program of a release, and writes through each. */
async function clusterOf(oldPath: string) {
  const workspace = testWorkspace();
  const processes = await Processes.reserve(workspace, 3);
  const { runs, port, connect, servers } = processes;
  const clients = [0, 1, 2].map((n) => redisClient(port + n));
  const start = async (n: number, program: string, ...args: string[]) => {
    await runs[n]?.kill();
    const options = [
      ...processes.identity(n),
      `--redis=127.0.0.1:${port + n}`,
      '--election-timeout-ms=500',
    ];
    return (runs[n] = workspace.runScript(program, 'serve', ...options, ...args));
  };
  let count = 0;
  const write = async (n: number) => {
    count++;
    const script = "redis.call('SETBIT', 'bits', ARGV[1] * 40000, 1)";
    await eventually(() => clients[n]!.eval(script, 0, count));
    expect(await eventually(() => clients[n]!.bitcount('bits'))).toBe(count);
  };
  const roll = async (program: string, ...args: string[]) => {
    for (const n of clients.keys()) {
      await start(n, program, ...args);
      await write(n);
    }
  };
  const command = (name: string, code = 0) => outputOf(workspace.run(name, connect), code);
  const expectInfo = (n: number, text: string) =>
    eventually(async () => expect(await clients[n]!.info()).toContain(text));

  for (const n of clients.keys()) await start(n, oldPath, '--bootstrap', servers);
  for (const n of clients.keys()) await write(n);
  return { workspace, runs, connect, servers, clients, start, write, roll, command, expectInfo };
}

const { version } = previousRelease;

it(
  'a held upgrade from the previous release can be undone',
  needs(historyOf(version)),
  async () => {
    const oldPath = (await buildRelease(version)).mainPath;
    const cluster = await clusterOf(oldPath);
    const { workspace, runs, connect, servers, clients, start, write, roll, command } = cluster;
    const hold = `--hold-level=${floorLevel}`;
    await start(0, mainPath, hold);
    await write(0);
    expect(await command('finalize', 1)).toContain('upgrade it first');
    await roll(mainPath, hold);
    expect(runs[0]!.output()).toContain(
      `raftchart ${ownRelease}, feature level ${ownFeatureLevel}, held at ${floorLevel}`,
    );
    expect(await command('status')).toMatch(
      new RegExp(`${ownRelease} +${floorLevel} \\(held\\)`, 'u'),
    );
    await command('snapshot');
    await outputOf(workspace.run('backup', 'held.backup', connect));
    await outputOf(
      workspace.runScript(oldPath, 'restore', 'held.backup', '--id=s1', '--data=restored', servers),
    );
    await roll(oldPath);

    // One server that holds the level is enough, even if it does not lead.
    await start(2, mainPath, hold);
    for (const n of [0, 1]) await start(n, mainPath);
    for (const n of clients.keys()) await write(n);
    await cluster.expectInfo(0, `feature_level:${floorLevel}`);
    expect(await command('finalize')).toContain(`feature level ${ownFeatureLevel} is active`);
  },
);

describe('with release 0.4.0', needs(historyOf('0.4.0')), () => {
  it('a rolling upgrade is refused with the remedy, and that remedy works', async () => {
    const { runs, clients, start, write } = await clusterOf((await buildRelease('0.4.0')).mainPath);
    const upgraded = await start(0, mainPath);
    await eventually(() => expect(upgraded.output()).toContain('stop all servers, upgrade them'));
    await write(1);
    await Promise.all(runs.map((run) => run.kill()));
    for (const n of clients.keys()) await start(n, mainPath);
    for (const n of clients.keys()) await write(n);
    expect(await clients[0]!.call('RAFTCHART', 'SCRIPT-LIMIT', '0')).toBe('OK');
  });

  it('entries on long strings and JSON have the same results and the same charges', async () => {
    const { folder } = await buildRelease('0.4.0');
    const load = (file: string) =>
      import(pathToFileURL(path.join(folder, '.build/services/kv', file)).href);
    const { shardableKvStateMachine } = await load('store/kvStore.js');
    const oldMeter: typeof workMeter = (await load('protocol/workMeter.js')).workMeter;
    const lines = fc
      .tuple(fc.nat(12), fc.integer({ min: 3_000, max: 9_000 }), fc.boolean())
      .map(([kind, at, isFirst]) => {
        const [key, other] = isFirst ? 'ab' : 'ba';
        const writes = [
          `SETBIT ${key} ${8 * at} 1`,
          `SETRANGE ${key} ${at} xyz`,
          `APPEND ${key} ${at}`,
          `BITFIELD ${key} INCRBY u9 ${at} ${at % 2}`,
        ];
        return [
          ...writes,
          ...writes,
          `GET ${key}`,
          `COPY ${key} ${other} REPLACE`,
          `RENAME ${key} ${other}`,
          `BITOP NOT ${key} ${other}`,
          'FLUSHALL',
        ][kind]!.split(' ');
      });
    const endings = fc.constantFrom(
      '',
      'while true do end',
      `return cjson.encode(cjson.decode('[{"a":[false,null]},{},1.5]'))`,
      `cjson.decode('[[1,]]')`,
    );
    const scripts = fc.tuple(fc.array(lines), endings).map(([calls, ending]) => {
      const body = calls.map((words) => `redis.pcall('${words.join("','")}') `).join('');
      return ['EVAL', body + ending, '0'];
    });
    const entries = fc.record({
      commands: fc.array(fc.oneof(lines, lines, lines, scripts)),
      form: fc.constantFrom('transaction', 'batch'),
      takesView: fc.boolean(),
    });
    const property = fc.property(fc.array(entries), (log) => {
      const store = new LimitedStore();
      const old: typeof store.machine = shardableKvStateMachine();
      for (const [position, { commands, form, takesView }] of log.entries()) {
        const entry = { index: position + 1, term: 1, at: 0, random: () => 0 };
        const command = store[form](commands);
        const applyTo = (machine: typeof old, meter: typeof workMeter) => {
          const { steps, bytes } = meter;
          machine.useLimits({ ...defaultEntryLimits, stepsMax: 60_000 }, entry.index);
          const reply = Buffer.from(machine.apply(command, entry)).toString('latin1');
          // A rollback's own work is no part of a budget.
          return reply.includes('limit')
            ? [reply]
            : [reply, meter.steps - steps, meter.bytes - bytes];
        };
        if (takesView) store.machine.snapshot();
        expect(applyTo(store.machine, workMeter)).toEqual(applyTo(old, oldMeter));
      }
      expect(
        Buffer.concat([...store.machine.snapshot()]).equals(Buffer.concat([...old.snapshot()])),
      ).toBe(true);
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});
