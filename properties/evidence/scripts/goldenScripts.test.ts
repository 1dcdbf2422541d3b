/**
 * Runs the golden scripts: scenarios for sentences of the Raft paper, with their expected traces.
 * Each script runs a second time without the part of the charts that it names, and its trace must
 * then differ. `UPDATE=1` regenerates the traces.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runScript } from '../golden/goldenCommands.js';
import { intactMachines, machinesWithout, type Removal } from '../golden/goldenRemoval.js';
import {
  firstDifference,
  type GoldenScript,
  parseScript,
  printScript,
  type ScriptResult,
} from '../golden/goldenScript.js';
import { withMutant } from '../mutants/mutant.js';

const folder = fileURLToPath(new URL('.', import.meta.url));
const topics = [
  'elections',
  'replication',
  'commitment',
  'snapshots',
  'reads',
  'sessions',
  'transfer',
  'members',
];
const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.txt'))
  .sort();

function playWith(script: GoldenScript, { part, ...machines }: Removal): ScriptResult {
  return withMutant({ ...(part && { part }) }, () => runScript(script, machines));
}

/** Returns the sentence that opens a script. */
function sentenceOf(path: string): string {
  const [head = ''] = readFileSync(join(folder, path), 'utf8').split('\nremoves: ');
  return head.replaceAll('\n', ' ');
}

describe.each(topics)('%s', (topic) => {
  const scripts = files.filter((path) => dirname(path) === topic);

  it.each(scripts.map((path) => [basename(path, '.txt'), sentenceOf(path)]))('%s: %s', (name) => {
    const path = join(folder, topic, `${name}.txt`);
    const text = readFileSync(path, 'utf8');
    const script = parseScript(text);
    const intact = playWith(script, intactMachines);
    const line = script.commands[intact.traces.length]?.line;
    expect(intact.failure, `line ${line} cannot be played`).toBeUndefined();
    const mutated = playWith(script, machinesWithout(script.removes));
    if (process.env.UPDATE === '1') writeFileSync(path, printScript(script, intact, mutated));
    else expect(printScript(script, intact, mutated)).toBe(text);
    expect(
      firstDifference(script, intact, mutated),
      `removal has no effect: ${script.removes}`,
    ).toBeDefined();
  });
});

it('has scripts for exactly the listed topics', () => {
  expect(new Set(files.map((file) => dirname(file)))).toEqual(new Set(topics));
  expect(files.length).toBeGreaterThanOrEqual(30);
});
