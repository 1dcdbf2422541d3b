/**
 * Measures and wraps the text in a picture.
 *
 * The viewer's fonts are unknown at layout time, so all text except state names uses a monospace
 * font. To avoid clipping text, `characterWidth` assumes the widest common monospace font.
 */
import { maxOf } from '../../machines/basics/arrays.js';

/** The kind of a span of text. The theme assigns a colour to each kind. */
export type Tone = 'name' | 'event' | 'guard' | 'rule' | 'target' | 'hint' | 'never';

export interface TextSpan {
  readonly text: string;
  readonly tone: Tone;
}

/** A line of text: spans separated by single spaces. */
export type TextLine = readonly TextSpan[];

/** The character width of the widest common monospace font, relative to the font size. */
const characterWidth = 0.62;
/**
 * The average character width of the bold proportional font for state names, relative to the font
 * size. `wideCharacterWidth` is that font's maximum character width.
 */
const nameCharacterWidth = 0.68;
const wideCharacterWidth = 1.1;

function widthOfSpan({ text, tone }: TextSpan, fontSize: number): number {
  const usualWidth = tone === 'name' ? nameCharacterWidth : characterWidth;
  const widePattern = tone === 'name' ? /[mwMW\u2e80-\u{10ffff}]/u : /[\u2e80-\u{10ffff}]/u;
  return Array.from(text).reduce(
    (sum, c) => sum + (widePattern.test(c) ? wideCharacterWidth : usualWidth) * fontSize,
    0,
  );
}

/** Returns the width of a line, in the unit of `fontSize`. */
export function widthOf(line: TextLine, fontSize: number): number {
  const spaces = Math.max(0, line.length - 1) * characterWidth * fontSize;
  return line.reduce((width, span) => width + widthOfSpan(span, fontSize), spaces);
}

export function maxLineWidth(lines: readonly TextLine[], fontSize: number): number {
  return maxOf([0, ...lines.map((line) => widthOf(line, fontSize))]);
}

/** A word of up to this many characters is never broken. */
const wordLengthMax = 56;

/** Wraps a line at `lengthMax` characters, between words. A longer word overflows its line. */
export function wrap(line: TextLine, lengthMax: number): readonly TextLine[] {
  const lines: TextSpan[][] = [];
  let lineLength = Number.POSITIVE_INFINITY;
  for (const span of line.flatMap((unsplit) => splitSpan(unsplit, lengthMax))) {
    const addedLength = span.text.length + 1;
    if (lineLength + addedLength > lengthMax) {
      lines.push([]);
      lineLength = -1;
    }
    lines.at(-1)!.push(span);
    lineLength += addedLength;
  }
  return lines;
}

function splitSpan({ text, tone }: TextSpan, lengthMax: number): readonly TextSpan[] {
  const fragments: TextSpan[] = [];
  for (let rest = text; rest !== '';) {
    const fragment = rest.slice(0, breakPosition(rest, lengthMax));
    fragments.push({ text: fragment.trimEnd(), tone });
    rest = rest.slice(fragment.length);
  }
  return fragments;
}

const graphemes = new Intl.Segmenter('en');

/** The positions at which an overlong word is broken, best first: between names, or their parts. */
const wordBreaks = [/^.+[.,;(&|/](?=[\p{L}_$!])/u, /^.+(?:[_-](?=.)|\p{Ll}(?=\p{Lu}))/u];

/** Returns where to break a text: behind the last word that fits, or else behind the first. */
function breakPosition(text: string, lengthMax: number): number {
  if (text.length <= lengthMax) return text.length;
  // A prefix such as `[1:` or `/` stays with its word.
  const [first, word] = /^ *(?:\[\d+: |[/+−~] )?([^ ]*) */u.exec(text)!;
  const afterSpace = text.lastIndexOf(' ', lengthMax) + 1;
  if (afterSpace >= first.length) return afterSpace;
  // Chinese and Japanese have no spaces, and may be broken anywhere.
  const limit = /[\u2e80-\u9fff]/u.test(word!) ? lengthMax : Math.max(lengthMax, wordLengthMax);
  if (word!.length <= limit) return first.length;
  const matches = wordBreaks.map((pattern) => pattern.exec(text.slice(0, limit + 1)));
  const position = matches.find(Boolean)?.[0].length ?? limit;
  // A letter stays with its accents, and an emoji in one piece.
  const { index, segment } = graphemes.segment(text).containing(position)!;
  return index > 0 ? index : segment.length;
}

/**
 * Replaces the middle of a long text by `…`, since similar guards often differ only at the end.
 * Keeps at least the given numbers of characters, and completes the names and operators there.
 */
export function withoutMiddle(text: string, startLength: number, endLength: number): string {
  const word = new RegExp(
    String.raw`\d+\.\d+|[\p{L}\p{M}\p{N}_$]{1,${wordLengthMax}}|[=!<>&|?.]{1,3}|.`,
    'gsu',
  );
  const offsets = Array.from(text.matchAll(word), ({ index }) => index);
  const start = offsets.find((index) => index >= startLength) ?? text.length;
  const end = offsets.findLast((index) => index <= text.length - endLength) ?? 0;
  return end - start > 3 ? `${text.slice(0, start)}…${text.slice(end)}` : text;
}

export function charactersWidth(length: number, fontSize: number): number {
  return length * characterWidth * fontSize;
}

/** Returns how many monospace characters fit into `width`, at least 1. */
export function charactersIn(width: number, fontSize: number): number {
  return Math.max(1, Math.floor(width / (characterWidth * fontSize)));
}
