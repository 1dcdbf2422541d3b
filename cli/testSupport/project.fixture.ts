/** A user's project in a temporary folder, with this package and XState installed. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { TempWorkspace } from './commandRun.fixture.js';
import { testWorkspace } from './processes.fixture.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

export function projectWith(
  files: Readonly<Record<string, string>>,
  packages: readonly string[] = [],
): TempWorkspace {
  const workspace = testWorkspace();
  const modules = path.join(workspace.folder, 'node_modules');
  mkdirSync(modules);
  symlinkSync(root, path.join(modules, 'raftchart'));
  for (const name of ['xstate', 'vite', ...packages])
    symlinkSync(path.join(root, 'node_modules', name), path.join(modules, name));
  save(workspace, { 'package.json': '{ "type": "module" }', ...files });
  return workspace;
}

export function save({ folder }: TempWorkspace, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
    writeFileSync(path.join(folder, name), text);
  }
}
