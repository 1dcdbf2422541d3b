/** Runs the bank example as a user would, through the package's entry points. */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const folder = fileURLToPath(new URL('../../examples', import.meta.url));

describe('the bank', () => {
  it('passes under the test runner of Node', () => {
    const { NODE_OPTIONS: _, ...env } = process.env;
    const args = ['--test', 'bank/bankUnderNode.test.js'];
    const options = { cwd: folder, env, encoding: 'utf8' } as const;
    const { status, stdout } = spawnSync(process.execPath, args, options);
    expect(stdout).toContain('pass 1');
    expect(status).toBe(0);
  });
});
