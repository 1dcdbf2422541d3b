import { describe, expect, it } from 'vitest';
import { formatNumber, tableLines } from './table.js';

describe('a table', () => {
  it('aligns text left and numbers right', () => {
    expect(
      tableLines(
        ['system', 'operations/s'],
        [
          ['etcd', '6 100'],
          ['raftchart', '12 200'],
        ],
      ),
    ).toEqual([
      'system     operations/s',
      '---------  ------------',
      'etcd              6 100',
      'raftchart        12 200',
    ]);
  });
});

describe('a formatted number', () => {
  it('has three digits if it is small, and thousands separators if it is large', () => {
    expect(formatNumber(0.82345)).toBe('0.823');
    expect(formatNumber(9.3)).toBe('9.30');
    expect(formatNumber(123.4)).toBe('123');
    expect(formatNumber(6100)).toBe('6 100');
    expect(formatNumber(1_234_567.8)).toBe('1 234 568');
  });

  it('is a dash if it is not finite', () => {
    expect(formatNumber(Number.NaN)).toBe('-');
    expect(formatNumber(Number.POSITIVE_INFINITY)).toBe('-');
  });
});
