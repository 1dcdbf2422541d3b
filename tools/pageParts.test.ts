import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runInNewContext, Script } from 'node:vm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { pageScript } from '../sim/page/pageParts.js';
import { pageParts } from './pageParts.js';

const browserFiles = readdirSync(fileURLToPath(new URL('../sim/page/browser', import.meta.url)));
const scriptNames = browserFiles.filter((name) => name.endsWith('.js'));
const styleNames = browserFiles.filter((name) => name.endsWith('.css'));

/** Bundles a folder that has the file names of `sim/page/browser`, and evaluates the result. */
function bundle(contentOf: (name: string) => string): { pageScript: string; pageStyle: string } {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-page-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(path.join(folder, 'sim/page/browser'), { recursive: true });
  for (const name of [...scriptNames, ...styleNames]) {
    writeFileSync(path.join(folder, 'sim/page/browser', name), contentOf(name));
  }
  const declarations = pageParts(folder, 'sim/page').replaceAll(/^export /gmu, '');
  return runInNewContext(`${declarations}; ({ pageScript, pageStyle })`);
}

describe('the bundle of the run page', () => {
  it('runs every script of the folder once, with page.js last', () => {
    const ran: string[] = [];
    runInNewContext(bundle((name) => `ran.push('${name}');\n`).pageScript, { ran });
    expect(ran.toSorted()).toEqual(scriptNames.toSorted());
    expect(ran.at(-1)).toBe('page.js');
  });

  it('contains every style sheet of the folder', () => {
    const { pageStyle } = bundle((name) => `/* ${name} */`);
    expect(pageStyle.split('\n').toSorted()).toEqual(
      styleNames.map((name) => `/* ${name} */`).toSorted(),
    );
  });

  it('lets a script use what it imports from another, and leaves strings intact', () => {
    const library = scriptNames.find((name) => name !== 'page.js')!;
    const text = 'export `a` "b" \\ c';
    const sources: Record<string, string> = {
      [library]: `export const text = ${JSON.stringify(text)};\nexport const id = (x) => x;`,
      'page.js': `import {\n  id,\n  text,\n} from './${library}';\nid(text);\n`,
    };
    expect(runInNewContext(bundle((name) => sources[name] ?? '').pageScript)).toBe(text);
  });

  it('compiles as one classic script, so no top-level constant is declared twice', () => {
    expect(() => new Script(pageScript)).not.toThrow();
  });
});
