/** Runs vitest on test files that hang, and checks that the run fails and names the culprit. */
import { symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TempWorkspace } from '../../cli/testSupport/commandRun.fixture.js';

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url));
const programsModule = JSON.stringify(pathOf('../../testSupport/programs.ts'));
const never = 'new Promise(() => {})';
const block = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)';

const files = {
  loop: `describe('a suite', () => { it('passes', () => {}); it('loops', () => { for (;;); }); });`,
  waiting: `it('waits', () => ${never});`,
  afterSkip: `it('skips', (test) => test.skip()); it('blocks', () => ${block});`,
  import: `await ${never};`,
  beforeAll: `describe('a suite', () => { beforeAll(() => ${block}); it('passes', () => {}); });`,
  afterAll: `afterAll(() => ${block}); it('passes', () => {});`,
  afterEach: `afterEach(() => ${block}); it('passes', () => {});`,
  programs: `
    import { needs, probe, skipRestWithout } from ${programsModule};
    it('runs', needs('sh', probe('a shell', ['sh', '-c', 'echo yes'], /yes/)), () => {});
    it.skip('is skipped for another reason', () => {});
    describe('a suite', needs('sh', 'no-such-program'), () => it('is skipped', () => ${never}));
    it('is too old', needs(probe('version 2', ['sh', '-c', 'echo 1'], /2/)), () => ${never});
    it('stops', (test) => { skipRestWithout(test, 'no-such-program'); return ${never}; });`,
};

const workspace = new TempWorkspace();
let output: string;
let exitStatus: unknown;

beforeAll(async () => {
  const write = (name: string, text: string) =>
    writeFileSync(path.join(workspace.folder, name), text);
  for (const [name, text] of Object.entries(files)) write(`${name}.test.js`, text);
  const test = {
    globals: true,
    isolate: false,
    maxWorkers: 4,
    testTimeout: 5_000,
    runner: pathOf('./watchdogRunner.ts'),
    reporters: ['default', pathOf('./summaryReporter.ts')],
  };
  write('vitest.config.mjs', `export default ${JSON.stringify({ test })};`);
  symlinkSync(pathOf('../../node_modules'), path.join(workspace.folder, 'node_modules'));
  const run = workspace.runScript(
    pathOf('../../node_modules/vitest/vitest.mjs'),
    'run',
    '--no-color',
  );
  exitStatus = await run.ended;
  output = run.output();
});

afterAll(() => workspace.remove());

describe('a run with tests that hang', () => {
  it('fails', () => expect(exitStatus, output).toBe(1));

  it.each([
    ['loop', 'the test loop.test.js > a suite > loops'],
    ['afterSkip', 'the test afterSkip.test.js > blocks'],
    ['import', 'the import of import.test.js'],
    ['beforeAll', 'a beforeAll hook of beforeAll.test.js > a suite'],
    ['afterAll', 'an afterAll hook of afterAll.test.js'],
    ['afterEach', 'the test afterEach.test.js > passes'],
  ])('names the step that vitest cannot time out: %s', (name, step) => {
    expect(output).toContain(` HANG  ${step} did not end within 7.5 s\n`);
    expect(output).toContain(` UNFINISHED ${name}.test.js\n`);
  });

  it('leaves a test that only waits to the timeout of vitest', () => {
    expect(output).toMatch(/FAIL +waiting\.test\.js > waits\nTestTimeoutError: Test timed out/u);
    expect(output).not.toMatch(/(?:HANG|UNFINISHED).*waiting/u);
  });
});

it('a run lists exactly the tests that it skipped for a missing program', () => {
  expect(output.match(/^ MISSING .*/gmu)).toEqual([
    ' MISSING no-such-program: programs.test.js > a suite > is skipped',
    ' MISSING version 2: programs.test.js > is too old',
    ' MISSING no-such-program: programs.test.js > stops',
  ]);
});

it('a run lists the tests that it skipped for another reason', () => {
  expect(output.match(/^ SKIPPED programs.*/gmu)).toEqual([
    ' SKIPPED programs.test.js > is skipped for another reason',
  ]);
});
