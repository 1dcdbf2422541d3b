import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TempWorkspace } from '../cli/testSupport/commandRun.fixture.js';

const root = fileURLToPath(new URL('..', import.meta.url));
/** Reading and checking the default libraries would take most of each build. */
const libraryOptions = { lib: ['es5'], skipLibCheck: true, types: [] };
const compilerOptions = {
  target: 'es2026',
  module: 'nodenext',
  ...libraryOptions,
  rootDir: '.',
  outDir: '.build',
  noCheck: true,
  incremental: true,
  tsBuildInfoFile: '.build/.tsbuildinfo',
};

const declarationOptions = { declaration: true, emitDeclarationOnly: true, noCheck: true };

let workplace: TempWorkspace;
const pathOf = (name: string) => path.join(workplace.folder, name);
const writeWord = (word: string) =>
  writeFileSync(pathOf('cli/word.ts'), `export const word: string = ${word};\n`);

/** Creates a minimal checkout: a program that prints a word, and a style sheet to bundle. */
beforeEach(() => {
  workplace = new TempWorkspace();
  mkdirSync(pathOf('cli'));
  mkdirSync(pathOf('node_modules'));
  mkdirSync(pathOf('sim'));
  for (const name of ['cli/raftchart.js', 'tools/buildCheckout.js']) {
    cpSync(path.join(root, name), pathOf(name));
  }
  writeFileSync(pathOf('sim/page.ts'), 'export const page = true;\n');
  writeFileSync(pathOf('sim/page.css'), '');
  symlinkSync(path.join(root, 'node_modules/typescript'), pathOf('node_modules/typescript'));
  writeFileSync(pathOf('package.json'), '{ "type": "module" }');
  writeFileSync(
    pathOf('tsconfig.build.json'),
    JSON.stringify({ compilerOptions, include: ['cli', 'tools', 'sim'] }),
  );
  writeFileSync(
    pathOf('tsconfig.declarations.json'),
    JSON.stringify({
      compilerOptions: { ...declarationOptions, ...libraryOptions, rootDir: '.', outDir: 'dist' },
      include: ['sim'],
    }),
  );
  writeFileSync(
    pathOf('tools/writeBundles.ts'),
    [
      "import { cpSync } from 'node:fs';",
      "cpSync('sim/page.css', 'dist/page.css');",
      "cpSync('.build/cli', 'dist/cli', { recursive: true });",
    ].join('\n'),
  );
  writeFileSync(
    pathOf('cli/main.ts'),
    [
      "import { word } from './word.js';",
      'declare const console: { log(word: string): void };',
      'console.log(word);',
    ].join('\n'),
  );
  writeWord("'one'");
});

afterEach(() => workplace.remove());

async function run() {
  const command = workplace.runScript(pathOf('cli/raftchart.js'));
  const exitCode = await command.ended;
  const { stdout, stderr } = command;
  return { exitCode, stdout, stderr };
}

const outputWithBuild = (word: string) => ({
  exitCode: 0,
  stdout: `${word}\n`,
  stderr: 'raftchart: building …\n',
});
const outputWithoutBuild = (word: string) => ({ exitCode: 0, stdout: `${word}\n`, stderr: '' });

describe('the command in a checkout', () => {
  it('builds before it runs and reports that, but only if a source has changed', async () => {
    expect(await run()).toEqual(outputWithBuild('one'));
    expect(await run()).toEqual(outputWithoutBuild('one'));
    writeWord("'two'");
    expect(await run()).toEqual(outputWithBuild('two'));
    expect(await run()).toEqual(outputWithoutBuild('two'));
  });

  it('runs nothing while the sources do not compile, on every attempt', async () => {
    await run();
    writeWord('(');
    for (let i = 0; i < 2; i++) {
      const { exitCode, stdout, stderr } = await run();
      expect({ exitCode, stdout }).toEqual({ exitCode: 1, stdout: '' });
      expect(stderr).toContain('cli/word.ts');
      expect(stderr).toContain('TS1109');
      expect(stderr).toMatch(/\nraftchart: the sources do not compile: nothing was built\n$/u);
    }
    writeWord("'three'");
    expect(await run()).toEqual(outputWithBuild('three'));
  });

  it('rebuilds if a file in dist was changed or removed', async () => {
    await run();
    rmSync(pathOf('dist'), { recursive: true });
    expect(await run()).toEqual(outputWithBuild('one'));
    writeFileSync(pathOf('dist/cli/word.js'), "export const word = 'forged';");
    expect(await run()).toEqual(outputWithBuild('one'));
    rmSync(pathOf('.build/cli/word.js'));
    expect(await run()).toEqual(outputWithBuild('one'));
    expect(await run()).toEqual(outputWithoutBuild('one'));
  });

  it('bundles again when a style sheet changes', async () => {
    const style = () => readFileSync(pathOf('dist/page.css'), 'utf8');
    await run();
    expect(style()).not.toContain('#changed');
    appendFileSync(pathOf('sim/page.css'), '\n#changed {}\n');
    expect(await run()).toEqual(outputWithBuild('one'));
    expect(style()).toContain('#changed');
    expect(await run()).toEqual(outputWithoutBuild('one'));
  });

  it('ignores the site, and the dependencies of a nested package', async () => {
    mkdirSync(pathOf('tools/site'));
    mkdirSync(pathOf('sim/node_modules'));
    await run();
    for (const name of ['tools/site/page.js', 'sim/node_modules/index.js']) {
      writeFileSync(pathOf(name), '');
    }
    expect(await run()).toEqual(outputWithoutBuild('one'));
  });

  it('notices a source that was removed', async () => {
    await run();
    rmSync(pathOf('cli/word.ts'));
    expect((await run()).stderr).toMatch(/Cannot find module .*word\.js/u);
  });

  it('keeps only the current module of a source that is renamed, and renamed back', async () => {
    await run();
    for (const [from, to] of [
      ['page', 'view'],
      ['view', 'page'],
    ]) {
      renameSync(pathOf(`sim/${from}.ts`), pathOf(`sim/${to}.ts`));
      expect(await run()).toEqual(outputWithBuild('one'));
      expect(readdirSync(pathOf('.build/sim'))).toEqual([`${to}.js`]);
    }
  });

  it('builds once for concurrent commands, which all run', async () => {
    const runs = await Promise.all([run(), run(), run()]);
    expect(runs.map(({ exitCode, stdout }) => [exitCode, stdout])).toEqual([
      [0, 'one\n'],
      [0, 'one\n'],
      [0, 'one\n'],
    ]);
    // On a busy machine, the other two also say that they are waiting.
    const messages = runs.map(({ stderr }) => stderr.replace(/^raftchart: waiting .*\n/u, ''));
    expect(messages.join('')).toBe('raftchart: building …\n');
  });

  it('ignores the lock of a build that was killed', async () => {
    writeFileSync(pathOf('node_modules/.raftchart-build'), '4194304');
    expect(await run()).toEqual(outputWithBuild('one'));
    expect(existsSync(pathOf('node_modules/.raftchart-build'))).toBe(false);
  });

  it('ignores an empty lock, which a build leaves if it is killed at once', async () => {
    writeFileSync(pathOf('node_modules/.raftchart-build'), '');
    utimesSync(pathOf('node_modules/.raftchart-build'), 0, 0);
    expect(await run()).toEqual(outputWithBuild('one'));
  });

  it('names the process whose build the tests wait for, and fails if it does not end', async () => {
    writeFileSync(pathOf('node_modules/.raftchart-build'), String(process.pid));
    cpSync(path.join(root, 'tools/buildForTests.js'), pathOf('tools/buildForTests.js'));
    const setup = `import build from './tools/buildForTests.js';
      build({ config: { testTimeout: 100 } });`;
    writeFileSync(pathOf('setup.js'), setup);
    const waiting = workplace.runScript('setup.js');
    expect(await waiting.ended).toBe(1);
    expect(waiting.stderr).toContain(`waiting for the build of process ${process.pid}`);
    expect(waiting.stderr).toContain('another build is running; if there is none, remove');
  });

  it('says what to do if the compiler is not installed', async () => {
    rmSync(pathOf('node_modules/typescript'));
    const { exitCode, stdout, stderr } = await run();
    expect({ exitCode, stdout }).toEqual({ exitCode: 1, stdout: '' });
    expect(stderr).toBe('raftchart: the compiler is not installed: run npm ci, then try again\n');
  });
});

describe('the script that follows an install in a checkout', () => {
  const { scripts } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
  const [, script, ...args] = (scripts.postprepare as string).split(' ');
  const prepare = () => workplace.runScript(pathOf(script!), ...args).ended;

  it('builds, so that the first command does not have to', async () => {
    expect(await prepare()).toBe(0);
    expect(await run()).toEqual(outputWithoutBuild('one'));
  });

  it('fails if the sources do not compile, rather than pack an empty package', async () => {
    writeWord('(');
    expect(await prepare()).toBe(1);
  });

  it('does nothing without development dependencies', async () => {
    rmSync(pathOf('node_modules/typescript'));
    expect(await prepare()).toBe(0);
    expect(existsSync(pathOf('dist'))).toBe(false);
  });
});

describe('the command in an installed package', () => {
  it('runs what was shipped, and builds nothing', async () => {
    await run();
    for (const name of [
      'tsconfig.build.json',
      'tools/buildCheckout.js',
      'cli/main.ts',
      'cli/word.ts',
    ]) {
      rmSync(pathOf(name));
    }
    expect(await run()).toEqual(outputWithoutBuild('one'));
  });

  it('also builds nothing if the sources were installed with it', async () => {
    await run();
    const installed = pathOf('node_modules/raftchart');
    for (const name of ['package.json', 'tsconfig.build.json', 'cli', '.build', 'dist', 'tools']) {
      cpSync(pathOf(name), path.join(installed, name), { recursive: true });
    }
    const command = workplace.runScript(path.join(installed, 'cli/raftchart.js'));
    expect(await command.ended).toBe(0);
    expect(command).toMatchObject({ stdout: 'one\n', stderr: '' });
  });

  it('is shipped with all that it needs', () => {
    const { files, bin } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
    expect(bin).toEqual({ raftchart: 'cli/raftchart.js' });
    expect(files).toContain('cli/raftchart.js');
    expect(files).toContain('dist');
  });
});
