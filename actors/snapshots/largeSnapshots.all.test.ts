/** Tests the offsets of snapshots above 4 GiB, without storing that much. */
import { appendFileSync, mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import type { Message } from '../../machines/state/messages.js';
import type { ReadableFile } from '../store/disk.js';
import { nodeDisk } from '../store/nodeDisk.js';
import { ByteReader, ByteWriter } from '../wire/bytes.js';
import { decodeMessage, encodeMessage } from '../wire/wire.js';
import { FrameWriter, sectionCodes, snapshotFormat } from './snapshotFormat.js';

const offset = 2 ** 32 + 2 ** 31 + 5;
const common = { from: 'S2', atMs: 0, term: 1, sentMs: 0, offset };

it.each<Message>([
  {
    ...common,
    type: 'InstallSnapshotRequest',
    base: { index: 1, term: 1, stampMs: 1 },
    bytes: Uint8Array.of(1),
    isLast: true,
  },
  { ...common, type: 'InstallSnapshotResponse', baseIndex: 1, isInstalled: false },
])('$type carries the offset', (message) => {
  const writer = new ByteWriter();
  encodeMessage(writer, message);
  expect(decodeMessage(new ByteReader(writer.finish()), 'S2')).toEqual(message);
});

it('the last frame holds the length', () => {
  const [end] = Object.assign(new FrameWriter(), { bytesWritten: offset }).end(sectionCodes.end);
  expect(new ByteReader(end!.subarray(snapshotFormat.frameHeaderBytes)).u53()).toBe(offset);
});

it.skipIf(process.platform === 'win32')('a disk reads the end of a sparse file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'raftchart-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'sparse');
  appendFileSync(path, '');
  truncateSync(path, offset);
  appendFileSync(path, Uint8Array.of(1, 2));
  const file = await promisify<ReadableFile>((done) =>
    nodeDisk(folder).openToRead('sparse', done),
  )();
  const bytes = await promisify<Uint8Array>((done) => file.read(offset - 1, 10, done))();
  await new Promise<void>((resolve) => file.close(resolve));
  expect([file.length, ...bytes]).toEqual([offset + 2, 0, 1, 2]);
});
