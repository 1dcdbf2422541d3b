/** Checks the rules that keep the README and the user's part of the manual short and current. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { RejectionReason } from '../../actors/raftError.js';
import type { Actions } from '../../cli/actions.js';
import { program } from '../../cli/program.js';
import { isTemporary } from '../../services/replicated/model/rejection.js';
import { recommendedNames } from '../reference/commonNames.js';
import { documentBlocks, importsOf, manualPages } from './documentBlocks.fixture.js';

const textOf = (page: string) => readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8');
const userPages = manualPages().filter((page) => !page.startsWith('docs/internals/'));

it('the README has at most 150 lines', () => {
  expect(textOf('README.md').trimEnd().split('\n').length).toBeLessThanOrEqual(150);
});

it('the README, the manual and the help open with the summary of the package', () => {
  const { description } = JSON.parse(textOf('package.json')) as { description: string };
  for (const page of ['README.md', 'docs/README.md'])
    expect(textOf(page).split('\n\n')[1]!.replaceAll('\n', ' ')).toBe(description);
  expect(program('', {} as Actions).description()).toBe(description);
});

it('the README quotes the sources as they are, apart from comments and omissions', () => {
  const files = [
    'machines/follower.ts',
    'properties/electionSafety.test.ts',
    'actors/serverModel.test.ts',
    'examples/isolateLeader.js',
  ];
  const codeOf = (text: string) => text.replaceAll(/\/\/.*|\s/gu, '');
  const quotes = textOf('README.md').match(/(?<=^```javascript\n)[^`]+/gmu)!;
  expect(quotes).toHaveLength(files.length);
  for (const [i, file] of files.entries())
    for (const part of quotes[i]!.split(/\/\/ ….*/u))
      expect(codeOf(textOf(file))).toContain(codeOf(part));
});

describe('the user’s part of the manual', () => {
  it('names earlier releases and their levels only on the page about compatibility', () => {
    const namesOne = (page: string) => /\b0\.[1-3]\.0\b|feature level \d/u.test(textOf(page));
    expect(['README.md', ...userPages].filter(namesOne)).toEqual([
      'docs/3-reference/compatibility.md',
    ]);
  });
});

describe('an entry point', () => {
  const { exports } = JSON.parse(textOf('package.json')) as {
    readonly exports: Readonly<Record<string, string | { readonly default: string }>>;
  };
  const sources = Object.values(exports).flatMap((target) =>
    typeof target === 'string' ? [] : target.default.replace(/^\.\/dist\/(.*)js$/u, '$1ts'),
  );
  const exportsOf = (source: string) =>
    [...textOf(source).matchAll(/^export (type )?\{([^}]*)\} from '(.*)\.js';/gmu)].flatMap(
      ([, forAll, list, module]) =>
        [...list!.matchAll(/(type )?(?:\w+ as )?(\w+)/gu)].map(([, forOne, name]) => ({
          name: name!,
          isType: (forAll ?? forOne) !== undefined,
          file: posix.join(source, '..', `${module}.ts`),
        })),
    );
  const manual = ['README.md', ...userPages]
    .filter((page) => page !== 'docs/3-reference/options.md')
    .map(textOf)
    .join('\n');
  const spans = manual.replaceAll(/^```[^]*?^```$/gmu, '').match(/`[^`]+`/gu)!;
  // A span shows a name if it is that name, or if it calls it.
  const shown = new Set([
    ...importsOf(manual).map((line) => line.split(' ')[1]),
    ...spans.flatMap((span) => span.match(/(?<=^`)\w+(?=`$)|(?<![.\w])\w+(?=[(<])/gu) ?? []),
  ]);

  it.each(sources)('exports only errors, types and values that the manual shows: %s', (source) => {
    const hidden = exportsOf(source).filter(
      ({ name, isType, file }) =>
        !isType &&
        !shown.has(name) &&
        !new RegExp(`class ${name} extends \\w*Error\\b`, 'u').test(textOf(file)),
    );
    expect(hidden.map(({ name }) => name)).toEqual([]);
  });

  it('lists its names, unless they are those of another entry point', () => {
    const exportsAll = (source: string) =>
      /^export (?:type )?\* (?!from '\.\/\w+\.js')/mu.test(textOf(source));
    expect(sources.filter(exportsAll)).toEqual([]);
  });

  it('has no type whose name means another type in another entry point', () => {
    const types = sources.flatMap(exportsOf).filter(({ isType }) => isType);
    const clashing = types.filter((a) => types.some((b) => a.name === b.name && a.file !== b.file));
    expect(clashing).toEqual([]);
  });
});

describe('the page on errors', () => {
  const page = textOf('docs/2-guides/errors.md');
  const membersOf = (type: string): readonly string[] =>
    new RegExp(`type ${type} =[^;]+`, 'u')
      .exec(textOf('actors/raftError.ts'))![0]
      .match(/(?<=')\w+/gu)!;

  it('lists exactly the codes of the source', () => {
    const pattern = "'(RAFT|ACTIVITY|ASK|INSTANCE|MESSAGE|BACKUP)_[A-Z_]+'";
    const search = ['grep', '-ohE', pattern, '--', '*.ts', ':!*.*.ts'];
    const cwd = new URL('../..', import.meta.url);
    const used = execFileSync('git', search, { cwd, encoding: 'utf8' }).match(/\w+/gu)!;
    const declared = membersOf('RaftErrorCode').map((name) => `RAFT_${name}`);
    expect(new Set(page.match(/(?<=^\| `)[A-Z_]+/gmu))).toEqual(new Set([...used, ...declared]));
  });

  it('lists each reason with its outcome', () => {
    const rows = [...page.matchAll(/^\| `(\w+)` +\| `(done|notDone)`/gmu)];
    const reasons = membersOf('RejectionReason') as readonly RejectionReason[];
    expect(new Map(rows.map(([, reason, outcome]) => [reason, outcome]))).toEqual(
      new Map(reasons.map((reason) => [reason, isTemporary(reason) ? 'notDone' : 'done'])),
    );
  });
});

it('the comments of the manual hold only directives for its tests, and no code', () => {
  const comments = ['README.md', ...manualPages()].flatMap(
    (page) =>
      textOf(page)
        .replaceAll(/^```[^]*?^```$/gmu, '')
        .match(/<!--[^]*?-->/gu) ?? [],
  );
  const directive = /^<!-- (?:file: \S+|checked only: [\w ]+) -->$/u;
  expect(comments.filter((comment) => !directive.test(comment))).toEqual([]);
});

describe('the README, the quickstarts, the guides and the examples', () => {
  const listing = ['ls-files', '-co', '--exclude-standard', 'examples', ':!examples/reference'];
  const cwd = new URL('../..', import.meta.url);
  const examples = execFileSync('git', listing, { cwd, encoding: 'utf8' }).trim().split('\n');
  const programs = [
    ...documentBlocks().filter(({ page }) => !/^docs\/(?:3-reference|internals)\//u.test(page)),
    ...examples.map((page) => ({ page, text: textOf(page) })),
  ];

  it('import exactly the recommended names, which are at most 40', () => {
    const recommended = Object.entries(recommendedNames).flatMap(([entry, names]) =>
      names.split(' ').map((name) => `${entry} ${name}`),
    );
    expect(new Set(programs.flatMap(({ text }) => importsOf(text)))).toEqual(new Set(recommended));
    expect(recommended.length).toBeLessThanOrEqual(40);
  });

  it('use the functions for plain state machines only where that is the subject', () => {
    const isLowLevel = (name: string) => / (?:createServer|createClient|assertLaws)$/u.test(name);
    const users = programs.filter(({ text }) => importsOf(text).some(isLowLevel));
    expect(new Set(users.map(({ page }) => page))).toEqual(
      new Set([
        'docs/2-guides/actors/state-machines.md',
        'docs/2-guides/testing/simulator-api.md',
        'examples/bank/bankUnderNode.test.js',
        'examples/bank/bankUnderVitest.all.test.js',
      ]),
    );
  });

  it.each([
    ['import { type A,\n b as c } from "ENTRY"', ['A', 'b']],
    ['import * as all from "ENTRY"', ['*']],
    ['const { a } = await import("ENTRY")', ['*']],
  ])('cannot hide a name in %j', (text, names) => {
    expect(importsOf(text.replace('ENTRY', 'raftchart'))).toEqual(
      names.map((name) => `raftchart ${name}`),
    );
  });
});
