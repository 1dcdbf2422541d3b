/** Tests the loader and the runner of mutants, with one mutant of each kind. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const command = fileURLToPath(new URL('../../.build/tools/mutants/mutants.js', import.meta.url));

function run(...options: string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [command, ...options], {
    encoding: 'utf8',
  });
  return { status, stdout, stderr };
}

describe('the mutants', () => {
  it('each match the built code exactly once', () => {
    const { status, stdout } = run('--check');
    expect(stdout).toMatch(/^\d+ mutants: each change matches exactly once\.\n$/u);
    expect(status).toBe(0);
  });

  it('are killed by the search, by a pinned schedule, and by a unit test', () => {
    const { status, stdout } = run('--fast', '--ids', 'B11,B16,B3,wire-count');
    const verdicts = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { id: string });
    // Mutants are judged concurrently, so the verdicts arrive in any order.
    expect(verdicts.sort((a, b) => (a.id < b.id ? -1 : 1))).toMatchObject([
      { id: 'B11', by: 'search', laws: ['Progress'] },
      { id: 'B16', by: 'pinned', laws: ['Leader Completeness'] },
      { id: 'B3', by: 'pinned', laws: ['Whole Recovery'] },
      { id: 'wire-count', by: 'unitTest', file: 'actors/wire/wire.test.ts' },
    ]);
    expect(status).toBe(0);
  });

  it.each([
    [['--ids', 'B999'], 'mutants: --ids: there is no mutant B999\n'],
    [['--seeds', '0'], 'mutants: --seeds: 0 is not a positive integer\n'],
  ])('are not run with %j', (options, message) => {
    const { status, stderr } = run(...options);
    expect(status).toBe(2);
    expect(stderr).toMatch(message);
  });
});
