import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, afterEach, expect, it } from 'vitest';
import { resultOf } from '../../testing/contracts/contractHelpers.js';
import { needs } from '../../testSupport/programs.js';
import { slow } from '../../testSupport/sampling.js';
import { DirectWrites, openDirectWrites } from './nodeDirectWrites.js';
import { NodeDiskFile } from './nodeDiskFile.js';

const folder = fs.mkdtempSync(join(tmpdir(), 'raftchart-direct-'));
const path = join(folder, 'log');
const originalFs = { read: fs.read, write: fs.write };
afterAll(() => fs.rmSync(folder, { recursive: true }));
afterEach(() => patchFs(originalFs));

function patchFs(functions: object): void {
  Object.assign(fs, functions);
  syncBuiltinESMExports();
}

const openDirect = (isBlank: boolean) =>
  new Promise<DirectWrites | undefined>((resolve) => openDirectWrites(path, isBlank, resolve));

/** Falls back to a buffered descriptor if the file system does not support direct I/O. */
async function createFile(content: Buffer, isBlank: boolean) {
  fs.writeFileSync(path, content);
  const direct =
    (await openDirect(isBlank)) ??
    new DirectWrites(fs.openSync(path, 'r+'), content.length, isBlank);
  const file = new NodeDiskFile(folder, 'log', fs.openSync(path, 'r+'), direct);
  return {
    write: (offset: number, bytes: Uint8Array) =>
      resultOf((done) => file.write(offset, bytes, done)),
    close: () => resultOf((done) => file.close(done)),
  };
}

const writeArbitrary = fc.record({
  /** Distance from the end of the previous write. */
  skip: fc.constantFrom(0, 0, 0, 1, -1, -5_000, 9_000, -1_200_000, 300_000),
  length: fc.constantFrom(1, 100, 4_095, 4_096, 10_000, 300_000, 1_048_576, 1_100_000),
});

it(
  'produces the same file as ordinary writes, for any offsets and prior content',
  slow,
  async () => {
    const property = fc.property(
      fc.constantFrom(100, 8_192, 20_000, 3 * 2 ** 20),
      fc.boolean(),
      fc.array(writeArbitrary, { maxLength: 12 }),
      async (size, isBlank, writes) => {
        let expected = Buffer.alloc(size, isBlank ? 0 : 'what was there before');
        const file = await createFile(expected, isBlank);
        let end = 0;
        for (const [number, { skip, length }] of writes.entries()) {
          const [offset, bytes] = [
            Math.max(0, end + skip),
            Buffer.alloc(length, `write ${number}`),
          ];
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
  },
);

/** Makes the next call do nothing and report the error `code`, or else a short count. */
function failOnce(name: 'read' | 'write', code: string | undefined): void {
  const fail = (...args: any[]) => {
    patchFs(originalFs);
    args.at(-1)(code === undefined ? null : Object.assign(new Error(code), { code }), 512);
  };
  patchFs({ [name]: fail });
}

it.each([
  ['rejects a direct write', 'write', 'EINVAL'],
  ['does a short write', 'write', undefined],
  ['rejects a direct read', 'read', 'EINVAL'],
  ['does a short read', 'read', undefined],
] as const)('falls back to buffered I/O if the system %s', async (_, name, code) => {
  const file = await createFile(Buffer.alloc(8_192, '.'), false);
  failOnce(name, code);
  await file.write(1, Buffer.from('ab'));
  await file.write(3, Buffer.from('c'));
  await file.close();
  expect(fs.readFileSync(path, 'latin1')).toBe('.abc'.padEnd(8_192, '.'));
});

it.each(['EIO', 'ENOSPC'])(
  'reports %s, and keeps the failed bytes out of later writes',
  async (code) => {
    const file = await createFile(Buffer.alloc(8_192, '.'), false);
    failOnce('write', code);
    await expect(file.write(1, Buffer.from('ab'))).rejects.toMatchObject({ code });
    await file.write(3, Buffer.from('c'));
    await file.close();
    expect(fs.readFileSync(path, 'latin1')).toBe('...c'.padEnd(8_192, '.'));
  },
);

const ext4AndXfs = [0xef53, 0x58465342];
const supportsDirectIo =
  process.platform === 'linux' && ext4AndXfs.includes(fs.statfsSync(folder).type);
const directIo = needs({ name: 'ext4 or XFS', isInstalled: supportsDirectIo });

it('aligns memory and blocks as ext4 and XFS require', directIo, async () => {
  fs.writeFileSync(path, Buffer.alloc(16_384));
  const direct = (await openDirect(false))!;
  const outcome = await new Promise((resolve) => {
    direct.write(4_000, Buffer.alloc(200, 1), resolve, () => resolve('fell back'));
  });
  await new Promise<void>((resolve) => direct.close(resolve));
  expect(outcome).toBeNull();
});
