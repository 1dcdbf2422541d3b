import { describe, expect, it } from 'vitest';
import { figure, tableLines } from './table.js';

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
    expect(figure(0.82345)).toBe('0.823');
    expect(figure(9.3)).toBe('9.30');
    expect(figure(123.4)).toBe('123');
    expect(figure(6100)).toBe('6 100');
    expect(figure(1_234_567.8)).toBe('1 234 568');
  });

  it('is a dash if it is not finite', () => {
    expect(figure(Number.NaN)).toBe('-');
    expect(figure(Number.POSITIVE_INFINITY)).toBe('-');
  });
});
