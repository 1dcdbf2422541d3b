import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { entriesAfter } from '../../testSupport/charts/script.js';
import { Log } from './log.js';

function compactedLog(): readonly [Log, readonly WeakRef<object>[]] {
  const entries = entriesAfter(0, [3, 4]);
  return [Log.empty().append(entries).compact(1), entries.map((entry) => new WeakRef(entry))];
}

it('a log keeps no compacted entry in memory', async () => {
  const [log, references] = compactedLog();
  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  expect(references.map((reference) => reference.deref())).toEqual([undefined, log.entryAt(2)]);
});
