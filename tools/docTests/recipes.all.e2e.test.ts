/** Runs the recipe examples as a user would, through the package's entry points. */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const folder = fileURLToPath(new URL('../../examples/recipes/', import.meta.url));

/** Runs a program, checks that it exits cleanly, and returns the lines of its output. */
function linesOf(program: string): readonly string[] {
  const { NODE_OPTIONS: _, ...env } = process.env;
  const options = { cwd: folder, env, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [program], options);
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  return stdout.trimEnd().split('\n');
}

const tokenIn = (line: string): number => Number(/\d+$/u.exec(line)![0]);

describe('the recipes', () => {
  it('fence a lock: the resource rejects a stalled holder', () => {
    const lines = linesOf('fencedLock.js');
    const [ann, bob] = [tokenIn(lines[0]!), tokenIn(lines[1]!)];
    expect(bob).toBeGreaterThan(ann);
    expect(lines).toEqual([
      `printer: page 1 of ann, with token ${ann}`,
      `printer: page 1 of bob, with token ${bob}`,
      'bob still has the lock',
      `printer: rejected "page 2 of ann", token ${ann} is older than ${bob}`,
      `printer: page 2 of bob, with token ${bob}`,
    ]);
  });

  it('run a job on one worker, and on the next when that one stops', () => {
    const lines = linesOf('electedCron.js');
    const leaders = lines.filter((line) => line.includes(' leads, with token '));
    expect(leaders).toHaveLength(2);
    expect(tokenIn(leaders[1]!)).toBeGreaterThan(tokenIn(leaders[0]!));
    const reports = lines.flatMap((line) => {
      const [, writer, tick, token] =
        /^(\w+) writes the report of (\S+), with token (\d+)$/u.exec(line) ?? [];
      return writer === undefined ? [] : [{ writer, tick, token: Number(token) }];
    });
    expect(reports.length).toBeGreaterThan(0);
    expect(new Set(reports.map(({ tick }) => tick)).size).toBe(reports.length);
    // Tokens increase, but may skip: a declined run also consumes one.
    const tokens = reports.map(({ token }) => token);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    const writers = new Set(reports.map(({ writer }) => writer));
    // Under CPU contention a leader may be shut down before it writes a report.
    expect(leaders.map((line) => line.split(' ')[0])).toEqual(expect.arrayContaining([...writers]));
  });

  it('lose no job when a worker stalls', () => {
    const lines = linesOf('../reference/workers.js');
    // If a commit outlasts Ann's short lease, she takes the job again under a higher token.
    const tokenOf = (start: string) =>
      Number(/ token (\d+)/u.exec(lines.find((line) => line.startsWith(start))!)![1]);
    const token = tokenOf('ann takes "fold no. 1"');
    expect(tokenOf('bob did "fold no. 1"')).toBeGreaterThan(token);
    expect(tokenOf('ann is rejected')).toBe(token);
    const done = lines.at(-1)!.match(/'[^']+'/gu)!;
    expect(done.sort()).toEqual(["'bind no. 3: 1'", "'fold no. 1: 1'", "'print no. 2: 1'"]);
  });
});
