/**
 * Runs a MapReduce job from a program, with progress, outputs and cancellation: `node
 * examples/mapReduce/runJob.js`.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runMapReduce } from 'raftchart/mapreduce/node';

const folder = mkdtempSync(path.join(tmpdir(), 'anagrams-'));
const inputFile = path.join(folder, 'words.txt');
writeFileSync(inputFile, 'stop post spot\nalone\nevil vile live\n');

const job = {
  app: fileURLToPath(new URL('anagrams.js', import.meta.url)),
  files: [inputFile],
  outFolder: path.join(folder, 'out'),
  reduceCount: 2,
  workers: 2,
};

try {
  const states = new Set();
  const { outputs } = await runMapReduce({
    ...job,
    onProgress: ({ state }) => states.add(state),
  });
  console.log([...states].join(', '));
  const text = outputs.map((output) => readFileSync(output, 'utf8')).join('');
  console.log(text.trim().split('\n').sort().join('\n'));

  // A second run is rejected, because existing outputs are never overwritten.
  await runMapReduce(job).catch((error) => {
    console.log(error.name === 'JobRefused' ? 'refused: outputs exist already' : error);
  });

  // An AbortSignal cancels a job, as it does a `fetch`. A cancelled job leaves no output.
  const controller = new AbortController();
  const outFolder = path.join(folder, 'never');
  const { signal } = controller;
  const onProgress = () => controller.abort(new Error('cancelled'));
  await runMapReduce({ ...job, outFolder, signal, onProgress }).catch((error) => {
    console.log(error.message);
  });
} finally {
  rmSync(folder, { recursive: true });
}
