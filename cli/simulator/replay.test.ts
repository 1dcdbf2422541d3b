import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { writePageFiles } from './replay.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-page-files-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const inFolder = (name: string) => path.join(folder, name);
const readOutput = (name: string) => readFileSync(inFolder(name), 'utf8');

const schedule = { servers: 3, forMs: 400, windows: [], load: [], deviations: [] };
const testCase = { schedule, seed: 1 };

describe('the page and the diagram of a run', () => {
  it('are written to the given paths, with the replay command', async () => {
    await writePageFiles(testCase, 'again', { html: inFolder('a.html'), svg: inFolder('a.svg') });
    expect(readOutput('a.html')).toContain('<code id="command">again</code>');
    expect(readOutput('a.html')).not.toContain('"futures"');
    expect(readOutput('a.svg')).toContain('All invariants held');
  });

  it('end at the time given by until', async () => {
    await writePageFiles(testCase, 'again', { svg: inFolder('b.svg'), until: 100 });
    expect(readOutput('b.svg')).toContain('seed 1, 100 virtual ms');
  });

  it('include the results of forks on request', slow, async () => {
    await writePageFiles(testCase, 'again', { html: inFolder('c.html'), futures: 1, until: 60 });
    expect(readOutput('c.html')).toContain('"futures":{"of":1,"moments":[{"at":0,"broken":0},');
  });

  it(
    'are refused in one line for an unwritable path, or futures without a page',
    slow,
    async () => {
      const writeWith = (options: object) => writePageFiles(testCase, 'again', options);
      await expect(writeWith({ futures: 3 })).rejects.toThrow('name a file for it with --html');
      const inMissingFolder = inFolder('away/a.html');
      await expect(writeWith({ html: inMissingFolder })).rejects.toThrow(
        `${inMissingFolder}: there is no such folder`,
      );
      await expect(writeWith({ svg: folder })).rejects.toMatchObject({
        message: `${folder}: it is a folder; name a file that can be written`,
        exitCode: 2,
      });
    },
  );
});
