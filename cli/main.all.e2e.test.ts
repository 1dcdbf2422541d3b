import path from 'node:path';
import process from 'node:process';
import { expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { createCluster } from '../actors/cluster.js';
import { backupToFile } from '../services/platform/operations/backup/nodeBackupFile.js';
import { replicate } from '../services/replicated/replicate.js';
import { mainPath } from './testSupport/commandRun.fixture.js';
import { outputOf } from './testSupport/processes.fixture.js';
import { projectWith } from './testSupport/project.fixture.js';

const openHandle = 'setInterval(() => {}, 60_000);';
const notice = /raftchart: exiting, although your module still has a timer.*\n/u;

it('`actors check` prints a long report and exits, although its module holds a timer', async () => {
  const project = projectWith({
    'm.mjs': `import { createMachine } from 'xstate'; ${openHandle}
      const context = Object.fromEntries(Array.from({ length: 4000 }, (_, n) => [n, 0]));
      export const order = createMachine({ context });`,
  });
  // The instance lacks the fields, but they are not new, so the deploy is allowed.
  const fields = Object.fromEntries(Array.from({ length: 4_000 }, (_, n) => [n, 0]));
  const context = ({ input }: any) => (input.key === 'a' ? {} : fields);
  const machines = replicate({ order: createMachine({ context }) });
  const cluster = await createCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  await machines.actor(cluster, 'order', 'a').start();
  await backupToFile(cluster, path.join(project.folder, 'backup'));
  const check = (file: string) =>
    project.run('actors', 'check', 'm.mjs', '--json', '--backup', file);
  const report = (await outputOf(check('backup'))).replace(notice, '');
  expect(JSON.parse(report).consequences).toHaveLength(4_000);
  expect(await outputOf(check('m.mjs'), 2)).toContain('not a raftchart backup');
});

it('MapReduce exits with a notice, although its app holds a timer', async () => {
  const project = projectWith({
    'in.txt': 'tea\n',
    'app.mjs': `${openHandle}
      export default () => ({ map: () => [['a', 1]], reduce: () => '2' });`,
  });
  const run = (line: string) =>
    outputOf(project.runLine(`"${process.execPath}" "${mainPath}" mapreduce ${line}`, {}));
  expect(await run('map --app ./app.mjs < in.txt 2> errors.txt')).toBe('a\t1\n');
  expect(await outputOf(project.runLine('cat errors.txt', {}))).toMatch(notice);
  expect(await run('run --app ./app.mjs --workers 1 --out out in.txt && cat out/*')).toMatch(
    /^a\s2$/mu,
  );
});

it('a filter waits for a write that follows its output closely', async () => {
  const project = projectWith({
    'app.mjs': `import { writeFileSync } from 'node:fs';
      const map = () => (setTimeout(() => writeFileSync('side.txt', 'kept'), 200), []);
      export default () => ({ map, reduce: () => '' });`,
  });
  const map = `"${process.execPath}" "${mainPath}" mapreduce map --app ./app.mjs`;
  expect(await outputOf(project.runLine(`echo tea | ${map} && cat side.txt`, {}))).toBe('kept');
});

it.skipIf(process.platform === 'win32').each([
  ['a file that takes all of it', 'HELP > out', 0, /^$/u],
  [
    'a file that takes only a part',
    'ulimit -f 1; HELP > out',
    1,
    /cannot write the output: EFBIG/u,
  ],
  ['a closed pipe', '{ HELP || echo failed >&2; } | true', 0, /^$/u],
])('a command reports the fate of its output into %s', async (_, line, exitCode, errors) => {
  const help = `"${process.execPath}" "${mainPath}" serve --help`;
  const run = projectWith({}).runLine(line.replace('HELP', help), {});
  expect(await outputOf(run, exitCode)).toMatch(errors);
});
