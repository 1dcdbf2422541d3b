/** No machine of the project is without tests out of its own chart. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const textOf = (path: string) => readFileSync(join(root, path), 'utf8');

function sourcesIn(folder: string): readonly string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return sourcesIn(path);
    return /(?<!\.(test|contract|fixture))\.ts$/u.test(path) ? [path] : [];
  });
}

it('tests every machine that ships from its own chart', () => {
  const made = ['machines', 'services']
    .flatMap(sourcesIn)
    .filter((path) => textOf(path).includes('createMachine('));
  const tests = readdirSync(join(root, 'testing')).filter((name) =>
    /^our.*\.test\.ts$/u.test(name),
  );
  const text = tests.map((name) => textOf(`testing/${name}`)).join('\n');
  const untested = made.filter((path) => !text.includes(`'../${path.replace(/\.ts$/u, '.js')}'`));
  // It makes copies of the machines of others.
  expect(untested).toEqual(['machines/xstateInternals.ts']);
});
