import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { resolveInputFiles } from './nodeInputFiles.js';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const splitBytes = 1_000;
const writeInput = (name: string, text: string | Uint8Array) => {
  const file = path.join(folder, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, text);
  return file;
};

describe('the input of a job', () => {
  it('keeps a few files separate', async () => {
    const names = [writeInput('a', 'four'), writeInput('b', '')];
    expect(await resolveInputFiles(names, { splitBytes })).toEqual([
      { name: names[0], bytes: 4 },
      { name: names[1], bytes: 0 },
    ]);
  });

  it('includes all non-hidden files of a folder', async () => {
    const names = [writeInput('a', ''), writeInput('b/c', '')];
    writeInput('.hidden', '');
    expect(await resolveInputFiles([folder], { splitBytes })).toEqual(
      names.map((name) => ({ name, bytes: 0 })),
    );
    mkdirSync(path.join(folder, 'empty'));
    const empty = resolveInputFiles([path.join(folder, 'empty')], { splitBytes });
    await expect(empty).rejects.toThrow('has no files in it');
  });

  it('skips names that start with an underscore, unless they are arguments', async () => {
    const [part, success] = [writeInput('part_0', ''), writeInput('_SUCCESS', '')];
    writeInput('_temporary/0/part_0', '');
    writeInput('day/_SUCCESS', '');
    const skipped: string[] = [];
    const onSkipped = (name: string) => void skipped.push(path.relative(folder, name));
    const files = await resolveInputFiles([folder, success], { splitBytes, onSkipped });
    expect(skipped).toEqual(['_SUCCESS', '_temporary', path.join('day', '_SUCCESS')]);
    expect(files.map(({ name }) => name)).toEqual([part, success]);
  });

  it('refuses an unsupported format, also inside gzip, but not a damaged file', async () => {
    const resolve = (name: string, bytes: Uint8Array) =>
      resolveInputFiles([writeInput(name, bytes)], { splitBytes });
    const zip = Buffer.from('PK\x03\x04');
    await expect(resolve('a', zip)).rejects.toThrow('a is a zip archive: extract it');
    await expect(resolve('b', gzipSync(zip))).rejects.toThrow('b is a zip archive: extract it');
    await expect(resolve('c.snappy', Buffer.from([0, 0, 0, 6]))).rejects.toThrow('block codec');
    await expect(resolve('d', gzipSync('text').subarray(0, -1))).resolves.toHaveLength(1);
  });

  it('makes one task of a compressed or encoded file of any size', async () => {
    const name = writeInput('a', Buffer.from(`\ufeff${'x'.repeat(splitBytes)}`, 'utf16le'));
    const part = { name, bytes: 2 * splitBytes + 2, isEncoded: true };
    const expected = [{ name: `${name} (decoded)`, bytes: splitBytes, parts: [part] }];
    expect(await resolveInputFiles([name], { splitBytes })).toEqual(expected);
  });

  it('combines many small files into fewer tasks, each file exactly once', slow, async () => {
    const names = Array.from({ length: 320 }, (_, index) => writeInput(`f${index}`, `${index}`));
    names.push(writeInput('large', 'x'.repeat(3 * splitBytes)));
    const files = await resolveInputFiles(names, { splitBytes });
    expect(files.length).toBeLessThan(names.length);
    expect(files.at(-1)).toEqual({ name: names.at(-1), bytes: 3 * splitBytes });
    const parts = files.flatMap((file) => file.parts ?? [file]);
    expect(parts.map(({ name }) => name)).toEqual(names);
    for (const { bytes } of files.slice(0, -1)) expect(bytes).toBeLessThanOrEqual(splitBytes);
  });
});
