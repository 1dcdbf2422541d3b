/**
 * Fault injection inside a server process, preloaded with `--import`. On IPC messages from the
 * test, it makes the disk slow, hang, fill up or fail, stalls the event loop, or shifts the
 * clocks. `MEMORY_BYTES` sets the size of the machine's memory.
 *
 * It is plain JavaScript because it runs beside the compiled code and is not part of the build.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import process from 'node:process';

const { open, write, fsync, fdatasync, statfs } = fs;
const realMonotonicNow = performance.now.bind(performance);
const realNow = Date.now;

/** By descriptor: the path of each open file, and whether it was newly created. */
const files = new Map();
/** The current `DiskFault`; see faultyServer.fixture.ts. */
let disk = { type: 'healthy' };
let clockShiftMs = Number(process.env.CLOCK_SHIFT_MS ?? 0);
/** The time for which the machine has seemed suspended. Both clocks include it. */
let skippedMs = 0;
/** The part of the disk that is reported as free, if it is not the real one. */
let freeFraction;
/** Operations that the hanging disk has not started. */
const blockedOperations = [];
const loopDelays = monitorEventLoopDelay({ resolution: 10 });
loopDelays.enable();
/** The longest operation of the real disk. */
let longestDiskMs = 0;

fs.open = (path, flags, ...rest) => {
  const callback = rest.pop();
  open(path, flags, ...rest, (error, descriptor) => {
    if (!error) files.set(descriptor, { path, isNew: flags === 'wx' || flags === 'w' });
    callback(error, descriptor);
  });
};
fs.write = (descriptor, ...rest) => {
  const callback = rest.pop();
  runWithFault(descriptor, 'write', callback, (done) => write(descriptor, ...rest, done));
};
fs.fsync = (descriptor, callback) => {
  runWithFault(descriptor, 'fsync', callback, (done) => fsync(descriptor, done));
};
fs.fdatasync = (descriptor, callback) => {
  runWithFault(descriptor, 'fdatasync', callback, (done) => fdatasync(descriptor, done));
};
fs.statfs = (path, callback) =>
  statfs(path, (error, stats) => {
    if (!error && freeFraction !== undefined)
      stats.bavail = Math.floor(stats.blocks * freeFraction);
    callback(error, stats);
  });
if (process.env.MEMORY_BYTES !== undefined) os.totalmem = () => Number(process.env.MEMORY_BYTES);
// Makes the patches visible to ES module imports of node:fs.
syncBuiltinESMExports();
Date.now = () => realNow() + clockShiftMs + skippedMs;
performance.now = () => realMonotonicNow() + skippedMs;

/** Runs a disk operation under the current fault, and passes its result to `callback`. */
function runWithFault(descriptor, syscall, callback, run) {
  const { path = '', isNew = false } = files.get(descriptor) ?? {};
  const isLog = !isNew && /wal-\d+\.log$/u.test(path);
  const failWith = (code) => setImmediate(() => callback(injectedError(code, syscall)));
  if (disk.type === 'slow') setTimeout(() => run(callback), disk.ms);
  else if (disk.type === 'hanging') blockedOperations.push(() => run(callback));
  else if (disk.type === 'full' && isNew && syscall === 'write') failWith('ENOSPC');
  else if (disk.type === 'failingWrites' && isLog) failWith(disk.code);
  // Data whose sync failed may still have reached the disk.
  else if (disk.type === 'failingSyncs' && isLog) run(() => failWith(disk.code));
  else {
    const startMs = performance.now();
    run((...results) => {
      longestDiskMs = Math.max(longestDiskMs, performance.now() - startMs);
      callback(...results);
    });
  }
}

/** Returns the longest delay that the real machine caused since the previous call. */
function takeMachineDelayMs() {
  const ms = Math.max(loopDelays.max / 1e6, longestDiskMs);
  loopDelays.reset();
  longestDiskMs = 0;
  return ms;
}

function injectedError(code, syscall) {
  return Object.assign(new Error(`${code}: injected, ${syscall}`), { code, syscall });
}

/** Blocks the event loop: no timers, sockets or disk callbacks run. */
function blockEventLoop(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

process.on('message', ({ number, fault }) => {
  if (fault.type === 'clock') clockShiftMs = fault.shiftMs;
  if (fault.type === 'skip') skippedMs += fault.ms;
  if (fault.type === 'space') freeFraction = fault.freeFraction;
  if (fault.type === 'disk') {
    disk = fault.disk;
    if (disk.type !== 'hanging') for (const run of blockedOperations.splice(0)) run();
  }
  if (fault.type === 'stall') blockEventLoop(fault.ms);
  process.send({ number, ms: fault.type === 'none' ? takeMachineDelayMs() : 0 });
});
// Exits with the test process, so that no server is left behind.
process.on('disconnect', () => process.exit());
// The IPC channel must not keep the process alive.
process.channel.unref();
