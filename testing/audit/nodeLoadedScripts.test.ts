import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { transformWithOxc } from 'vite';
import { expect, it } from 'vitest';

// A thread of its own keeps this profiler apart from that of the test runner.
it('reads scripts without erasing block coverage, and without pausing', async () => {
  const source = readFileSync('testing/audit/nodeLoadedScripts.ts', 'utf8');
  const { code } = await transformWithOxc(source, 'scripts.ts');
  const program = `${code.replace('export ', '')}
    const profiler = new (require('node:inspector').Session)();
    profiler.connect();
    profiler.post('Profiler.enable');
    profiler.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
    const text = '(x) => { debugger; return x ? 1 : 2; }';
    const covered = require('node:vm').runInThisContext(text, { filename: 'user.js' });
    covered(true);
    loadedScripts();
    covered(true);
    profiler.post('Profiler.takePreciseCoverage', (_, { result }) => {
      const { scriptId, functions } = result.find(({ url }) => url === 'user.js');
      const isListed = loadedScripts().sourceOf(scriptId) === text;
      const { ranges } = functions.at(-1);
      const counts = ranges.map(({ count }) => count);
      require('node:worker_threads').parentPort.postMessage({ isListed, counts });
    });`;
  const [result] = await once(new Worker(program, { eval: true }), 'message');
  expect(result).toEqual({ isListed: true, counts: [2, 0] });
});
