import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it } from 'vitest';
import { parseJsonLines } from '../../sim/format/parseJson.js';
import { sampleOf } from '../../testSupport/sampling.js';
import { traceSchema } from '../../tools/reference/traceSchema.js';
import { CommandRun } from '../testSupport/commandRun.fixture.js';

const folders: string[] = [];

function newFolder(): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-simulate-'));
  folders.push(folder);
  return folder;
}

afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
});

/** Runs a command to its end. */
const run = (folder: string, ...args: string[]) => resultOf(new CommandRun(folder, args));

/** Runs a command in a process whose shard router sends every write twice. */
function runWithBug(folder: string, ...args: string[]) {
  // The bundles of `dist` do not expose the class, so the process runs the compiled modules.
  const compiled = (name: string) => new URL(`../../.build/${name}`, import.meta.url);
  const sequencer = compiled('services/platform/sharding/shards/routing/shardSequencer.js');
  const bug = `import { ShardSequencer } from ${JSON.stringify(sequencer)};
    const { submit } = ShardSequencer.prototype;
    ShardSequencer.prototype.submit = function (command, shards, done) {
      submit.call(this, command, shards, () => submit.call(this, command, shards, done));
    };`;
  writeFileSync(path.join(folder, 'bug.mjs'), bug);
  const program = [
    process.execPath,
    '--import',
    './bug.mjs',
    fileURLToPath(compiled('cli/main.js')),
  ];
  return resultOf(new CommandRun(folder, args, program));
}

async function resultOf(command: CommandRun) {
  const code = await command.ended;
  const { stdout, stderr } = command;
  return { code, stdout, stderr };
}

/** A schedule in which a follower loses acknowledged entries, and then the leader is cut off. */
const staleDiskSchedule = JSON.stringify({
  servers: 3,
  windows: [
    { at: 700, dur: 500, fault: { kind: 'restoreCopy', server: 1 } },
    { at: 700, dur: 500, fault: { kind: 'isolate', server: 2 } },
    { at: 1_200, dur: 800, fault: { kind: 'isolate', server: 0 } },
  ],
  load: Array.from({ length: 20 }, (_, n) => ({ at: 750 + 20 * n, client: 0, command: 1 })),
});

describe('raftchart simulate', () => {
  it('reports its runs, and is deterministic for a seed', async () => {
    const folder = newFolder();
    const args = ['simulate', '--runs', '3', '--seed', '3', '--json'];
    const [firstRun, secondRun] = [await run(folder, ...args), await run(folder, ...args)];
    expect(firstRun.code).toBe(0);
    const [first, second] = [firstRun, secondRun].map(({ stdout }) => JSON.parse(stdout));
    expect(first).toMatchObject({ ok: true, seed: 3, runs: 3, violations: [] });
    expect({ ...second, wallMs: 0 }).toEqual({ ...first, wallMs: 0 });
    const text = await run(folder, 'simulate', '--runs', '3', '--seed', '3');
    expect(text.stdout).toContain(`digest ${first.digest}`);
    expect(text.stdout).toContain('All invariants held.');
  });

  it('can be split into shards that merge to the same result', async () => {
    const folder = newFolder();
    const args = ['simulate', '--runs', '3', '--seed', '3', '--json'];
    const unsharded = await run(folder, ...args);
    for (const shard of ['0/2', '1/2']) {
      const { stdout } = await run(folder, ...args, '--shard', shard);
      writeFileSync(path.join(folder, `${shard[0]}.json`), stdout);
    }
    const merged = await run(folder, 'merge', '0.json', '1.json', '--json');
    expect(merged.code).toBe(0);
    const [expected, actual] = [unsharded, merged].map(({ stdout }) => JSON.parse(stdout));
    expect({ ...actual, wallMs: 0 }).toEqual({ ...expected, wallMs: 0 });
  });

  it('shows a minimized violation, its diagram and its replay command', async () => {
    const folder = newFolder();
    writeFileSync(path.join(folder, 'forgetful.json'), staleDiskSchedule);
    const found = await run(
      folder,
      'simulate',
      '--schedule',
      'forgetful.json',
      '--runs',
      '20',
      '--seed',
      '1',
      '--futures',
      '1',
    );
    expect(found.code).toBe(1);
    const [, replay] = /npx raftchart (replay \S+)/u.exec(found.stdout)!;
    expect(found.stdout).toContain('Broken at');
    expect(found.stdout).toContain('restoreCopy');
    expect(found.stdout).toMatch(/ms {2}s1 {3}s2 {3}s3/u);
    const out = path.join(folder, path.dirname(replay!.split(' ')[1]!));
    expect(readdirSync(out).sort()).toEqual([
      'history.jsonl',
      'page.html',
      'run.svg',
      'schedule.json',
      'trace.jsonl',
    ]);
    const page = readFileSync(path.join(out, 'page.html'), 'utf8');
    expect(page).toContain('"guards":[{');
    expect(page).toContain('"futures":{"of":1,"moments":');
    const replayed = await run(folder, ...replay!.split(' '), '--json');
    expect(replayed.code).toBe(1);
    const lines = replayed.stdout.trim().split('\n');
    expect(`${lines.slice(0, -1).join('\n')}\n`).toBe(
      readFileSync(path.join(out, 'trace.jsonl'), 'utf8'),
    );
    expect(parseJsonLines(replayed.stdout, traceSchema, 'again')).toHaveLength(lines.length);
    const result = JSON.parse(lines.at(-1)!);
    expect(found.stdout).toContain(result.violations[0].sentence);
  });

  it('writes histories that check reads', async () => {
    const folder = newFolder();
    const add = { client: 0, input: { type: 'add', value: 3 }, called: 1, outcome: 'done' };
    const exitCodeFor = async (output: number) => {
      const lines = `${JSON.stringify({ ...add, output, returned: 2 })}\n`;
      writeFileSync(path.join(folder, 'history.jsonl'), lines);
      return (await run(folder, 'check', 'history.jsonl', '--model', 'sum')).code;
    };
    expect([await exitCodeFor(3), await exitCodeFor(4)]).toEqual([0, 1]);
  });

  it('rejects bad input in one line with its location, with exit code 2', async () => {
    const folder = newFolder();
    writeFileSync(path.join(folder, 'bad.json'), '{\n"servers": 3,\n"windows": [{"at": 1}]}');
    const bad: readonly (readonly [string[], string])[] = [
      [['replay', 'bad.json'], 'bad.json, line 3: windows[0].dur is missing'],
      [['replay', 'none.json'], 'none.json: there is no such file'],
      [['simulate', '--schedule', 'bad.json'], 'bad.json, line 3'],
      [['merge', 'bad.json'], 'bad.json, line 1: ok is missing'],
      [['simulate', '--faults', 'rain'], '"rain" is not a kind of fault'],
      [['simulate', '--shard', '4/4'], 'Give the number of a part'],
    ];
    for (const [args, message] of sampleOf(bad, 2)) {
      const { code, stderr, stdout } = await run(folder, ...args);
      expect([code, stdout]).toEqual([2, '']);
      expect(stderr).toContain(message);
      expect(stderr.trim().split('\n')).toHaveLength(1);
    }
    expect(existsSync(path.join(folder, 'raftchart-failures'))).toBe(false);
  });
});

describe('raftchart simulate --groups', () => {
  it('searches the key-value service', async () => {
    const args = ['simulate', '--groups', '2', '--runs', '2', '--seed', '1', '--json'];
    const { code, stdout } = await run(newFolder(), ...args);
    expect(code).toBe(0);
    const { sometimes, scope } = JSON.parse(stdout);
    expect([scope.groups, sometimes['a history was strictly serializable']]).toEqual([2, 2]);
  });

  it('shrinks a violation, writes its page, and replays it', async () => {
    const folder = newFolder();
    const crash = { at: 1_500, dur: 100, group: 'main/2', fault: { kind: 'crash', server: 0 } };
    const load = ['APPEND a v1.', 'APPEND b v2.'].map((request, n) => ({
      at: 1_200 + 100 * n,
      client: 0,
      command: [request],
    }));
    const groups = ['main', 'main/2'];
    const schedule = { servers: 1, groups, forMs: 2_000, quietMs: 4_000, windows: [crash], load };
    writeFileSync(path.join(folder, 'down.json'), JSON.stringify(schedule));
    const args = ['simulate', '--schedule', 'down.json', '--runs', '1', '--seed', '1'];
    const found = await runWithBug(folder, ...args);
    expect([found.code, found.stderr.includes('raftchart:')]).toEqual([1, false]);
    const [, file] = /npx raftchart replay (\S+)/u.exec(found.stdout)!;
    const shrunk = JSON.parse(readFileSync(path.join(folder, file!), 'utf8'));
    expect([shrunk.windows.length, shrunk.load.length]).toEqual([0, 1]);
    const page = readFileSync(path.join(folder, path.dirname(file!), 'page.html'), 'utf8');
    expect(page).toContain('g2s1');
    const replayed = await runWithBug(folder, 'replay', file!);
    expect(replayed.code).toBe(1);
    expect(replayed.stdout).toContain(/^Broken at .*$/mu.exec(found.stdout)![0]);
  });
});

describe('raftchart replay', () => {
  it('draws a run up to an instant', async () => {
    const folder = newFolder();
    writeFileSync(path.join(folder, 'calm.json'), '{"servers": 3, "seed": 4}');
    const { code, stdout } = await run(
      folder,
      'replay',
      'calm.json',
      '--until',
      '300',
      '--lines',
      '3',
    );
    expect(code).toBe(0);
    const lines = stdout.split('\n');
    expect(lines[0]).toMatch(/ms {2}s1 {3}s2 {3}s3/u);
    expect(stdout).toContain('all invariants held; 300 virtual ms');
    expect(lines.filter((line) => /^ +\d+\.\d /u.test(line))).toHaveLength(3);
  });
});
