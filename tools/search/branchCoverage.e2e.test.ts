import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { countAt } from './branchCoverage.js';
import { branchesOf } from './branches.js';

const measured = `function f(n) {
  if (n < 0) return () => 1;
  if (n > 9) throw n;
  return n === 1 ? 'one' : n ?? 'none';
}
[-1, 1, 2, 2].map(f);`;

const program = `const session = new (require('node:inspector').Session)();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
require('node:vm').runInThisContext(${JSON.stringify(measured)}, 'measured');
session.post('Profiler.takePreciseCoverage', (_, { result }) =>
  console.log(JSON.stringify(result.find(({ url }) => url === 'measured').functions)));`;

it('reads the executions of each branch from the ranges that V8 reports', () => {
  const functions = JSON.parse(
    execFileSync(process.execPath, ['-e', program], { encoding: 'utf8' }),
  );
  const counts = branchesOf(measured).map(
    ({ start }) => `${measured.slice(start).split(/[\s;]/u)[0]} ${countAt(functions, start)}`,
  );
  expect(counts.join(', ')).toBe(
    "{ 4, return 1, 1 0, if 3, throw 0, return 3, 'one' 1, n 2, 'none' 0",
  );
});
