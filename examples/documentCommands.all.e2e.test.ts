/**
 * Every command of the README and the documents, as a reader types them: page by page, line by
 * line, in real shells, with a real cluster on the very ports that the documents name.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../properties/support/eventually.js';
import { triesAll } from '../properties/support/extent.js';
import { type Block, documentBlocks, linesOf } from './documentBlocks.fixture.js';
import { ShellPage } from './shellPage.fixture.js';

const root = fileURLToPath(new URL('..', import.meta.url));
const ports = [7001, 7101, 7301, 7401];

/** What a line must have printed, beyond ending well. */
const printed: Readonly<Record<string, RegExp>> = {
  'redis-cli -p 7001 SET greeting hello': /^OK\n$/u,
  'redis-cli -p 7002 GET greeting': /^hello\n$/u,
  'redis-cli -p 7003 GET greeting': /^hello\n$/u,
  'raftchart get greeting': /^hello\n$/u,
  'node client.js': /^1\n$/u,
};

/** What is asked of a cluster in a line, and asked again where an election came in between. */
const asksCluster = /^redis-cli |^raftchart (?:get|member|set|shards|snapshot|status|transfer)\b/u;

/** What a line must say where it cannot do what it says: there is nothing of that name. */
const refused: Readonly<Record<string, RegExp>> = {
  'raftchart recover --data ./left': /ended with 1: [^]*raftchart: nothing was changed/u,
  'raftchart mapreduce cancel 0a1b2c3d4e5f --cluster 127.0.0.1:7301':
    /ended with 1: raftchart: there is no job 0a1b2c3d4e5f: "mapreduce status" names/u,
};

const blocks = documentBlocks().filter(({ language }) => language === 'sh');
const pageOf = ({ place }: Block) => place.split(':')[0]!;

/** Why they cannot be typed here; undefined if they can. */
async function obstacle(): Promise<string | undefined> {
  if (process.platform !== 'linux') return 'only Linux has the addresses 127.0.1.N from the start';
  for (const port of ports) {
    if (!(await isFree(port))) return `something is heard at port ${port}: stop it`;
  }
  try {
    execFileSync('redis-cli', ['--version']);
    return undefined;
  } catch {
    return 'redis-cli is not installed';
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1' }, () => server.close(() => resolve(true)));
  });
}

describe('commands that take minutes', () => {
  const { scripts } = JSON.parse(readFileSync(`${root}package.json`, 'utf8')) as {
    readonly scripts: Readonly<Record<string, string>>;
  };
  const long = blocks.filter(({ checkedOnly }) => checkedOnly !== undefined);

  it.each(long.flatMap(({ text }) => linesOf(text)))('%s: there is such a one', (line) => {
    const [, name] = /^npm (?:run )?(\S+)(?: -- .+)?$/u.exec(line)!;
    expect(Object.keys(scripts)).toContain(name);
  });
});

const typed = blocks.filter(({ checkedOnly }) => checkedOnly === undefined);
const pages = new Set(typed.map(pageOf));
for (const name of triesAll ? pages : ['README.md'])
  describe(name, () => {
    let page: ShellPage | undefined;
    let reason: string | undefined;

    beforeAll(async () => {
      reason = await obstacle();
      if (reason !== undefined) return;
      page = new ShellPage();
      if (name === 'README.md') page.checkOut();
    });
    afterAll(() => page?.leave());

    for (const { place, text, beginsWith } of typed.filter((block) => pageOf(block) === name)) {
      const before = linesOf(beginsWith);
      linesOf(text).forEach((line, i) => {
        it(`${place}: ${line}`, async (test) => {
          if (page === undefined) return test.skip(reason);
          if (i === 0) for (const one of before) await page.type(one);
          const refusal = refused[line];
          if (refusal !== undefined) return expect(page.type(line)).rejects.toThrow(refusal);
          const reader = page;
          const ask = async () => expect(await reader.type(line)).toMatch(printed[line] ?? /^/u);
          return asksCluster.test(line) ? eventually(ask) : ask();
        });
      });
    }
  });
