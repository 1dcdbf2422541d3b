import { describe, expect, it } from 'vitest';
import type { ByteRange } from '../job/jobPlan.js';
import { RecordAtHand } from './currentRecord.js';

function noted(): { record: RecordAtHand; notes: (ByteRange | undefined)[] } {
  const notes: (ByteRange | undefined)[] = [];
  return { record: new RecordAtHand((range) => notes.push(range)), notes };
}

describe('the record at hand', () => {
  it('is none before the first one, and after the last', () => {
    const { record } = noted();
    expect(record.range).toBeUndefined();
    record.take(0, 5);
    expect(record.range).toEqual({ from: 0, to: 5 });
    record.putDown();
    expect(record.range).toBeUndefined();
  });

  it('is the same when something else was done meanwhile', () => {
    const { record } = noted();
    record.take(5, 9);
    record.putDown();
    record.takeUp();
    expect(record.range).toEqual({ from: 5, to: 9 });
  });

  it('is none again where there was none before', () => {
    const { record } = noted();
    record.putDown();
    record.takeUp();
    expect(record.range).toBeUndefined();
    record.take(0, 5);
    record.letGo();
    record.putDown();
    record.takeUp();
    expect(record.range).toBeUndefined();
  });

  it('is noted with each change, and no more often', () => {
    const { record, notes } = noted();
    record.putDown();
    record.take(0, 5);
    record.putDown();
    record.putDown();
    record.takeUp();
    expect(notes).toEqual([{ from: 0, to: 5 }, undefined, { from: 0, to: 5 }]);
  });
});
