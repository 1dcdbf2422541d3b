/**
 * Extracts the code blocks of the manual for tests.
 *
 * A program whose first line is a comment such as `// order.js` is a file that the reader saves.
 * The other programs of its page can import it, and its commands can run it. An HTML comment before
 * a block configures its test, and holds no code:
 *
 * - `<!-- checked only: why -->`: the block is type-checked but not run
 * - `<!-- file: name -->`: the name under which the text tells the reader to save a JSON block, or
 *   the file that a `diff` block edits
 *
 * A `txt` block directly below a program or a command is its output, in which `…` stands for any
 * text. A program that connects to port 7300 gets a development server for its page's `machines`.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export interface Block {
  readonly page: string;
  /** The file and line of the opening fence. */
  readonly location: string;
  readonly language: string;
  readonly text: string;
  readonly file: string | undefined;
  /** The reason why the block is not run; undefined if it is run. */
  readonly checkedOnly: string | undefined;
  /** The text of the `txt` block directly below. */
  readonly output: string | undefined;
  /** Whether the block is a vitest test. */
  readonly isTest: boolean;
}

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Returns all blocks of the README and the manual that name a language. */
export function documentBlocks(): readonly Block[] {
  return ['README.md', ...manualPages()].flatMap((file) => blocksOf(file));
}

/** Returns the paths of the pages under `docs`, without the generated API reference. */
export function manualPages(): readonly string[] {
  return readdirSync(`${root}docs`, { recursive: true, encoding: 'utf8' })
    .map((name) => `docs/${name}`)
    .filter((name) => name.endsWith('.md') && !name.startsWith('docs/3-reference/api/'))
    .sort();
}

/** Returns the programs under `@example` in doc comments, which the API reference shows. */
export function apiExamples(): readonly Block[] {
  const search = ['grep', '-l', '^ \\* @example$', '--', '*.ts'];
  const files = execFileSync('git', search, { cwd: root, encoding: 'utf8' }).trim().split('\n');
  return files.flatMap((file) => {
    const uncommented = readFileSync(root + file, 'utf8').replaceAll(/^ \* ?/gmu, '');
    return blocksOf(file, uncommented).filter(({ text }) => text.startsWith('import '));
  });
}

const fileNameLine = /^\/\/ ([\w./-]+\.[cm]?[jt]sx?)\n/u;
const fencePattern = /(?:<!--\s*((?:(?!-->)[^])*)-->\n+)?```(\w+)\n([^]*?)\n```$/gmu;

function blocksOf(file: string, text = readFileSync(root + file, 'utf8')): readonly Block[] {
  return [...text.matchAll(fencePattern)].map((match) => {
    const [whole, comment = '', language, code] = match as unknown as [
      string,
      string?,
      ...string[],
    ];
    const fence = match.index + whole.indexOf('```');
    const line = text.slice(0, fence).split('\n').length;
    return {
      page: file,
      location: `${file}:${line}`,
      language: language!,
      text: code!,
      checkedOnly: directiveValue(comment, 'checked only:'),
      output: /^\n+```txt\n([^]*?)\n```/u.exec(text.slice(match.index + whole.length))?.[1],
      isTest: language === 'ts' && code!.includes("from 'vitest'"),
      file: (fileNameLine.exec(code!) ?? /file: (\S+)/u.exec(comment))?.[1],
    };
  });
}

function directiveValue(comment: string, directive: string): string | undefined {
  const index = comment.indexOf(directive);
  return index < 0 ? undefined : comment.slice(index + directive.length).trim();
}

/** Returns a program's documented output: the first word after each `console.log(...); //`. */
export function expectedOutput(text: string): readonly string[] {
  return [...text.matchAll(/console\.log\(.*\);? +\/\/ +([^\s:]+)/gu)].map(
    ([, directive]) => directive!,
  );
}

/** Returns a pattern for the whole text of a block's `output`. */
export function outputPattern(output: string): RegExp {
  const escaped = RegExp.escape(output);
  return new RegExp(`^${escaped.replaceAll('…', '[^]*')}\n$`, 'u');
}

/** Splits a shell block into commands, without comments and line continuations. */
export function commandsOf(text: string): readonly string[] {
  const lines = text.replaceAll(/\\\n\s*/gu, '').split('\n');
  return lines.map((line) => line.replace(/\s+#.*/u, '').trim()).filter((line) => line !== '');
}

/**
 * Returns each value or type that a text imports from the package, as `entry name`. An import that
 * does not list its names, such as a namespace or a dynamic import, has the name `*`.
 */
export function importsOf(text: string): readonly string[] {
  const pattern =
    /(?:\{([^{}]*)\}\s*from|\bfrom|\b(?:import|require)\()\s*['"](raftchart[\w/]*)['"]/gu;
  return [...text.matchAll(pattern)].flatMap(([, names = '*', entry]) =>
    [...names.matchAll(/(?:type )?(\w+|\*)(?: as \w+)?/gu)].map(([, name]) => `${entry} ${name}`),
  );
}
