/**
 * Reads sorted lists page by page, while values change and shards move. The oracle compares the
 * values themselves, and knows nothing of sort keys.
 */

import { assign, createMachine } from 'xstate';
import type { FieldRange } from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import type { Workload, World } from '../../world.js';

const states = ['offered', 'sold', 'withdrawn'];
const setFields = assign(({ event }) => event['fields']);
const lot = createMachine({
  context: {},
  initial: 'offered',
  on: Object.fromEntries(states.map((it) => [it, { target: `.${it}`, actions: setFields }])),
  states: Object.fromEntries(states.map((it) => [it, {}])),
});

const long = 'x'.repeat(128);
const numbers = [-Infinity, -10, -1.5, -1, -0, 0, 0.25, 5, 5n, 10, 10n ** 20n, 10n ** 20n + 1n];
const texts = ['', 'a', 'a\0', 'a b', 'a"', 'é', long, `${long}a`, `${long}b`];
const values = [...numbers, ...texts, '5', true, new Date(7), null, undefined, Number.NaN];
const sellers = [5, '5', 'ann'];

interface Row {
  readonly key: string;
  readonly state: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

function comparableOf(value: unknown): number | bigint | string | undefined {
  if (value instanceof Date) return value.getTime();
  if (typeof value === 'boolean') return String(value);
  return value === null || Number.isNaN(value) ? undefined : (value as number);
}

function isWithin(field: unknown, range: FieldRange): boolean {
  const value = comparableOf(field);
  return Object.entries(range).every(([operator, bound]: [string, any]) => {
    if (value === undefined || (typeof value === 'string') !== (typeof bound === 'string'))
      return false;
    return { gt: value > bound, gte: value >= bound, lt: value < bound, lte: value <= bound }[
      operator
    ];
  });
}

function drawQuery(dice: Dice) {
  const context: Record<string, string | number> = {};
  const range: Record<string, FieldRange> = {};
  const ranged = dice.subset(0, dice.pick([0, 1, 2]), ['price', 'weight']);
  for (const path of ranged) {
    const bounds = dice.pick<readonly unknown[]>([numbers, texts]);
    const operators = dice.subset(1, 2, ['gt', 'gte', 'lt', 'lte']);
    range[path] = Object.fromEntries(operators.map((it) => [it, dice.pick(bounds)]));
  }
  if (dice.oneIn(3)) context['seller'] = dice.pick(sellers);
  return {
    machine: 'lot',
    context,
    range,
    state: dice.oneIn(2) ? undefined : dice.subset(1, 2, states),
    prefix: dice.pick(['', '', '', '1']),
    orderBy: ranged.length > 0 && dice.oneIn(2) ? undefined : 'price',
    order: dice.pick(['asc', 'desc']),
    limit: dice.between(1, 6),
  };
}

function sortedScan(rows: readonly Row[], query: ReturnType<typeof drawQuery>): string[] {
  const { context, range, state = states, prefix, order, orderBy = Object.keys(range)[0]! } = query;
  const matches = rows.filter(
    (row) =>
      state.includes(row.state) &&
      row.key.startsWith(prefix) &&
      Object.entries(range).every(([path, it]) => isWithin(row.fields[path], it)) &&
      Object.entries(context).every(([path, it]) => String(row.fields[path]) === String(it)),
  );
  const sign = order === 'asc' ? 1 : -1;
  const ranked = matches.map(({ key, fields }) => {
    const value = comparableOf(fields[orderBy]);
    if (value === undefined) return { key, rank: 2 * sign, value: 0 };
    return typeof value === 'string'
      ? { key, rank: 1, value: value.slice(0, 128) }
      : { key, rank: 0, value };
  });
  const compare = <T>(a: T, b: T): number => Number(a > b) - Number(a < b);
  return ranked
    .sort((a, b) => sign * (a.rank - b.rank || compare(a.value, b.value) || compare(a.key, b.key)))
    .map(({ key }) => key);
}

async function readSortedPages({ connection, dice, sleep, codeOf }: World): Promise<void> {
  const machines = codeOf(0);
  const rows = new Map<string, Row>();
  const keys = Array.from({ length: 16 }, (_, n) => String(n));
  const patient = { timeoutMs: 60_000 };
  const change = async (key: string): Promise<void> => {
    const actor = machines.actor(connection, 'lot', key);
    if (rows.delete(key) && dice.oneIn(5)) return actor.forget();
    const fields = {
      price: dice.pick(values),
      weight: dice.pick(values),
      seller: dice.pick(sellers),
    };
    const state = dice.pick(states);
    await actor.execute({ type: state, fields } as never);
    rows.set(key, { key, state, fields });
  };
  await Promise.all(keys.map(change));
  for (let round = 0; round < 12; round++) {
    const query = drawQuery(dice);
    const title = JSON.stringify(query, (_, it) => (typeof it === 'bigint' ? `${it}n` : it));
    const expected = sortedScan([...rows.values()], query);
    const { total } = await machines.count(connection, { ...query, ...patient });
    checkEqual(`the count of ${title}`, total, expected.length);
    const [listed, changed]: [string[], string[]] = [[], []];
    let cursor: string | undefined;
    do {
      const page = await machines.list(connection, { ...query, ...patient, cursor });
      for (const { key } of page.instances) listed.push(key);
      check(listed.length <= keys.length + changed.length, 'a list does not end:', title);
      ({ cursor } = page);
      await sleep(dice.between(0, 100));
      if (!dice.oneIn(3)) continue;
      changed.push(dice.pick(keys));
      await change(changed.at(-1)!);
    } while (cursor !== undefined);
    const isUnchanged = (key: string): boolean => !changed.includes(key);
    checkEqual(title, listed.filter(isUnchanged), expected.filter(isUnchanged));
  }
}

export function sortedListWorkload(dice: Dice, isAlone: boolean): Workload {
  return {
    limits: {
      sortedPerScanMax: dice.pick([0, 3, 100]),
      ...(isAlone && { workPerScanMax: dice.between(1, 3) }),
    },
    code: () => replicate({ lot }, { indexes: { lot: ['price', 'weight', 'seller'] } }),
    programs: { 'Sorted Pages Equal a Sorted Scan': readSortedPages },
  };
}
