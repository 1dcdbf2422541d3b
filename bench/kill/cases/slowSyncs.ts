/**
 * A module to preload (`node --import slowSyncs.js?ms=150`) that emulates a slow disk: it delays
 * the completion of every sync and of every write to an `O_DSYNC` descriptor.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

type Callback = (...results: unknown[]) => void;
type FsFunction = (...args: unknown[]) => void;

const syncDelayMs = Number(new URL(import.meta.url).searchParams.get('ms'));
const dsyncDescriptors = new Set<unknown>();

function patchFs(
  name: 'open' | 'close' | 'write' | 'fsync' | 'fdatasync',
  wrap: (original: FsFunction) => FsFunction,
) {
  const original = fs[name] as unknown as FsFunction;
  Object.assign(fs, { [name]: wrap(original) });
}

function wrapCallback(args: readonly unknown[], wrap: (done: Callback) => Callback): unknown[] {
  return [...args.slice(0, -1), wrap(args.at(-1) as Callback)];
}

const delayCallback =
  (done: Callback): Callback =>
  (...results) =>
    void setTimeout(done, syncDelayMs, ...results);

for (const name of ['fsync', 'fdatasync'] as const) {
  patchFs(name, (original) => (...args) => {
    original(...wrapCallback(args, delayCallback));
  });
}
patchFs('write', (original) => (...args) => {
  original(...(dsyncDescriptors.has(args[0]) ? wrapCallback(args, delayCallback) : args));
});
patchFs('open', (original) => (...args) => {
  const isDsync = (Number(args[1]) & fs.constants.O_DSYNC) !== 0;
  const recordDescriptor =
    (done: Callback): Callback =>
    (error, descriptor) => {
      if (isDsync && error === null) dsyncDescriptors.add(descriptor);
      done(error, descriptor);
    };
  original(...wrapCallback(args, recordDescriptor));
});
patchFs('close', (original) => (...args) => {
  dsyncDescriptors.delete(args[0]);
  original(...args);
});
syncBuiltinESMExports();
