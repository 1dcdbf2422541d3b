/** Tests the preloads with short scripts instead of servers. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const compiledFolder = new URL('../../../.build/bench/kill/cases/', import.meta.url);

/** Runs `script` as a module after a preload, and returns its stdout. */
async function run(preload: string, script: string): Promise<string> {
  const { href } = new URL(preload, compiledFolder);
  const args = [`--import=${href}`, '--input-type=module', '--eval', script];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  return stdout;
}

it('slow syncs delay fsync and O_DSYNC writes', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'raftchart-slow-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const printed = await run(
    'slowSyncs.js?ms=300',
    `import * as fs from 'node:fs';
    const { O_CREAT, O_DSYNC, O_RDWR } = fs.constants;
    fs.open(${JSON.stringify(join(folder, 'file'))}, O_CREAT | O_DSYNC | O_RDWR, (_, file) => {
      const beganMs = performance.now();
      const say = (what) => console.log(what, performance.now() - beganMs >= 299);
      fs.fsync(file, () => say('sync'));
      fs.write(file, Buffer.alloc(5), 0, 5, 0, (_, written) => say(written));
    });`,
  );
  expect(printed.trim().split('\n').sort()).toEqual(['5 true', 'sync true']);
});

it('a jumping clock is correct until a server listens, and then jumps', async () => {
  const printed = await run(
    'jumpingClock.js?ms=1',
    `import { createServer } from 'node:net';
    const isRight = () =>
      Math.abs(Date.now() - performance.timeOrigin - performance.now()) < 60_000;
    await new Promise((resolve) => setTimeout(resolve, 20));
    console.log(isRight());
    const server = createServer().listen(0, '127.0.0.1');
    while (isRight()) await new Promise((resolve) => setTimeout(resolve, 1));
    server.close();
    console.log('jumped');`,
  );
  expect(printed).toBe('true\njumped\n');
});
