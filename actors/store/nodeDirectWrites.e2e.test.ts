import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, afterEach, expect, it } from 'vitest';
import { ask } from '../../testing/contracts/ask.js';
import { DirectWrites, openDirectWrites } from './nodeDirectWrites.js';
import { NodeDiskFile } from './nodeDiskFile.js';

const folder = fs.mkdtempSync(join(tmpdir(), 'raftchart-direct-'));
const path = join(folder, 'log');
const real = { read: fs.read, write: fs.write };
afterAll(() => fs.rmSync(folder, { recursive: true }));
afterEach(() => replace(real));

function replace(functions: object): void {
  Object.assign(fs, functions);
  syncBuiltinESMExports();
}

const openDirect = (isBlank: boolean) =>
  new Promise<DirectWrites | undefined>((resolve) => openDirectWrites(path, isBlank, resolve));

/** On a file system without direct writes, the same blocks go through its cache. */
async function fileOf(content: Buffer, isBlank: boolean) {
  fs.writeFileSync(path, content);
  const direct =
    (await openDirect(isBlank)) ??
    new DirectWrites(fs.openSync(path, 'r+'), content.length, isBlank);
  const file = new NodeDiskFile(folder, 'log', fs.openSync(path, 'r+'), direct);
  return {
    write: (offset: number, bytes: Uint8Array) => ask((done) => file.write(offset, bytes, done)),
    close: () => ask((done) => file.close(done)),
  };
}

const write = fc.record({
  /** From the end of the one before. */
  skip: fc.constantFrom(0, 0, 0, 1, -1, -5_000, 9_000, -1_200_000, 300_000),
  length: fc.constantFrom(1, 100, 4_095, 4_096, 10_000, 300_000, 1_048_576, 1_100_000),
});

it('leaves a file as any writes would, wherever they go and whatever was there', async () => {
  const property = fc.asyncProperty(
    fc.constantFrom(100, 8_192, 20_000, 3 * 2 ** 20),
    fc.boolean(),
    fc.array(write, { maxLength: 12 }),
    async (size, isBlank, writes) => {
      let expected = Buffer.alloc(size, isBlank ? 0 : 'what was there before');
      const file = await fileOf(expected, isBlank);
      let end = 0;
      for (const [number, { skip, length }] of writes.entries()) {
        const [offset, bytes] = [Math.max(0, end + skip), Buffer.alloc(length, `write ${number}`)];
        end = offset + length;
        if (end > expected.length) expected = Buffer.concat([expected], end);
        expected.set(bytes, offset);
        await file.write(offset, bytes);
      }
      await file.close();
      expect(fs.readFileSync(path).equals(expected)).toBe(true);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 150 });
});

/** The next call answers so, and does nothing. */
function failOnce(name: 'read' | 'write', code: string | undefined): void {
  const fail = (...words: any[]) => {
    replace(real);
    words.at(-1)(code === undefined ? null : Object.assign(new Error(code), { code }), 512);
  };
  replace({ [name]: fail });
}

it.each([
  ['refuses such a write', 'write', 'EINVAL'],
  ['writes a part', 'write', undefined],
  ['refuses such a read', 'read', 'EINVAL'],
  ['reads a part', 'read', undefined],
] as const)('takes the usual way where the system %s', async (_, name, code) => {
  const file = await fileOf(Buffer.alloc(8_192, '.'), false);
  failOnce(name, code);
  await file.write(1, Buffer.from('ab'));
  await file.write(3, Buffer.from('c'));
  await file.close();
  expect(fs.readFileSync(path, 'latin1')).toBe('.abc'.padEnd(8_192, '.'));
});

it.each(['EIO', 'ENOSPC'])(
  'tells of %s, and slips those bytes into no later write',
  async (code) => {
    const file = await fileOf(Buffer.alloc(8_192, '.'), false);
    failOnce('write', code);
    await expect(file.write(1, Buffer.from('ab'))).rejects.toMatchObject({ code });
    await file.write(3, Buffer.from('c'));
    await file.close();
    expect(fs.readFileSync(path, 'latin1')).toBe('...c'.padEnd(8_192, '.'));
  },
);

const ext4AndXfs = [0xef53, 0x58465342];
const isFit = process.platform === 'linux' && ext4AndXfs.includes(fs.statfsSync(folder).type);

it.runIf(isFit)('is not refused by ext4 or XFS: its memory and blocks are aligned', async () => {
  fs.writeFileSync(path, Buffer.alloc(16_384));
  const direct = (await openDirect(false))!;
  const outcome = await new Promise((resolve) => {
    direct.write(4_000, Buffer.alloc(200, 1), resolve, () => resolve('the usual way'));
  });
  await new Promise<void>((resolve) => direct.close(resolve));
  expect(outcome).toBeNull();
});
