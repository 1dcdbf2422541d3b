import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { ownLayouts } from '../../diagram/drawing/ownLayouts.js';
import { pipelineOf } from '../../diagram/testSupport/largeCharts.fixture.js';
import { slow } from '../../testSupport/sampling.js';
import { CliError } from '../cliError.js';
import { builtInCharts } from './builtInCharts.js';
import type { DiagramOptions } from './diagram.js';
import { diagramFormats } from './diagramNames.js';
import { drawDiagrams, drawWith } from './drawDiagrams.js';
import { ChartLoader } from './loading/chartLoader.js';

const loader = new ChartLoader();
afterAll(() => loader.close());

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-diagram-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, text?: string): string {
  const filePath = path.join(folder, name);
  if (text !== undefined) writeFileSync(filePath, text);
  return filePath;
}

/** Runs the command, and returns the content of its output file. */
async function runDiagram(name: string, options: Partial<DiagramOptions> = {}): Promise<string> {
  const out = file('out');
  await drawWith({ loader, note() {} }, [name], { theme: 'auto', format: 'svg', ...options, out });
  return readFileSync(out, 'utf8');
}

async function errorMessageOf(
  name: string,
  options: Partial<DiagramOptions> = {},
): Promise<string> {
  const error: unknown = await runDiagram(name, options).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(CliError);
  expect((error as CliError).exitCode).toBe(2);
  return (error as CliError).message;
}

const xstate = import.meta.resolve('xstate');
const importLine = `import { createMachine } from '${xstate}';\n`;
const machine = (id: string) => `createMachine({ id: '${id}', initial: 'a', states: { a: {} } })`;

describe('raftchart diagram', () => {
  it('draws rows for a shared target, unless all arrows are asked for', async () => {
    const source = file('pipeline.json', JSON.stringify(pipelineOf(11).config));
    expect(await runDiagram(source)).toContain('also from 10 states');
    expect(await runDiagram(source, { allArrows: true })).not.toContain('also from');
  });

  it.each(Object.keys(builtInCharts))('draws %s, with and without coverage', async (name) => {
    const coverage = file('none.json', '{}');
    expect(await runDiagram(name)).toContain('<svg');
    expect(await runDiagram(name, { coverage })).toContain('<svg');
  });

  it('ships no layouts beyond those of the built-in charts', () => {
    const charts = Object.values(builtInCharts).filter(({ isOverview }) => isOverview !== true);
    expect(Object.keys(ownLayouts)).toHaveLength(2 * charts.length);
  });

  it('writes a machine in every format', async () => {
    for (const format of diagramFormats.filter((name) => name !== 'png')) {
      expect(await runDiagram('client', { format })).toContain('opening');
    }
  });

  it('takes the format from the name of the file that it writes', async () => {
    const out = file('client.mmd');
    await drawDiagrams(['client'], { theme: 'auto', out });
    expect(readFileSync(out, 'utf8')).toMatch(/^stateDiagram-v2/);
    const error = await drawDiagrams(['client'], { theme: 'auto', out: file('a.b') }).catch(String);
    expect(error).toContain('add --format');
  });

  it('draws one role, as in the picture of that role alone', async () => {
    const theme = 'light';
    const [role, alone] = [
      await runDiagram('server', { role: 'leader', theme }),
      await runDiagram('leader', { theme }),
    ];
    const withoutTitle = (svg: string) => svg.replace(/<title>.*<\/title>/u, '');
    expect(withoutTitle(role)).toBe(withoutTitle(alone));
  });

  it('marks active states and untaken transitions', async () => {
    const result = {
      ok: true,
      seed: 1,
      runs: 1,
      scope: { runs: 1, shard: { index: 0, of: 1 } },
      virtualMs: 1,
      wallMs: 1,
      events: 1,
      digest: 'd',
      violations: [],
      broken: {},
      faults: {},
      sometimes: {},
      missed: [],
      transitions: { taken: 9, total: 10, untaken: ['serving: TransferLeadership line 1'] },
    };
    const coverage = file('result.json', JSON.stringify(result));
    const svg = await runDiagram('leader', { active: ['leader.serving'], coverage });
    expect(svg).toContain('<rect class="state active"');
    expect(svg.match(/>never</gu)).toHaveLength(1);
    expect(await errorMessageOf('lock', { coverage })).toContain('does not cover lock');
  });
});

describe('raftchart diagram of a file', () => {
  it('draws the default export, the only machine, or the one that is named', slow, async () => {
    const single = file(
      'one.mjs',
      `${importLine}export const one = ${machine('one')}; export const n = 1;`,
    );
    const two = `export const two = ${machine('two')}; export default ${machine('usual')};`;
    const several = file('several.mjs', importLine + two);
    expect(await runDiagram(single, { format: 'json' })).toContain('"id": "one"');
    expect(await runDiagram(several, { format: 'json' })).toContain('"id": "usual"');
    expect(await runDiagram(`${several}#two`, { format: 'json' })).toContain('"id": "two"');
  });

  it('explains each kind of bad input', async () => {
    const none = file('none.mjs', 'export const a = 1;');
    const two = `export const a = ${machine('a')}; export const b = ${machine('b')};`;
    const several = file('two.mjs', importLine + two);
    const broken = file('broken.mjs', 'throw new Error("no luck")');
    expect(await errorMessageOf('ledaer')).toContain('did you mean leader?');
    expect(await errorMessageOf(file('gone.mjs'))).toContain('there is no such file');
    expect(await errorMessageOf(folder)).toContain('it is a folder');
    expect(await errorMessageOf(file('a.txt', ''))).toContain('not a module');
    expect(await errorMessageOf(none)).toContain('it defines no XState machine');
    expect(await errorMessageOf(several)).toContain(`choose one of ${several}#a, ${several}#b`);
    expect(await errorMessageOf(`${several}#c`)).toContain('there is no machine c; it has a, b');
    expect(await errorMessageOf(`${none}#a`)).toContain('a is not an XState machine');
    expect(await errorMessageOf(broken)).toContain('it cannot be loaded: no luck');
    expect(await errorMessageOf('overview', { format: 'dot' })).toContain(
      'available only as --format svg',
    );
    expect(await errorMessageOf('server', { role: 'leadr' })).toContain(
      '--role: there is no top-level state leadr',
    );
    expect(await errorMessageOf('leader', { active: ['servin'] })).toContain(
      'did you mean serving?',
    );
  });

  it('reports the line of an error in a coverage file', async () => {
    const coverage = file('bad.json', '{\n"a: go line 1": "often"}');
    expect(await errorMessageOf('leader', { coverage })).toContain('bad.json, line 2: ');
    const others = file('others.json', '{ "x: y line 1": 2 }');
    const message = 'no transition of lock is listed; names look like "free: acquire line 1"';
    expect(await errorMessageOf('lock', { coverage: others })).toContain(message);
    const unclosed = file('unclosed.json', '{\n');
    expect(await errorMessageOf('leader', { coverage: unclosed })).toContain(
      'unclosed.json, line 2: ',
    );
    expect(await errorMessageOf('leader', { coverage: file('no.json') })).toContain('no such file');
  });
});
