/**
 * Fault injection inside a server process, preloaded with `--import`. On IPC messages from the
 * test, it makes the disk slow, hang, fill up or fail, stalls the event loop, or shifts the wall
 * clock.
 *
 * It is plain JavaScript because it runs beside the compiled code and is not part of the build.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import process from 'node:process';

const { open, write, fsync, fdatasync } = fs;
const wallMs = Date.now;

/** By descriptor: the path of each open file, and whether it was newly created. */
const files = new Map();
/** The current `DiskFault`; see faultyServer.fixture.ts. */
let disk = { type: 'healthy' };
let clockShiftMs = Number(process.env.CLOCK_SHIFT_MS ?? 0);
/** Operations that the hanging disk has not started. */
const hanging = [];
const delays = monitorEventLoopDelay({ resolution: 10 });
delays.enable();
/** The longest operation of the real disk. */
let diskMs = 0;

fs.open = (path, flags, ...rest) => {
  const answer = rest.pop();
  open(path, flags, ...rest, (error, descriptor) => {
    if (!error) files.set(descriptor, { path, isNew: flags === 'wx' || flags === 'w' });
    answer(error, descriptor);
  });
};
fs.write = (descriptor, ...rest) => {
  const answer = rest.pop();
  perform(descriptor, 'write', answer, (done) => write(descriptor, ...rest, done));
};
fs.fsync = (descriptor, answer) => {
  perform(descriptor, 'fsync', answer, (done) => fsync(descriptor, done));
};
fs.fdatasync = (descriptor, answer) => {
  perform(descriptor, 'fdatasync', answer, (done) => fdatasync(descriptor, done));
};
// Makes the patches visible to ES module imports of node:fs.
syncBuiltinESMExports();
Date.now = () => wallMs() + clockShiftMs;

/** Runs a disk operation under the current fault, and passes its result to `callback`. */
function perform(descriptor, call, answer, run) {
  const { path = '', isNew = false } = files.get(descriptor) ?? {};
  const isLog = !isNew && /wal-\d+\.log$/u.test(path);
  const refuse = (code) => setImmediate(() => answer(failure(code, call)));
  if (disk.type === 'slow') setTimeout(() => run(answer), disk.ms);
  else if (disk.type === 'hanging') hanging.push(() => run(answer));
  else if (disk.type === 'full' && isNew && call === 'write') refuse('ENOSPC');
  else if (disk.type === 'failingWrites' && isLog) refuse(disk.code);
  // Data whose sync failed may still have reached the disk.
  else if (disk.type === 'failingSyncs' && isLog) run(() => refuse(disk.code));
  else {
    const sinceMs = performance.now();
    run((...answered) => {
      diskMs = Math.max(diskMs, performance.now() - sinceMs);
      answer(...answered);
    });
  }
}

/** Returns the longest delay that the real machine caused since the previous call. */
function hinderedMs() {
  const ms = Math.max(delays.max / 1e6, diskMs);
  delays.reset();
  diskMs = 0;
  return ms;
}

function failure(code, call) {
  return Object.assign(new Error(`${code}: injected, ${call}`), { code, syscall: call });
}

/** Blocks the event loop: no timers, sockets or disk callbacks run. */
function standStill(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

process.on('message', ({ number, fault }) => {
  if (fault.type === 'clock') clockShiftMs = fault.shiftMs;
  if (fault.type === 'disk') {
    disk = fault.disk;
    if (disk.type !== 'hanging') for (const run of hanging.splice(0)) run();
  }
  if (fault.type === 'stall') standStill(fault.ms);
  process.send({ number, ms: fault.type === 'none' ? hinderedMs() : 0 });
});
// Exits with the test process, so that no server is left behind.
process.on('disconnect', () => process.exit());
// The IPC channel must not keep the process alive.
process.channel.unref();
