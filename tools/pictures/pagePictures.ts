/**
 * Draws the manual's pictures of runs, each from the schedule file in the same folder. Run `node
 * .build/tools/pictures/pagePictures.js`. A test fails if the committed pictures are out of date.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { recordCase } from '../../properties/search/recordCase.js';
import { parseSchedule } from '../../sim/format/scheduleFormat.js';
import { toSvg } from '../../ui/runPage/toSvg.js';

const schedules = ['run-forgotten'];

/** Draws the schedules in a folder, and returns the pictures by file name. */
export function pagePictures(folder: string): ReadonlyMap<string, string> {
  return new Map(
    schedules.map((name) => {
      const source = path.join(folder, `${name}.json`);
      const testCase = parseSchedule(readFileSync(source, 'utf8'), source);
      return [`${name}.svg`, toSvg(recordCase(testCase))];
    }),
  );
}

function main(folder: string): void {
  for (const [name, svg] of pagePictures(folder)) {
    writeFileSync(path.join(folder, name), svg);
    console.log(path.join(folder, name));
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) main(path.join('docs', 'pictures'));
