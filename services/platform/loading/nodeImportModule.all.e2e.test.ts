import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { mainPath } from '../../../cli/testSupport/commandRun.fixture.js';

const loader = path.resolve(
  mainPath,
  '../../../.build/services/platform/loading/nodeImportModule.js',
);

it.each([
  ['app.mjs', Buffer.from('\uFEFFexport default 7;', 'utf16le')],
  ['app.cjs', Buffer.from('\uFEFFmodule.exports = 7;', 'utf16le')],
  ['APP.MJS', Buffer.from('export default 7;')],
])('%s, as Windows saves it, loads without a warning', (name, bytes) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(path.join(folder, name), bytes);
  const program = `import('${pathToFileURL(loader).href}')
    .then(({ importModule }) => importModule('${name}'))
    .then((exports) => console.log(String(exports.default)))`;
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', program], {
    cwd: folder,
    encoding: 'utf8',
  });
  expect(stdout + stderr).toBe('7\n');
});

it('a module that never finishes loading is refused', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(
    path.join(folder, 'app.mjs'),
    'setInterval(() => {}, 9); await new Promise(() => {});',
  );
  // The program's timers run a thousand times as fast.
  const program = `const real = setTimeout;
    globalThis.setTimeout = (run, ms) => real(run, ms / 1000);
    import('${pathToFileURL(loader).href}')
      .then(({ importModule }) => importModule('app.mjs'))
      .catch((error) => { console.log(error.message); process.exit(); });
    setInterval(() => {}, 9);`;
  const { stdout } = spawnSync(process.execPath, ['-e', program], {
    cwd: folder,
    encoding: 'utf8',
  });
  expect(stdout).toContain('it does not finish loading within 60 s');
});
