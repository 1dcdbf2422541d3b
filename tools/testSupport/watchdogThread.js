/**
 * The thread of `watchdogRunner.ts`. Each message names a step of the tests, and its time limit.
 * It is plain JavaScript because Node loads it, not Vite.
 */
import { writeSync } from 'node:fs';
import process from 'node:process';
import { parentPort } from 'node:worker_threads';

let timer;

parentPort.on('message', ({ step, limitMs }) => {
  clearTimeout(timer);
  timer = setTimeout(() => {
    try {
      // A thread's `process.stderr` writes through the main thread, which may be blocked.
      writeSync(2, `\n HANG  ${step} did not end within ${limitMs / 1_000} s\n`);
    } finally {
      process.kill(process.pid, 'SIGKILL');
    }
  }, limitMs);
});
