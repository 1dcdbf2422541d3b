/** Checks that every statechart of the project has model-based tests. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const readSource = (path: string) => readFileSync(join(root, path), 'utf8');

function sourcesIn(folder: string): readonly string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return sourcesIn(path);
    return /(?<!\.(test|contract|fixture|fuzz))\.ts$/u.test(path) ? [path] : [];
  });
}

it('has model-based tests for every shipped machine', () => {
  const machineFiles = ['machines', 'services', 'diagram']
    .flatMap(sourcesIn)
    // Examples in doc comments do not count.
    .filter((path) => /^(?! *\*).*createMachine\(/mu.test(readSource(path)));
  const tests = readdirSync(join(root, 'testing/charts')).filter((name) =>
    /^our.*\.test\.ts$/u.test(name),
  );
  const text = tests.map((name) => readSource(`testing/charts/${name}`)).join('\n');
  const untested = machineFiles.filter(
    (path) => !text.includes(`'../../${path.replace(/\.ts$/u, '.js')}'`),
  );
  expect(untested).toEqual([
    'machines/roleModels.ts', // these are test models: see properties/serverAgainstModels
    'machines/xstate/xstateInternals.ts', // copies machines that are defined elsewhere
    'machines/xstate/xstateSelfTest.ts', // probes the installed XState
    'services/replicated/client/chartlessSnapshot.ts', // a stand-in for a chart that a client lacks
    'services/replicated/leader/activities/runLogic.ts', // a stand-in parent without states
    'services/replicated/step/adapting/skeleton.ts', // copies the states of the user's machines
    'diagram/loading/nodeXstateFacade.ts', // creates the user's machines
  ]);
});
