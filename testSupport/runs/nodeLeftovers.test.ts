import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import { watchedLists } from '../../properties/evidence/searches/shards/watchedLists.js';
import { sharded } from '../../services/platform/sharding/shards/sharded.js';
import { assertNothingLingers, checkedFields } from './nodeLeftovers.js';
import { reachableFields } from './nodePrivateFields.js';

const clock: Clock = { ...systemClock(), schedule: (_, run) => systemClock().schedule(0, run) };

class Backlog {
  #count = 0;

  add(count: number): number {
    return (this.#count += count);
  }
}

it('a private counter that does not return to zero is reported', async () => {
  const backlog = new Backlog();
  const check = () => assertNothingLingers(clock, () => [new Map([['key', { backlog }]])]);
  backlog.add(1);
  await expect(check()).rejects.toThrow('Backlog.#count');
  backlog.add(-1);
  await check();
});

it('the parts of a sharded machine are reachable', () => {
  const machine = sharded<any, any, any, any>(watchedLists(), {
    group: 'g',
    isFirst: true,
    neighbours: { execute: async () => [] },
  });
  const labels = reachableFields([machine], () => false).map(([label]) => label);
  expect(labels).toContain('LockTable.#locks');
});

it('every checked field exists', () => {
  const cwd = fileURLToPath(new URL('../..', import.meta.url));
  const files = ['actors/', 'services/platform/sharding/', 'services/replicated/'].flatMap(
    (folder) =>
      readdirSync(cwd + folder, { recursive: true, encoding: 'utf8' }).map(
        (it) => cwd + folder + it,
      ),
  );
  const classes = files
    .filter((file) => /(?<!\.test)\.ts$/u.test(file))
    .flatMap(
      (file) => readFileSync(file, 'utf8').match(/(?<=^(?:export )?class ).*?^\}/gmsu) ?? [],
    );
  const missing = checkedFields.filter((label) => {
    const [name, field] = label.split('.');
    const declaration = new RegExp(`^${name}\\b.*\\n  (?:readonly )?${field}[:! ]`, 'su');
    return !classes.some((text) => declaration.test(text));
  });
  expect(missing).toEqual([]);
});
