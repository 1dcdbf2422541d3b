/**
 * Reads the source text of an inline function, to label it in a diagram. The text is what the
 * engine runs, so a compiler may have changed it. No function is called.
 *
 * It only separates code from literals and comments, because a parser of TypeScript would add
 * 300 kB to a browser's bundle. Limit: a regular expression directly after `)` counts as code.
 */
import { withoutMiddle } from './drawing/textLayout.js';

/** The numbers of characters that a short form keeps of a long text's start and end. */
const [startLength, endLength] = [30, 17];

const quoted = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"/su;
const template = /`(?:\\.|\$\{(?:[^{}]|\{[^{}]*\})*\}|[^`\\])*`/su;
const regExp =
  /\/(?<=(?:[(,=:[!&|?;{>]|\breturn)\s*.)(?!\*)(?:\\.|\[(?:\\.|[^\]\\])*\]|[^/\\[\n])+\//u;
const literals = new RegExp(`${quoted.source}|${template.source}|${regExp.source}`, 'gsu');
const gap = /(?:\s|\/\*.*?\*\/|(?<!\\)\/\/[^\n]*)+/su;
/** Matches a literal (group 1), or a run of comments and white space. */
const literalsAndGaps = new RegExp(`(${literals.source})|${gap.source}`, 'gsu');

/** Matches the namespace that Vite, Babel or TypeScript puts before an imported name. */
const importNamespace = String.raw`(?:__vi\w+_import_\d+__|_[a-zA-Z]\w*|\w+_\d+|import_\w+)`;
const importedCall = new RegExp(String.raw`\(0, ?${importNamespace}\.([\w$]+)\)(?=\()`, 'gu');
const importedValue = /(?<![\w$.])__vi\w+_import_\d+__\./gu;

/** The loader of charts starts each function that it rewrites with the original source. */
const originalSource = /void "raftchart-source:([^"]*)"/u;

/** Returns a function's source on one line, without comments. */
export function sourceOf(inlineFunction: object): string {
  const text = Function.prototype.toString.call(inlineFunction);
  const [, encoded] = originalSource.exec(text) ?? [];
  return (encoded === undefined ? text : decodeURIComponent(encoded))
    .replace(literalsAndGaps, (_gap, literal?: string) => literal ?? ' ')
    .replace(importedCall, '$1')
    .replace(importedValue, '');
}

/** Fills the literals of a source with quotes, so that their text is not taken for code. */
export function withoutLiterals(source: string): string {
  return source.replace(literals, (literal) => "'".repeat(literal.length));
}

/**
 * Returns a function's body on one line: `context.level > 9` for `({ context }) => context.level >
 * 9`. A body that only returns a value is reduced to that value, with `…` for any declarations
 * before it. Returns undefined for a native or bound function.
 */
function bodyOf(inlineFunction: object): string | undefined {
  const source = sourceOf(inlineFunction);
  const body = source.slice(bodyStart(withoutLiterals(source))).trim();
  const statements = /^\{ ?(.*?);? ?\}$/su.exec(body)?.[1] ?? body;
  if (statements === '' || statements === '[native code]') return undefined;
  const [before, after, ...others] = withoutLiterals(statements).split(/\breturn\b ?/u);
  if (after === undefined || others.length > 0) return statements;
  const returned = statements.slice(statements.length - after.length);
  if (before === '') return returned;
  return /^(?:(?:const|let|var)\b[^;]*; ?)+$/u.test(before!) ? `… ${returned}` : statements;
}

/** Returns the offset of the body, which follows the parameters and any arrow. */
function bodyStart(source: string): number {
  let depth = 0;
  for (const { 0: token, index } of source.matchAll(/=>|[(){]/gu)) {
    if (token === '(') depth++;
    else if (token === ')') depth--;
    else if (depth === 0) return token === '{' ? index : index + token.length;
  }
  return 0;
}

/** Returns a function's body, without `context.`, and cut to a length that suits a label. */
export function shortSourceOf(inlineFunction: object): string | undefined {
  const body = bodyOf(inlineFunction)?.replace(/(?<![\w$.'"`])context\.(?=\w)/gu, '');
  return body && withoutMiddle(body, startLength, endLength);
}

/** Returns the type of the event that a function returns, if its body is one object literal. */
export function returnedEventType(inlineFunction: object): string | undefined {
  const literal = /^\(?\{ ?type: ?(['"])([^'"\\\s]+)\1 ?(?:,(?!.*\.\.\.).*)?\}\)?$/su;
  return literal.exec(bodyOf(inlineFunction) ?? '')?.[2];
}
