/**
 * Runs every command of the README and the manual, page by page, in real shells and against real
 * clusters on the documented ports.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { mainPath } from '../../cli/testSupport/commandRun.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { triesAll } from '../../testSupport/sampling.js';
import { commandsOf, documentBlocks, outputPattern } from './documentBlocks.fixture.js';
import { ShellPage } from './shellPage.fixture.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const ports = [7001, 7101, 7300, 7301, 7401];

/** The expected output of some commands that lack a comment `# prints:`. */
const expectedOutputs: Readonly<Record<string, RegExp>> = {
  'redis-cli -p 7001 SET greeting hello': /^OK\n$/u,
  'redis-cli -p 7002 GET greeting': /^hello\n$/u,
  'redis-cli -p 7003 GET greeting': /^hello\n$/u,
  'raftchart get greeting': /^hello\n$/u,
  'npx raftchart get greeting': /^hello\n$/u,
  'npx raftchart get greeting --connect 127.0.0.1:7003': /^hello\n$/u,
  'npx raftchart diagram upload.ts --format mermaid': /upload_idle --> upload_sending : choose/u,
  'node shipOrder.js':
    /^order 7 is paid\nthe leader has stopped\nbooking a courier\norder 7 is shipped\n$/u,
};

/** Commands that query a cluster. They are retried, because an election may interrupt them. */
const queriesCluster =
  /^(?:redis-cli|curl) |\braftchart (?:actors|get|member|set|shards|snapshot|status|transfer)\b/u;

/** Returns a pattern for the abridged output on a page: its pieces, in their order. */
function outputOn(name: string): RegExp {
  const { text } = documentBlocks().find(
    ({ page, language }) => page === name && language === 'txt',
  )!;
  const escaped = text.replaceAll(/[$()*+.?[\\\]^{|}]/gu, '\\$&');
  return new RegExp(escaped.replaceAll(/\n|…/gu, '[^]*'), 'u');
}

/** Returns the words after `# prints:` for each command of a block that has such a comment. */
function documentedOutputs(text: string): readonly (string | undefined)[] {
  const lines = text.replaceAll('\\\n', '').split('\n');
  return lines
    .filter((line) => commandsOf(line).length > 0)
    .map((line) => line.split('# prints: ')[1]);
}

/** Commands that are expected to fail, with their error messages. */
const expectedErrors: Readonly<Record<string, RegExp>> = {
  'node examples/ownRaft/check.js --bug figure8': outputOn('README.md'),
  'node --test login.test.js':
    /ended with 1: [^]*after wrong → right → logOut → wrong → right: isIn is false/u,
  "npx raftchart lint 'src/**/*.ts'": outputOn('docs/2-guides/testing/lint.md'),
  'npx raftchart check stale.jsonl --model kv':
    /ended with 1: violated: Key "x": .* of client 1 from 3 to 4 ms returned null/u,
};

const allBlocks = documentBlocks();
const blocks = allBlocks.filter(({ language }) => language === 'sh');

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1' }, () => server.close(() => resolve(true)));
  });
}

describe('commands that are checked only', () => {
  const { scripts } = JSON.parse(readFileSync(`${root}package.json`, 'utf8')) as {
    readonly scripts: Readonly<Record<string, string>>;
  };
  const slowBlocks = blocks.filter(({ checkedOnly }) => checkedOnly !== undefined);
  const lines = slowBlocks.flatMap(({ text }) => commandsOf(text));
  const usesNpx = (line: string) => line.includes('npx ');
  const helps: Record<string, string> = {};

  it.each(lines.filter(usesNpx))('%s: the command has these flags', (line) => {
    const words = line.split(' raftchart ')[1]!.split(' ');
    const names = words.slice(0, words[0] === 'actors' ? 2 : 1);
    const command = names.join(' ');
    helps[command] ??= String(execFileSync(process.execPath, [mainPath, ...names, '--help']));
    for (const text of [`raftchart ${command}`, ...words.filter((word) => word.startsWith('--'))])
      expect(helps[command]).toContain(text);
  });

  it.each(lines.filter((line) => !usesNpx(line)))('%s: the npm script exists', (line) => {
    const [, name] = /^(?:\w+=\S+ )*npm (?:run )?(\S+)(?: -- .+)?$/u.exec(line)!;
    expect(Object.keys(scripts)).toContain(name);
  });
});

const runnableBlocks = blocks.filter(({ checkedOnly }) => checkedOnly === undefined);
const pages = new Set(runnableBlocks.map(({ page }) => page));

/** Guides that run in this order on one cluster, which replaces their own `raftchart start`. */
const sharedClusters = new Map(
  Object.entries({
    'raftchart start --http 127.0.0.1:7201': [
      'store/redis',
      'store/data-types',
      'store/scripts',
      'store/import',
      'operations/backup',
      'operations/monitoring',
      'operations/troubleshooting',
    ],
    'npx raftchart start --groups 3': ['store/transactions', 'store/sharding'],
  }).map(([start, guides]) => [start, guides.map((guide) => `docs/2-guides/${guide}.md`)]),
);
for (const guide of [...sharedClusters.values()].flat()) pages.delete(guide);

// Only Linux has the addresses 127.0.1.N by default.
for (const name of triesAll ? [...pages, ...sharedClusters.keys()] : ['README.md'])
  describe.runIf(process.platform === 'linux')(name, needs('redis-cli'), () => {
    let page: ShellPage | undefined;

    beforeAll(async () => {
      for (const port of ports) expect(await isFree(port), `port ${port} is free`).toBe(true);
      page = new ShellPage(name);
      if (name === 'README.md') page.checkOut();
      if (sharedClusters.has(name)) await page.type(name);
    });
    afterAll(() => page?.leave());

    const ownBlocks = (sharedClusters.get(name) ?? [name]).flatMap((own) =>
      allBlocks.filter((block) => block.page === own),
    );
    for (const block of ownBlocks) {
      const { location: place, text, file } = block;
      if (file !== undefined && ownBlocks.find((first) => first.file === file) !== block)
        it(`${place}: edit ${file}`, () => page!.edit(block));
      if (!runnableBlocks.includes(block)) continue;
      commandsOf(text).forEach((line, i, { length }) => {
        const shown = block.output && i === length - 1 ? outputPattern(block.output) : /^/u;
        if (sharedClusters.has(name) && name.includes(line.replace(/^npx /u, ''))) return;
        it(`${place}: ${line}`, async () => {
          const reader = page!;
          const expectedError = expectedErrors[line];
          if (expectedError !== undefined)
            return expect(reader.type(line)).rejects.toThrow(expectedError);
          const runAndCheck = async () => {
            const output = await reader.type(line);
            const documented = documentedOutputs(text)[i];
            if (documented === undefined) expect(output).toMatch(expectedOutputs[line] ?? shown);
            else expect(output.trim().replaceAll('\n', ' ')).toBe(documented);
          };
          return queriesCluster.test(line) ? eventually(runAndCheck) : runAndCheck();
        });
      });
    }
  });
