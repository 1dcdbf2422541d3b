/** Tests which entry of a stopped server's folder is skipped, and what replaces it. */
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import { bootstrapServer } from '../bootstrap.js';
import { walStore } from '../store/wal/walStore.js';
import { surveyFolder } from './inspectDataFolder.js';
import { skipEntry, validateSkip } from './skipEntry.js';

const skip = promisify(skipEntry);
const survey = async (disk: SectorDisk) => (await promisify(surveyFolder)(disk))!;
const emptyDisk = () => new SectorDisk((_kind, _file, run) => run(), 'data');

/** Returns a folder with the configuration, a command, a session's command and two ticks. */
async function createFolder() {
  const disk = emptyDisk();
  const store = walStore({ disk, segmentBytes: 4096 });
  await bootstrapServer({ id: 'a', cluster: 'c', servers: { a: 'a:1', b: 'b:1' }, store });
  const command = proposal('command', Uint8Array.of(1));
  const entries = [
    command,
    { ...command, sessionId: 7, sequence: 1 },
    proposal('tick'),
    proposal('tick'),
  ].map((entry, n) => ({ ...entry, index: n + 2, term: 2, stampMs: 9 }));
  store.open(() => {});
  store.append({ number: 1, currentTerm: 2, votedFor: 'a', isVote: true, entries });
  store.committed!(4);
  store.close(() => {});
  return disk;
}

it.each([
  [2, 'tick', 0],
  [3, 'closeSession', 7],
] as const)(
  'replaces only entry %i, by a %s, however often it is asked',
  async (index, kind, sessionId) => {
    const disk = await createFolder();
    const before = await survey(disk);
    await skip(disk, index);
    await skip(disk, index);
    const { entries, identity } = await survey(disk);
    expect(entries).toEqual(
      before.entries.with(index - 1, { ...proposal(kind), sessionId, index, term: 2, stampMs: 9 }),
    );
    expect(identity.skipped).toEqual([{ index, term: 2, members: ['a', 'b'] }]);
  },
);

it('changes no entry of a server that lags behind the command', async () => {
  const disk = await createFolder();
  const { entries } = await survey(disk);
  await skip(disk, 5);
  await skip(disk, 6);
  expect(await survey(disk)).toMatchObject({
    entries,
    identity: {
      skipped: [
        { index: 5, term: 0 },
        { index: 6, term: 0 },
      ],
    },
  });
});

it('refuses a committed entry of the protocol, an empty folder and a damaged one', async () => {
  const disk = await createFolder();
  await expect(skip(disk, 4)).rejects.toThrow('only commands can be skipped');
  expect((await survey(disk)).identity.skipped).toBeUndefined();
  await expect(skip(emptyDisk(), 2)).rejects.toThrow('data holds no server');
  disk.remove('wal-0000000001.log', () => {});
  await expect(skip(disk, 2)).rejects.toMatchObject({ code: 'RAFT_STORE_DAMAGED' });
});

it('refuses a folder whose snapshot is damaged, and names the file', async () => {
  const disk = await createFolder();
  const store = walStore({ disk, segmentBytes: 4096 });
  store.open(() => {});
  store.createSnapshot({ index: 2, term: 2, stampMs: 9 }, (_, writer) =>
    writer.write(new Uint8Array(100), () => writer.commit(() => store.close(() => {}))),
  );
  await expect(skip(disk, 3)).rejects.toMatchObject({
    code: 'RAFT_STORE_DAMAGED',
    file: expect.stringContaining('data/snap'),
  });
});

it('refuses an entry in the snapshot and a 201st entry, unless it is skipped already', async () => {
  const folder = { ...(await survey(await createFolder())), snapshotIndex: 2 };
  expect(validateSkip(folder, 2)).toContain('its snapshot includes the result');
  expect(validateSkip(folder, 3)).toBeUndefined();
  const skipped = Array.from({ length: 200 }, (_, index) => ({ index, term: 2, members: [] }));
  const full = { ...folder, identity: { ...folder.identity, skipped } };
  expect(validateSkip(full, 300)).toContain('the limit');
  expect(validateSkip(full, 2)).toBeUndefined();
});
