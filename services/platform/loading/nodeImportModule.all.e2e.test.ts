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
  ['app.mjs', Buffer.from('\uFEFFexport default 7;'), /^7\n$/u],
  ['APP.MJS', Buffer.from('export default 7;'), /extension ".MJS"/u],
  ['wide.mjs', Buffer.from('\uFEFFexport default 7;', 'utf16le'), /save it as UTF-8\n$/u],
  ['latin.mjs', Buffer.from('export default "ä";', 'latin1'), /save it as UTF-8\n$/u],
])('%s, as Windows saves it, loads or is refused with the remedy', (name, bytes, output) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(path.join(folder, name), bytes);
  const program = `import('${pathToFileURL(loader).href}')
    .then(({ importModule }) => importModule(require('node:path').resolve('${name}')))
    .then((exports) => console.log(String(exports.default)), (it) => console.log(it.message))`;
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', program], {
    cwd: folder,
    encoding: 'utf8',
  });
  expect(stdout + stderr).toMatch(output);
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
