import { describe, expect, it } from 'vitest';
import { takenCountText, takenTextLengthMax } from './descriptions.js';

describe('takenText', () => {
  it('shows small counts exactly, and rounds large ones', () => {
    const texts = [0, true, 1, 9_999, 10_000, 9_999_999, 12_345_678].map((taken) =>
      takenCountText(taken as number | true),
    );
    expect(texts).toEqual(['never', 'taken', '1', '9999', '10k', '10000k', '12M']);
  });

  it('never exceeds takenLengthMax', () => {
    for (let taken = 1; taken < Number.MAX_SAFE_INTEGER; taken = taken * 3 + 1) {
      expect(takenCountText(taken).length).toBeLessThanOrEqual(takenTextLengthMax);
    }
  });
});
