/**
 * Preload (`node --import slowSyncs.js?ms=150`) that emulates a slow disk: it delays the completion
 * of every sync and of every write to an `O_DSYNC` descriptor.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

type Callback = (...answer: unknown[]) => void;
type Call = (...words: unknown[]) => void;

const syncMs = Number(new URL(import.meta.url).searchParams.get('ms'));
const throughDescriptors = new Set<unknown>();

/** Replaces a function of `node:fs` with its wrapped version. */
function replace(
  name: 'open' | 'close' | 'write' | 'fsync' | 'fdatasync',
  change: (call: Call) => Call,
) {
  const call = fs[name] as unknown as Call;
  Object.assign(fs, { [name]: change(call) });
}

/** Returns `args` with the trailing callback wrapped. */
function withLast(words: readonly unknown[], change: (done: Callback) => Callback): unknown[] {
  return [...words.slice(0, -1), change(words.at(-1) as Callback)];
}

const late =
  (done: Callback): Callback =>
  (...answer) =>
    void setTimeout(done, syncMs, ...answer);

for (const name of ['fsync', 'fdatasync'] as const) {
  replace(
    name,
    (call) =>
      (...words) =>
        call(...withLast(words, late)),
  );
}
replace(
  'write',
  (call) =>
    (...words) =>
      call(...(throughDescriptors.has(words[0]) ? withLast(words, late) : words)),
);
replace('open', (call) => (...words) => {
  const writesThrough = (Number(words[1]) & fs.constants.O_DSYNC) !== 0;
  const note =
    (done: Callback): Callback =>
    (error, descriptor) => {
      if (writesThrough && error === null) throughDescriptors.add(descriptor);
      done(error, descriptor);
    };
  call(...withLast(words, note));
});
replace('close', (call) => (...words) => {
  throughDescriptors.delete(words[0]);
  call(...words);
});
syncBuiltinESMExports();
