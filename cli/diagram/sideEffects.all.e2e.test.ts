/** Tests that drawing a module has no side effects, with real files, processes and sockets. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { mainPath } from '../testSupport/commandRun.fixture.js';

const folder = fs.mkdtempSync(path.join(tmpdir(), 'raftchart-effects-'));
const at = (name: string) => path.join(folder, name);
let connections = 0;
const server = createServer((_, response) => response.end()).on('connection', () => connections++);
await once(server.listen(0, '127.0.0.1'), 'listening');
const { port } = server.address() as AddressInfo;
afterAll(() => {
  server.close();
  fs.rmSync(folder, { recursive: true, force: true });
});

function write(name: string, text: string): void {
  fs.mkdirSync(path.dirname(at(name)), { recursive: true });
  fs.writeFileSync(at(name), text);
}

function draw(...args: readonly string[]) {
  const command = [mainPath, 'diagram', ...args, '--format', 'mermaid'];
  return promisify(execFile)(process.execPath, command, { cwd: folder });
}

const effects = `import fs, { rmSync } from 'node:fs';
  import { writeFile } from 'node:fs/promises';
  import { execSync } from 'node:child_process';
  import http from 'node:http';
  import { Worker } from 'node:worker_threads';
  import * as x from 'xstate';
  rmSync('data/stock', { force: true });
  writeFile('data/promise', '');
  fs.openSync('data/open', 'a');
  fs.createWriteStream('data/stream').end();
  execSync('echo > data/process');
  new Worker('', { eval: true });
  setImmediate(() => fs.mkdirSync('data/later', { recursive: true }));
  process.once('exit', () => fs.writeFileSync('data/exit', ''));
  http.get('http://127.0.0.1:${port}');
  export const response = fetch('http://127.0.0.1:${port}/?secret');
  const create = x.createMachine;
  x.createActor(create({ entry: () => console.log('the actor runs') })).start();
  export const event = fs.readFileSync('event.txt', 'utf8');`;
const door = (event = 'event') => `import { createMachine } from 'xstate';
  export default createMachine({ initial: 'a', states: { a: { on: { [${event}]: 'a' } } } });`;

// The application has a copy of XState of its own.
const xstate = path.dirname(fileURLToPath(import.meta.resolve('xstate/package.json')));
fs.cpSync(xstate, at('node_modules/xstate'), { recursive: true });
write('event.txt', 'pull');
write('named.mjs', effects + door());
write('matched.ts', effects + door());
write('awaits.mjs', effects + door('await response.then(() => event)'));
write('node_modules/busy/package.json', '{ "type": "module", "main": "index.js" }');
write('node_modules/busy/index.js', effects);
write('package.ts', `import { event } from 'busy'; ${door()}`);

beforeEach(() => {
  fs.rmSync(at('data'), { recursive: true, force: true });
  write('data/stock', '');
});

describe('a module that is drawn', () => {
  it.each(['named.mjs', 'match*.ts', 'awaits.mjs', 'package.ts'])(
    'can only read: %s',
    async (source) => {
      const { stdout, stderr } = await draw(source);
      expect(stdout).toContain(': pull');
      expect([fs.readdirSync(at('data')), connections]).toEqual([['stock'], 0]);
      for (const operation of ['fs.rmSync(data/stock)', 'Worker', 'fetch', 'starting an actor'])
        expect(stderr).toContain(`blocked ${operation}`);
      expect(stderr).toContain(`blocked net.connect(127.0.0.1:${port})`);
      expect(stderr).not.toMatch(/the actor runs|secret/u);
    },
  );

  it('may replicate its machines, which causes no message', async () => {
    fs.symlinkSync(fileURLToPath(new URL('../..', import.meta.url)), at('node_modules/raftchart'));
    write(
      'served.ts',
      `import { replicate } from 'raftchart';
      import { createMachine } from 'xstate';
      const door = createMachine({ initial: 'a', states: { a: { on: { pull: 'a' } } } });
      export const machines = replicate({ door });`,
    );
    expect(await draw('served.ts')).toEqual({
      stdout: expect.stringContaining(': pull'),
      stderr: '',
    });
  });

  it('is selected by its syntax, and a function that nothing calls deletes nothing', async () => {
    write('src/note.ts', "console.log('it runs', 'createMachine({})'); // Coffee Machine (all)");
    write('src/cloud.ts', "console.log('it runs'); cloud.createMachine({ region: 'north' });");
    write(
      'src/build.ts',
      `import { createMachine } from 'xstate';
      function build() {
        const file = 'data/stock';
        require('fs').rmSync(file);
        return createMachine({ context: { file } });
      }`,
    );
    expect((await draw('src/*.ts')).stderr).toMatch(/^[^\n]*build.ts: blocked fs.rmSync.*\n$/u);
    expect(fs.readdirSync(at('data'))).toEqual(['stock']);
  });

  it('may call replicate without a note', async () => {
    fs.mkdirSync(at('app/node_modules'), { recursive: true });
    fs.symlinkSync(process.cwd(), at('app/node_modules/raftchart'));
    write(
      'app/replicated.mjs',
      `import { replicate } from 'raftchart';
      import { createMachine } from 'xstate';
      export const lamp = createMachine({ initial: 'off', states: { off: {} } });
      export default replicate({ lamp });`,
    );
    expect(await draw('app/replicated.mjs')).toMatchObject({
      stderr: '',
      stdout: expect.stringContaining('off'),
    });
  });

  it('has every effect with --allow-side-effects', async () => {
    const { stderr } = await draw('awaits.mjs', '--allow-side-effects');
    expect(fs.readdirSync(at('data')).sort().join()).toBe('exit,later,open,process,promise,stream');
    expect(connections).toBeGreaterThan(0);
    expect(stderr).toMatch(/^(?:the actor runs\n)+$/u);
  });
});

describe('the exit hooks of a module do not run', () => {
  write(
    'hooks.ts',
    `import fs from 'node:fs';
    import process from 'node:process';
    const cleanUp = () => { console.log('the hook runs'); fs.rmSync('data/stock'); };
    const emit = process.emit;
    process.emit = (key, ...rest) => key === 'exit' ? cleanUp() : emit.call(process, key, ...rest);
    for (const key of ['beforeExit', 'SIGTERM', 'disconnect', 'message']) process.on(key, cleanUp);
    ${door("'pull'")}`,
  );
  write('endless.ts', `console.log('watching'); for (;;); ${door()}`);

  it.each([
    ['lint hooks.ts', undefined],
    ['diagram diff hooks.ts hooks.ts --format dot', undefined],
    ['diagram hooks.ts --watch --out a.mmd', 'SIGTERM'],
    ['diagram hooks.ts --watch --out a.mmd', 'SIGKILL'],
    ['lint endless.ts', 'SIGTERM'],
  ] as const)('after %s, with the signal %s', async (args, signal) => {
    const child = spawn(process.execPath, [mainPath, ...args.split(' ')], { cwd: folder });
    let stderr = '';
    child.stderr.on('data', (data) => (stderr += data));
    // The loading process shares standard error, so this also waits for its end.
    const closed = once(child, 'close');
    if (signal !== undefined)
      await eventually(() => expect(stderr).toContain('watching')).finally(() =>
        child.kill(signal),
      );
    expect(await closed).toEqual(signal === undefined ? [0, null] : [null, signal]);
    expect(stderr).not.toContain('the hook runs');
    expect(fs.readdirSync(at('data'))).toEqual(['stock']);
  });
});
