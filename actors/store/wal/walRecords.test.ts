import { describe, expect, it } from 'vitest';
import { entry, nonZeroBytes } from '../../testSupport/walHistory.fixture.js';
import { ByteReader, ByteWriter } from '../../wire/bytes.js';
import {
  entryRecordBytes,
  smallRecordBytesMax,
  writeEntryRecord,
  writeKnownStoreRecord,
  writeVoteRecord,
} from './walRecords.js';
import { WalReplay } from './walReplay.js';

function writeAndReplay(write: (writer: ByteWriter) => void, group = 0): WalReplay {
  const writer = new ByteWriter();
  write(writer);
  const replay = new WalReplay(true, group);
  replay.read(new ByteReader(writer.finish()));
  return replay;
}

describe('records', () => {
  it('replay to the term, vote, entries and known stores', () => {
    const replay = writeAndReplay((writer) => {
      writeVoteRecord(writer, 9, 3, 's2');
      writeEntryRecord(writer, 9, entry(1, 2, nonZeroBytes(3)));
      writeKnownStoreRecord(writer, 9, 's3', 'store-3');
      writeEntryRecord(writer, 9, entry(2, 3, nonZeroBytes(4)));
      writeVoteRecord(writer, 9, 4, undefined);
    }, 9);
    expect([replay.currentTerm, replay.votedFor]).toEqual([4, undefined]);
    expect(replay.entries).toEqual([entry(1, 2, nonZeroBytes(3)), entry(2, 3, nonZeroBytes(4))]);
    expect([...replay.knownStores]).toEqual([['s3', 'store-3']]);
  });

  it('overwrite the log from the index of an entry on', () => {
    const replay = writeAndReplay((writer) => {
      for (const index of [1, 2, 3, 2])
        writeEntryRecord(writer, 0, entry(index, index, nonZeroBytes(1)));
    });
    expect(replay.entries.map(({ index }) => index)).toEqual([1, 2]);
  });

  it('are rejected if they leave a gap in the indexes', () => {
    for (const indexes of [[2], [1, 3], [0], [1, 2, 1, 3]])
      expect(() =>
        writeAndReplay((writer) => {
          for (const index of indexes)
            writeEntryRecord(writer, 0, entry(index, 1, nonZeroBytes(1)));
        }),
      ).toThrow(/entry \d cannot follow entry \d/);
  });

  it('are rejected if they have another group or an unknown kind', () => {
    expect(() => writeAndReplay((writer) => writeVoteRecord(writer, 1, 1, 's1'))).toThrow(
      /group 1/,
    );
    for (const kind of [0, 6, 255])
      expect(() =>
        writeAndReplay((writer) => {
          writer.u8(kind);
          writer.u32(0);
        }),
      ).toThrow(new RegExp(`code ${kind}`));
  });

  it('stay within their declared sizes', () => {
    const writer = new ByteWriter();
    const sample = entry(1, 1, nonZeroBytes(77));
    writeEntryRecord(writer, 0, sample);
    expect(writer.length).toBe(entryRecordBytes(sample));
    for (const write of [
      () => writeVoteRecord(writer, 0, Number.MAX_SAFE_INTEGER, '\u{10FFFF}'.repeat(64)),
      () => writeKnownStoreRecord(writer, 0, '\u{10FFFF}'.repeat(64), 'x'.repeat(200)),
    ]) {
      writer.reset();
      write();
      expect(writer.length).toBeLessThanOrEqual(smallRecordBytesMax);
    }
  });
});
