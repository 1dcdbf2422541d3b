import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { compiledModules, compiledModulesPlugin } from './compiledModules.js';

it('resolves a source to its compiled module, and leaves other imports alone', () => {
  const project = mkdtempSync(path.join(tmpdir(), 'dist (1)+'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  const compiled = path.join(project, '.build', 'log', 'entry.js');
  mkdirSync(path.dirname(compiled), { recursive: true });
  writeFileSync(compiled, '');
  const test = path.join(project, 'log', 'entry.test.ts');
  const resolved = (name: string) => compiledModulesPlugin(project).resolveId(name, test);
  expect(resolved('./entry.js')).toBe(compiled);
  expect(resolved('../log/entry.js')).toBe(compiled);
  for (const other of ['./history.fixture.js', 'vitest', 'node:fs']) {
    expect(resolved(other), other).toBeUndefined();
  }
  expect(compiled).toMatch(compiledModules(project));
  expect(test).not.toMatch(compiledModules(project));
});
