/** Draws all generated pictures of the manual, for `npm run diagrams`. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const programs = [
  'drawDiagrams',
  'pagePictures',
  'sourcePicture',
  'figureEight',
  'transactionPicture',
  'quickstartPicture',
  'playgroundPicture',
  'consolePicture',
];
for (const name of programs) {
  const file = fileURLToPath(new URL(`${name}.js`, import.meta.url));
  execFileSync(process.execPath, [file], { stdio: 'inherit' });
}
