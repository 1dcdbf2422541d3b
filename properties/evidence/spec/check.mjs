/**
 * Runs the specification for a number of random steps: `node check.mjs [STEPS] [SEED]`.
 * Exits with 1 if an invariant fails, a run ends early or a witness is not reached.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const stepsPerRun = 250;
/** A shorter search must reach only the departures, since some cases of raft.qnt are rare. */
const fullSearchSteps = 200_000;
const invariants = [
  'electionSafety',
  'leaderAppendOnly',
  'logMatching',
  'leaderCompleteness',
  'stateMachineSafety',
  'commitDurability',
  'linearizableReads',
  'freshLeaseReads',
];

const [steps = '200000', seed = '1', ...extra] = process.argv.slice(2);
if (!/^[1-9]\d*$/.test(steps) || !/^\d+$/.test(seed) || extra.length > 0) {
  console.error('Usage: npm run check -- [STEPS] [SEED]');
  process.exit(2);
}

const pathOf = (file) => fileURLToPath(new URL(file, import.meta.url));
const namesIn = (file, pattern) =>
  [...readFileSync(pathOf(file), 'utf8').matchAll(pattern)].map((match) => match[1]);

function fail(reason) {
  console.error(reason);
  process.exit(1);
}

const rulesIn = (file) =>
  namesIn(file, /(?:outcome\(|rule: )("\w+")/g).map((rule) => `reached(${rule})`);
const departures = rulesIn('departures.qnt');
const witnesses = [
  ...rulesIn('raft.qnt'),
  ...departures,
  ...namesIn('cluster.qnt', /val (witness\w+)/g),
];
const runs = Math.ceil(Number(steps) / stepsPerRun);
const quint = spawnSync(
  process.execPath,
  [
    '--max-semi-space-size=64',
    '--require',
    pathOf('quint.cjs'),
    pathOf('node_modules/@informalsystems/quint/dist/src/cli.js'),
    'run',
    pathOf('search.qnt'),
    '--step=searchStep',
    '--backend=typescript',
    `--max-samples=${runs}`,
    `--max-steps=${stepsPerRun}`,
    // Quint's seed is a position in one random sequence, so nearby seeds would overlap.
    `--seed=${BigInt(seed) << 32n}`,
    '--invariants',
    ...invariants,
    '--witnesses',
    ...witnesses,
    '--hide',
    'servers',
    'held',
    'network',
    'previous',
    'committed',
  ],
  { encoding: 'utf8', maxBuffer: 2 ** 28, env: { ...process.env, FORCE_COLOR: '0' } },
);
if (quint.status !== 0) fail(quint.error ?? quint.stdout + quint.stderr);

const counts = new Map(
  [...quint.stdout.matchAll(/^(.+) was observed in (\d+) /gm)].map(([, name, n]) => [name, +n]),
);
for (const [name, count] of counts) console.log(`${String(count).padStart(6)} runs  ${name}`);

// Quint ends a run without an error when no action is enabled. Its lengths include the first state.
const shortest = Number(/min=(\d+)/.exec(quint.stdout)?.[1]) - 1;
if (shortest !== stepsPerRun) fail(`A run ended after ${shortest} of ${stepsPerRun} steps.`);
console.log(`The invariants hold over ${runs * stepsPerRun} steps (seed ${seed}).`);

const required = Number(steps) < fullSearchSteps ? departures : witnesses;
const missing = required.filter((name) => !counts.get(name));
if (missing.length > 0) fail(`Not reached: ${missing.join(', ')}`);
console.log(`All ${required.length} required witnesses are reached.`);
