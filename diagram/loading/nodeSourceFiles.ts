/** Reads the files that can define machines: modules, Vue and Svelte components, and JSON. */
import { readFileSync } from 'node:fs';
import { decodeText } from '../../actors/basics/textEncoding.js';

export const modulePattern = /\.(?:[cm]?[jt]s|[jt]sx|vue|svelte)$/iu;

/** Matches a script with its attributes and code, or markup whose scripts belong to the page. */
const blockPattern = new RegExp(
  [
    /<!--.*?-->|\{@html\s*`[^`]*`/u,
    /<(?<tag>svelte:head|template|docs)[\s>].*?<\/\k<tag>\s*>/u,
    /<script(?<attributes>\s(?:"[^"]*"|'[^']*'|[^"'>])*)?(?<!\/)>(?<code>.*?)<\/script\s*>/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'dgisu',
);

export function isJson(file: string): boolean {
  return /\.json$/iu.test(file);
}

export function readSource(file: string): string {
  return decodeText(readFileSync(file));
}

export interface Script {
  readonly source: string;
  /** A name whose extension gives the language. */
  readonly filename: string;
}

/** Returns the code of a module. The scripts of a component are joined, and keep their lines. */
export function scriptOf(file: string, text: string): Script {
  if (!/\.(?:vue|svelte)$/iu.test(file)) return { source: text, filename: file };
  let [source, language, end] = ['', 'js', 0];
  for (const { groups, indices } of text.matchAll(blockPattern)) {
    const { attributes = '', code } = groups!;
    const [, type = 'module'] = /\stype\s*=\s*["']?([^\s"']+)/iu.exec(attributes) ?? [];
    if (code === undefined || !/module|script|babel|^ts$/iu.test(type)) continue;
    if (/=\s*["']?(?:text\/)?(?:ts|typescript)\b/iu.test(attributes)) language = 'ts';
    if (/=\s*["']?tsx\b/iu.test(attributes)) language = 'tsx';
    const [start] = indices!.groups!['code']!;
    source += `${text.slice(end, start).replaceAll(/.+/gu, '')};${code}`;
    end = start + code.length;
  }
  return { source, filename: `${file}.${language}` };
}

/** Whether a text in any language seems to hold a machine, outside its comments. */
export function seemsToHoldMachine(text: string): boolean {
  const code = text.replaceAll(/^[ \t]*(?:\/\/[^\r\n]*|\/\*.*?\*\/)/gmsu, '');
  // Code that converts charts has the same keys, but computes both of their values.
  const initial = /\bstates["']?\s*:\s*\{/u.test(code)
    ? /\binitial["']?\s*:(?!\s*string\b)/u
    : /\binitial["']?\s*:\s*(?:["'`{]|(?!(?:string|boolean|true|false)\b)[\w$.]+\s*(?:[,}]|$))/mu;
  const hasStart = initial.test(code) || /\btype["']?\s*:\s*["']parallel/u.test(code);
  const hasStates = /\bstates["']?\s*[:,}]/u.test(code);
  return (hasStart && hasStates) || (/\bcreateMachine\s*\(/u.test(code) && /xstate/iu.test(code));
}
