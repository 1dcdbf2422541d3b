import { describe, expect, it } from 'vitest';
import { nodeDiskError } from './nodeDiskError.js';

const systemError = (code?: string) => Object.assign(new Error('as the system says it'), { code });

describe('nodeDiskError', () => {
  it('names the operation, the folder, the reason and the remedy', () => {
    const cause = systemError('EACCES');
    const error = nodeDiskError(cause, 'write', './data/s1');
    expect(error.message).toBe(
      'cannot write in ./data/s1: permission denied; choose another folder with --data',
    );
    expect([error.code, error.cause]).toEqual(['EACCES', cause]);
  });

  it('suggests a remedy for each common error code', () => {
    const patternByCode: Record<string, RegExp> = {
      EROFS: /read-only; choose another folder with --data$/,
      ENOSPC: /no space is left; make room/,
      EDQUOT: /quota is used up; make room/,
      EIO: /the disk failed; replace the disk/,
      EMFILE: /too many files are open; raise the limit/,
    };
    for (const [code, pattern] of Object.entries(patternByCode))
      expect(nodeDiskError(systemError(code), 'write', 'd').message).toMatch(pattern);
  });

  it('falls back to the system message for an unknown code', () => {
    for (const code of ['EWEIRD', undefined])
      expect(nodeDiskError(systemError(code), 'open log', 'd').message).toBe(
        'cannot open log in d: as the system says it; check that disk',
      );
  });
});
