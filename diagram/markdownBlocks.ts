/**
 * Finds and fills the marked blocks of a Markdown file. A block lies between two comments, each on
 * a line of its own: `<!-- raftchart diagram ARGUMENTS -->` and `<!-- /raftchart -->`. Comments
 * inside fenced code are examples, and mark nothing.
 */

export interface MarkedBlock {
  /** The words after `raftchart diagram`, without their quotes. */
  readonly args: readonly string[];
  /** The line of the opening comment, from 1. */
  readonly line: number;
  /** The offsets of the text between the two comments' lines. */
  readonly start: number;
  readonly end: number;
  /** The indentation of the opening comment, as in a list item. */
  readonly indent: string;
}

const openingPattern = /^(\s*)<!--\s*raftchart diagram\s(.*)-->\s*$/u;
const closingPattern = /^\s*<!--\s*\/raftchart\s*-->\s*$/u;

/** Returns the blocks in order. Throws a `SyntaxError` for a block that is not closed. */
export function markedBlocksOf(markdown: string): readonly MarkedBlock[] {
  const blocks: MarkedBlock[] = [];
  let open: Omit<MarkedBlock, 'end'> | undefined;
  let fence: string | undefined;
  let offset = 0;
  for (const [i, text] of markdown.split(/(?<=\n)/u).entries()) {
    const lineStart = offset;
    offset += text.length;
    const [, marks, info = ''] = /^\s*(`{3,}(?!.*`)|~{3,})(.*)/u.exec(text) ?? [];
    if (fence !== undefined) {
      if (marks?.startsWith(fence) && info.trim() === '') fence = undefined;
      continue;
    }
    fence = marks;
    const [, indent = '', words] = openingPattern.exec(text) ?? [];
    if (words !== undefined) {
      if (open !== undefined) break;
      const args = [...words.matchAll(/"([^"]*)"|'([^']*)'|\S+/gu)].map(
        ([word, double, single]) => double ?? single ?? word,
      );
      open = { args, line: i + 1, start: offset, indent: indent.replace('\ufeff', '') };
    } else if (open !== undefined && closingPattern.test(text)) {
      blocks.push({ ...open, end: lineStart });
      open = undefined;
    }
  }
  if (open === undefined) return blocks;
  throw new SyntaxError(`line ${open.line}: the block has no end; add <!-- /raftchart -->`);
}

/** Replaces the text of a block. The offsets of earlier blocks stay valid. */
export function withBlockText(markdown: string, block: MarkedBlock, text: string): string {
  const lineEnd = markdown.slice(0, block.start).endsWith('\r\n') ? '\r\n' : '\n';
  const lines = ['', ...text.trimEnd().split('\n'), ''];
  const content = lines.map((line) => (line === '' ? '' : block.indent + line) + lineEnd);
  return markdown.slice(0, block.start) + content.join('') + markdown.slice(block.end);
}

/** Returns a fenced code block, with a fence that is longer than any in the code. */
export function fencedCode(language: string, code: string): string {
  let fence = '```';
  while (code.includes(fence)) fence += '`';
  return `${fence}${language}\n${code.trimEnd()}\n${fence}`;
}
