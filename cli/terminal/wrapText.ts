/** Wraps text to the width of a terminal. */

/** One less than 80 columns, because some terminals wrap a line that reaches the last column. */
const defaultWidth = 79;

/** Wraps `text` at spaces. All lines but the first start with `indent`. */
export function wrapText(text: string, indent = '', width = defaultWidth): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ')) {
    if (line !== '' && line.length + 1 + word.length > width) {
      lines.push(line);
      line = indent + word;
    } else line = line === '' ? word : `${line} ${word}`;
  }
  return [...lines, line];
}
