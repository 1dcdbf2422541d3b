/**
 * Draws the project's statecharts into `docs/diagrams`, and writes their layouts to
 * `diagram/drawing/ownLayouts.ts`. Run `node .build/tools/pictures/drawDiagrams.js` in the project
 * folder. A test fails if the committed files are out of date.
 */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { builtInCharts } from '../../cli/diagram/builtInCharts.js';
import { computeLayout, layeredLayout } from '../../diagram/drawing/layeredLayout.js';
import type { PackedLayout } from '../../diagram/drawing/packedLayout.js';
import { svgOf } from '../../diagram/drawing/svg.js';
import { toOverviewSvg } from '../../diagram/drawing/toSvg.js';
import { withCoverage } from '../../diagram/withCoverage.js';

/** Charts that get no picture. The whole server is too large, so each role is drawn separately. */
const skippedCharts = new Set(['server']);

export const layoutsPath = path.join('diagram', 'drawing', 'ownLayouts.ts');

/** Returns the SVG of every picture in `docs/diagrams`, by file name. */
export async function drawDiagrams(): Promise<ReadonlyMap<string, string>> {
  const pictures = new Map<string, string>();
  for (const [name, { chart, title, isOverview }] of Object.entries(builtInCharts)) {
    if (skippedCharts.has(name)) continue;
    // `toSvg` would choose another layout for a chart that has changed since the build.
    const svg = isOverview
      ? toOverviewSvg(chart, { title })
      : svgOf(await layeredLayout(chart), title);
    pictures.set(`${name}.svg`, svg);
  }
  return pictures;
}

/** Returns the source of `ownLayouts.ts`: each chart's layout, with and without coverage counts. */
export async function ownLayoutsText(): Promise<string> {
  const layouts = new Map<string, readonly [string, PackedLayout]>();
  for (const [name, { chart, isOverview }] of Object.entries(builtInCharts)) {
    if (isOverview) continue;
    layouts.set(name, await computeLayout(chart));
    layouts.set(`${name}, with counts`, await computeLayout(withCoverage(chart, {})));
  }
  return layoutsText(layouts);
}

const lineLengthMax = 100;

const layoutsFileHeader = `/**
 * The layouts of the project's own charts, by the graph that was laid out, so that drawing them
 * needs no layout engine. Written by \`npm run diagrams\`.
 */
import type { PackedLayout } from './packedLayout.js';

export const ownLayouts: Readonly<Record<string, PackedLayout>> = {`;

/** Generates the source of `ownLayouts.ts` from each chart's name, lookup key and layout. */
function layoutsText(layouts: ReadonlyMap<string, readonly [string, PackedLayout]>): string {
  const entries = [...layouts].flatMap(([name, [key, numbers]]) => {
    const line = `  ${key}: [${numbers.join(', ')}],`;
    if (line.length <= lineLengthMax) return [`  // ${name}`, line];
    const lines = fillLines(numbers.map((number) => `${number},`));
    return [`  // ${name}`, `  ${key}: [`, ...lines, '  ],'];
  });
  return [layoutsFileHeader, ...entries, '};', ''].join('\n');
}

/** Joins `words` into indented lines of at most `lineLengthMax` characters. */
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

async function main(): Promise<void> {
  await writeFile(layoutsPath, await ownLayoutsText());
  console.log(layoutsPath);
  for (const [name, svg] of await drawDiagrams()) {
    const file = path.join('docs', 'diagrams', name);
    await writeFile(file, svg);
    console.log(file);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  main().catch((error: Error) => {
    console.error(`drawDiagrams: ${error.message}; run it in the project folder`);
    process.exitCode = 1;
  });
}
