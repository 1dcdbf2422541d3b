/** Loads each entry point with `import` and with `require`, and prints its names. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { exports } = JSON.parse(readFileSync('node_modules/raftchart/package.json', 'utf8'));
const require = createRequire(import.meta.url);
for (const entry of Object.keys(exports)) {
  if (entry.endsWith('.json')) continue;
  const name = entry.replace('.', 'raftchart');
  const names = Object.keys(await import(name));
  if (names.length === 0) throw new Error(`${name} exports nothing`);
  const required = Object.keys(require(name)).filter((one) => one !== '__esModule');
  if (required.join() !== names.join()) throw new Error(`require('${name}') has other names`);
  console.log(`${name}: ${names.join(', ')}`);
}
