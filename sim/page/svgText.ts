/** Escaping, measuring and wrapping of text for SVG and HTML. */

const escapes: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
};

/** Escapes text for element content or a quoted attribute. */
export function escapeXml(content: string): string {
  return content.replaceAll(/[&<>"]/gu, (character) => escapes[character]!);
}

/** Returns a generous estimate of the width of text in a 12 px font, in px. */
export function textWidth(content: string): number {
  return content.length * 6.6;
}

/** Wraps text at spaces into lines of at most `width` px. */
export function wrapText(content: string, width: number): readonly string[] {
  const lines = [''];
  for (const word of content.split(' ')) {
    const longer = `${lines.at(-1)!} ${word}`.trim();
    if (textWidth(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines.filter((line) => line !== '');
}
