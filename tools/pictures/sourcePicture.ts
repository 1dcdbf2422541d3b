/**
 * Draws the candidate statechart next to its source code, for the manual's internals. Run `node
 * .build/tools/pictures/sourcePicture.js` in the project folder. A test fails if the picture is out
 * of date.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { chartOf } from '../../diagram/chart.js';
import { layeredLayout } from '../../diagram/drawing/layeredLayout.js';
import { svgOf } from '../../diagram/drawing/svg.js';
import { partOf } from '../../diagram/topLevelState.js';
import { server } from '../../machines/server.js';
import { drawBesideSource } from './chartWithSource.js';

export const sourcePicturePath = path.join('docs', 'pictures', 'source.svg');

/** Draws the picture from the sources under `root`. */
export async function sourcePicture(root: string): Promise<string> {
  const role = partOf(chartOf(server), 'candidate');
  // Drop the root's transitions, which are defined in another file.
  const chart = { ...role, transitions: [] };
  const title = 'The candidate: its source, and the chart that is drawn from it';
  const source = readFileSync(path.join(root, 'machines', 'candidate.ts'), 'utf8');
  // Omit the tables of transitions inside the state boxes, which would repeat the source.
  const svg = svgOf(await layeredLayout(chart, false), title);
  return drawBesideSource({ title, source: withoutComments(source), chart, svg });
}

/** Removes comments, which would make the picture wider than the page. */
function withoutComments(source: string): string {
  return source
    .replace(/^\/\*\*.*?\*\/\n/gsu, '')
    .split('\n')
    .map((line) => line.replace(/ \/\/ .*$/u, ''))
    .join('\n');
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  sourcePicture('.').then((svg) => {
    writeFileSync(sourcePicturePath, svg);
    console.log(sourcePicturePath);
  }, console.error);
}
