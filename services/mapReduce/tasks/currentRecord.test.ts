import { describe, expect, it } from 'vitest';
import type { ByteRange } from '../job/jobPlan.js';
import { CurrentRecord } from './currentRecord.js';

function noted(): { record: CurrentRecord; notes: (ByteRange | undefined)[] } {
  const notes: (ByteRange | undefined)[] = [];
  return { record: new CurrentRecord((range) => notes.push(range)), notes };
}

describe('the record at hand', () => {
  it('is none before the first one, and after the last', () => {
    const { record } = noted();
    expect(record.range).toBeUndefined();
    record.set(0, 5);
    expect(record.range).toEqual({ from: 0, to: 5 });
    record.suspend();
    expect(record.range).toBeUndefined();
  });

  it('is the same when something else was done meanwhile', () => {
    const { record } = noted();
    record.set(5, 9);
    record.suspend();
    record.resume();
    expect(record.range).toEqual({ from: 5, to: 9 });
  });

  it('is none again where there was none before', () => {
    const { record } = noted();
    record.suspend();
    record.resume();
    expect(record.range).toBeUndefined();
    record.set(0, 5);
    record.clear();
    record.suspend();
    record.resume();
    expect(record.range).toBeUndefined();
  });

  it('is noted with each change, and no more often', () => {
    const { record, notes } = noted();
    record.suspend();
    record.set(0, 5);
    record.suspend();
    record.suspend();
    record.resume();
    expect(notes).toEqual([{ from: 0, to: 5 }, undefined, { from: 0, to: 5 }]);
  });
});
