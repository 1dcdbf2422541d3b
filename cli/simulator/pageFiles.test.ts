import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { writePageFiles } from './pageFiles.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-page-files-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const inFolder = (name: string) => path.join(folder, name);
const written = (name: string) => readFileSync(inFolder(name), 'utf8');

const schedule = { servers: 3, forMs: 400, windows: [], load: [], deviations: [] };
const one = { schedule, seed: 1 };

describe('the page and the diagram of a run', () => {
  it('are written to the given paths, with the replay command', async () => {
    await writePageFiles(one, 'again', { html: inFolder('a.html'), svg: inFolder('a.svg') });
    expect(written('a.html')).toContain('<code id="command">again</code>');
    expect(written('a.html')).not.toContain('"futures"');
    expect(written('a.svg')).toContain('All invariants held');
  });

  it('end at the time given by until', async () => {
    await writePageFiles(one, 'again', { svg: inFolder('b.svg'), until: 100 });
    expect(written('b.svg')).toContain('seed 1, 100 virtual ms');
  });

  it('include the results of forks on request', async () => {
    await writePageFiles(one, 'again', { html: inFolder('c.html'), futures: 1, until: 60 });
    expect(written('c.html')).toContain('"futures":{"of":1,"moments":[{"at":0,"broken":0},');
  });

  it('are refused in one line for an unwritable path, or futures without a page', async () => {
    const refused = (options: object) => writePageFiles(one, 'again', options);
    await expect(refused({ futures: 3 })).rejects.toThrow('name a file for it with --html');
    const away = inFolder('away/a.html');
    await expect(refused({ html: away })).rejects.toThrow(`${away}: there is no such folder`);
    await expect(refused({ svg: folder })).rejects.toMatchObject({
      message: `${folder}: it is a folder; name a file that can be written`,
      exitCode: 2,
    });
  });
});
