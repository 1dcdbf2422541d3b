import { describe, expect, it } from 'vitest';
import { quietPeriodMs } from './quietPeriod.js';

const oneByOne = { messagesInFlightMax: 1, entriesPerMessageMax: 1 };

describe('the quiet period', () => {
  it('is ten of the longest election timeouts', () => {
    expect(quietPeriodMs({})).toBe(4_000);
    expect(quietPeriodMs({ slowDisksMs: [30] })).toBe(4_000);
    expect(quietPeriodMs({ settings: oneByOne })).toBe(4_000);
  });

  it('is longer if entries reach a slow disk one at a time', () => {
    expect(quietPeriodMs({ slowDisksMs: [0, 30], settings: oneByOne })).toBe(16_000);
    const { messagesInFlightMax } = oneByOne;
    const small = { messagesInFlightMax, bytesPerMessageMax: 1 };
    expect(quietPeriodMs({ slowDisksMs: [30], settings: small })).toBe(16_000);
    expect(quietPeriodMs({ slowDisksMs: [30], segmentRecordsMax: 1 })).toBe(20_500);
    expect(quietPeriodMs({ slowDisksMs: [5], settings: oneByOne })).toBe(4_000);
    expect(quietPeriodMs({ slowDisksMs: [30], settings: { messagesInFlightMax } })).toBe(4_000);
  });

  it('suffices for a backlog that reaches very slow disks a few entries at a time', () => {
    const settings = { messagesInFlightMax: 3, entriesPerMessageMax: 1 };
    expect(quietPeriodMs({ slowDisksMs: [250], settings })).toBe(33_500);
    expect(quietPeriodMs({ slowDisksMs: [250], settings: oneByOne })).toBe(35_000);
    expect(quietPeriodMs({ slowDisksMs: [250] })).toBe(16_500);
  });

  it('is longer if votes are slow to save', () => {
    expect(quietPeriodMs({ slowDisksMs: [0, 150] })).toBe(11_500);
    const settings = { electionTimeoutMinMs: 40 };
    expect(quietPeriodMs({ slowDisksMs: [30], settings })).toBe(5_500);
    expect(quietPeriodMs({ slowDisksMs: [5], settings })).toBe(4_000);
    // With one record per segment, each write takes three fsyncs.
    expect(quietPeriodMs({ slowDisksMs: [5], settings, segmentRecordsMax: 1 })).toBe(4_750);
  });

  it('is zero if saving a vote takes longer than any server waits', () => {
    const settings = { electionTimeoutMinMs: 40 };
    expect(quietPeriodMs({ slowDisksMs: [30], settings, segmentRecordsMax: 1 })).toBe(0);
  });
});
