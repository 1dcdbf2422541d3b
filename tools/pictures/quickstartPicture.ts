/**
 * Draws the picture of the diagram quickstart, by running the built command on the machine that the
 * page shows. `npm run diagrams` runs this script, and a test fails if the committed picture is out
 * of date.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

export const quickstartPicturePath = path.join('docs', 'pictures', 'upload.svg');

/** Returns the SVG. Call it in the project folder. */
export function quickstartPicture(): string {
  const page = readFileSync(path.join('docs', '1-quickstarts', 'diagram.md'), 'utf8');
  const [, source] = /^```ts\n([^]*?)^```$/mu.exec(page)!;
  const folder = mkdtempSync(path.join(tmpdir(), 'quickstart-'));
  try {
    const file = path.join(folder, 'upload.ts');
    writeFileSync(file, source!);
    const command = [path.join('dist', 'cli', 'main.js'), 'diagram', file];
    return execFileSync(process.execPath, command, { encoding: 'utf8' });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(quickstartPicturePath, quickstartPicture());
  console.log(quickstartPicturePath);
}
