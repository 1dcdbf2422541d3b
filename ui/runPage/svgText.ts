/** Escaping, measuring and wrapping of text for SVG and HTML. */

const escapes: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
};

/** Matches markup, and characters that XML or HTML forbid even as character references. */
const unsafeCharacters = /[&<>"\p{Cs}\p{Noncharacter_Code_Point}]|(?![\t\n\r])\p{Cc}/gu;

/** Escapes text for content or a double-quoted attribute. Forbidden characters become `?`. */
export function escapeXml(content: string): string {
  return content.replaceAll(unsafeCharacters, (character) => escapes[character] ?? '?');
}

/** Estimates the width of text in a 12 px font, in px. It tends to overestimate. */
export function textWidth(content: string): number {
  return content.length * 6.6;
}

/** Wraps text at spaces into lines of at most `width` px. */
export function wrapText(content: string, width: number): readonly string[] {
  const lines = [''];
  for (const word of content.split(' ')) {
    const extendedLine = `${lines.at(-1)!} ${word}`.trim();
    if (textWidth(extendedLine) <= width) lines[lines.length - 1] = extendedLine;
    else lines.push(word);
  }
  return lines.filter((line) => line !== '');
}
