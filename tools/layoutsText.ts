/** Generates the source of `diagram/drawing/ownLayouts.ts`, already formatted. */
import type { PackedLayout } from '../diagram/drawing/packedLayout.js';

const lineLengthMax = 100;

const layoutsFileHeader = `/**
 * The layouts of the project's own charts, by the graph that was laid out, so that drawing them
 * needs no layout engine. Written by \`npm run diagrams\`.
 */
import type { PackedLayout } from './packedLayout.js';

export const ownLayouts: Readonly<Record<string, PackedLayout>> = {`;

/** Generates the formatted source of `ownLayouts.ts` from keys and layouts by chart name. */
export function layoutsText(layouts: ReadonlyMap<string, readonly [string, PackedLayout]>): string {
  const entries = [...layouts].flatMap(([name, [key, numbers]]) => {
    const line = `  ${key}: [${numbers.join(', ')}],`;
    if (line.length <= lineLengthMax) return [`  // ${name}`, line];
    const lines = fillLines(numbers.map((number) => `${number},`));
    return [`  // ${name}`, `  ${key}: [`, ...lines, '  ],'];
  });
  return [layoutsFileHeader, ...entries, '};', ''].join('\n');
}

/** Fills lines with words, up to the line length limit. */
function fillLines(words: readonly string[]): readonly string[] {
  const lines: string[] = [];
  let line = '   ';
  for (const word of words) {
    if (line.length + 1 + word.length > lineLengthMax) {
      lines.push(line);
      line = '   ';
    }
    line += ` ${word}`;
  }
  return [...lines, line];
}
