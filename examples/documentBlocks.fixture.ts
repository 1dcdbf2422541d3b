/**
 * The code blocks of the documents, for a test: what is in them, and what a comment in front of one
 * says of it:
 *
 * - `<!-- checked only: why -->`: it is not run, but the types of TypeScript have to fit
 * - `<!-- begins with: code -->`: what a reader has in mind already, put in front of it; on a line
 *   of its own where both are said
 * - `<!-- file: name -->`: what a reader calls the file that it is saved in
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export interface Block {
  /** File and line of its fence. */
  readonly place: string;
  readonly language: string;
  readonly text: string;
  readonly beginsWith: string;
  readonly file: string | undefined;
  /** Why it is not run, if it is not. */
  readonly checkedOnly: string | undefined;
  /** Whether it is a test itself. */
  readonly isTest: boolean;
}

const root = fileURLToPath(new URL('..', import.meta.url));

/** All blocks of the README and of the documents that have a language. */
export function documentBlocks(): readonly Block[] {
  const pages = readdirSync(`${root}docs`).filter((name) => name.endsWith('.md'));
  return ['README.md', ...pages.map((name) => `docs/${name}`)].flatMap((file) => blocksOf(file));
}

const fenced = /(?:<!--\s*([^]*?)-->\n+)?```(\w+)\n([^]*?)\n```$/gmu;

function blocksOf(file: string): readonly Block[] {
  const text = readFileSync(root + file, 'utf8');
  return [...text.matchAll(fenced)].map((match) => {
    const [whole, comment = '', language, code] = match as unknown as [
      string,
      string?,
      ...string[],
    ];
    const fence = match.index + whole.indexOf('```');
    const line = text.slice(0, fence).split('\n').length;
    return {
      place: `${file}:${line}`,
      language: language!,
      text: code!,
      beginsWith: after(comment, 'begins with:') ?? '',
      checkedOnly: after(comment, 'checked only:'),
      isTest: language === 'ts' && code!.includes("from 'vitest'"),
      file: /file: (\S+)/u.exec(comment)?.[1],
    };
  });
}

function after(comment: string, word: string): string | undefined {
  const at = comment.indexOf(word);
  return at < 0 ? undefined : comment.slice(at + word.length).trim();
}

/** What a program says that it prints: the first word after each `console.log(...); //`. */
export function promisedWords(text: string): readonly string[] {
  return [...text.matchAll(/console\.log\(.*\);? +\/\/ +([^\s:]+)/gu)].map(([, word]) => word!);
}

/** The lines of a shell block, as a shell takes them one after the other. */
export function linesOf(text: string): readonly string[] {
  const lines = text.replaceAll(/\\\n\s*/gu, '').split('\n');
  return lines.map((line) => line.replace(/\s+#.*/u, '').trim()).filter((line) => line !== '');
}
