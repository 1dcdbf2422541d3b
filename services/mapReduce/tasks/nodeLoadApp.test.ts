import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { loadApp } from './nodeLoadApp.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(folder, { recursive: true }));

function writeModule(name: string, text: string): string {
  const file = path.join(folder, name);
  writeFileSync(file, text);
  return file;
}

const members = 'map: () => {}, reduce: () => 7';

describe('an app', () => {
  it.each([
    [
      'as named functions',
      'named.mjs',
      'export const map = () => {}; export const reduce = () => 7;',
    ],
    ['as a default object', 'whole.mjs', `export default { ${members} };`],
    ['as CommonJS', 'common.cjs', `module.exports = { ${members} };`],
    [
      'as a default export compiled to CommonJS',
      'compiled.cjs',
      "Object.defineProperty(exports, '__esModule', { value: true });" +
        `exports.other = 1; exports.default = { ${members} };`,
    ],
  ])('is exported %s', async (_, name, text) => {
    const app = await loadApp(writeModule(name, text));
    expect(app.reduce('key', [])).toBe(7);
  });

  it.each([
    ['wordCount', 'the app wordCount takes no parameters, but got size'],
    ['grep', 'the app grep: unknown parameter size; expected pattern'],
  ])('that is built in rejects unknown parameters: %s', async (app, message) => {
    await expect(loadApp(app, { size: '1' })).rejects.toThrow(message);
  });

  it('is created with the parameters of the job', async () => {
    const text = `export default ({ answer }) => ({ map() {}, reduce: () => answer });`;
    const app = await loadApp(writeModule('made.mjs', text), { answer: 'yes' });
    expect(app.reduce('key', [])).toBe('yes');
  });

  it.each([
    ['export const reduce = 1;', 'it does not export a function named map'],
    ['export const map = () => {};', 'it does not export a function named reduce'],
    [
      `export default { ${members}, reads: 'pages' };`,
      "`reads` must be 'contents', 'chunks' or 'lines'",
    ],
  ])('is rejected if invalid: %s', async (text, reason) => {
    const file = writeModule(`none${text.length}.mjs`, text);
    await expect(loadApp(file)).rejects.toThrow(`${file} is not an app: ${reason}`);
  });
});
