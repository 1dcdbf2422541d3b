/**
 * Benchmarks replicated actors beside XState on PostgreSQL and Restate, with three durable replicas
 * each. For each load, all systems get the same warm-up, and then take short turns, which add up to
 * rounds. A figure is the median of the rounds. The size argument is a round's length in ms.
 */
import { median } from '../percentile.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import type { SystemOptions } from './clientMain.js';
import { ClientProcess } from './clientProcess.js';
import type { Round } from './loads.js';
import { event, eventWithId, type Operation, workflow } from './operations.js';
import { hasPostgres } from './systems/postgres.js';
import { hasRestate } from './systems/restate.js';
import { range, rivalsFolder, thisCheckout } from './systems/system.js';
import { printAims, printTargets } from './targets.js';

type SystemName = 'raftchart' | 'baseline' | 'no history' | (typeof rivals)[number];
type Clients = ReadonlyMap<SystemName, ClientProcess>;

/** raftchart runs every load, beside the `others`. */
export type Load = readonly [
  operation: Operation,
  inFlight: number,
  warmUpSeconds: number,
  others: readonly SystemName[],
];

const rivals = ['PostgreSQL', 'optimistic PostgreSQL', 'Restate'] as const;
const loads = {
  events: [event, 64, 6, ['no history', ...rivals]],
  'one event': [event, 1, 3, [...rivals]],
  'events, 8 kB': [{ kind: 'event', to: 'large', hasId: false }, 64, 1, []],
  'events with ids': [eventWithId('small'), 64, 3, ['PostgreSQL']],
  'orders, 4 kB': [eventWithId('order'), 64, 3, ['PostgreSQL']],
  'orders, 40 kB': [eventWithId('largeOrder'), 64, 3, ['PostgreSQL']],
  workflows: [workflow, 64, 8, rivals],
  'one workflow': [workflow, 1, 3, rivals],
} as const satisfies Record<string, Load>;

/** The relays would take much of the processors under load, so only single calls are delayed. */
const delayedLoads = {
  'one event, delayed': loads['one event'],
  'one workflow, delayed': loads['one workflow'],
} as const;
/** The delay of every connection in each direction, as between the machines of a data centre. */
const networkDelayMs = 0.2;

type LoadName = keyof typeof loads | keyof typeof delayedLoads;
type Results = Map<string, Map<SystemName, Round[]>>;

/** A machine's speed drifts within a minute, so only short turns expose all systems to it alike. */
const turnMsMax = { underLoad: 2_500, oneAtATime: 500 };
const timerCount = 10_000;
const columns: Readonly<Record<keyof Round, string>> = {
  perSecond: 'a second',
  medianMs: 'median ms',
  serverMicros: 'µs in servers',
  totalMicros: 'µs with client',
  otherCores: 'other cores',
};

export async function run(print: Print, roundMs = 10_000): Promise<boolean> {
  const install = `run npm install in ${rivalsFolder}`;
  if (!hasPostgres()) print(`Skipped PostgreSQL: install the package postgresql, and ${install}.`);
  if (!hasRestate()) print(`Skipped Restate: ${install}.`);
  const results: Results = new Map();
  await withSystems(availableSystems(0), async (clients) => {
    for (const [name, load] of Object.entries(loads)) {
      // The servers' cost of workflows under load peaks about every 20 s.
      results.set(name, await measure(clients, load, name === 'workflows' ? 2 * roundMs : roundMs));
    }
    await measureTimers(print, clients.get('raftchart')!);
  });
  await withSystems(availableSystems(networkDelayMs), async (clients) => {
    // As on loopback, the single calls find their code compiled by the loads before them.
    for (const load of [loads.events, loads.workflows]) await measure(clients, load, roundMs, 0);
    for (const [name, load] of Object.entries(delayedLoads))
      results.set(name, await measure(clients, load, roundMs));
  });
  return compare(print, results);
}

/** Starts the systems, calls `work`, verifies what the systems have stored, and stops them. */
export async function withSystems(
  systems: Iterable<readonly [SystemName, SystemOptions]>,
  work: (clients: Clients) => Promise<void>,
): Promise<void> {
  const clients = new Map<SystemName, ClientProcess>();
  try {
    for (const [name, options] of systems) clients.set(name, await ClientProcess.start(options));
    await work(clients);
    for (const client of clients.values()) await client.call('verify');
  } finally {
    await Promise.all([...clients.values()].map((client) => client.stop()));
  }
}

function availableSystems(delayMs: number): Map<SystemName, SystemOptions> {
  const own = { checkout: thisCheckout, serverCount: 3, delayMs };
  const systems = new Map<SystemName, SystemOptions>([['raftchart', own]]);
  if (hasPostgres()) {
    systems.set('PostgreSQL', { updates: 'locking', delayMs });
    systems.set('optimistic PostgreSQL', { updates: 'optimistic', delayMs });
  }
  if (delayMs > 0) return systems;
  systems.set('no history', { ...own, history: false });
  return hasRestate() ? systems.set('Restate', 'Restate') : systems;
}

function compare(print: Print, results: Results): boolean {
  const figureOf = (load: string, system: SystemName, field: keyof Round): number =>
    median(
      results
        .get(load)!
        .get(system)
        ?.map((round) => round[field]) ?? [Number.NaN],
    );
  const fields = Object.keys(columns) as (keyof Round)[];
  const rows = [...results].flatMap(([load, bySystem]) =>
    [...bySystem].map(([system, rounds]) => [
      load,
      system,
      ...fields.map((field) => formatNumber(figureOf(load, system, field))),
      formatNumber(spreadOf(rounds.map((round) => round.perSecond))),
    ]),
  );
  for (const line of tableLines(['load', 'system', ...Object.values(columns), 'spread %'], rows))
    print(`  ${line}`);

  const ratio = (load: LoadName, field: keyof Round, other: SystemName) =>
    [
      `${load}: ${columns[field]}, over ${other}`,
      figureOf(load, 'raftchart', field) / figureOf(load, other, field),
    ] as const;
  printAims(print, [
    [...ratio('events', 'perSecond', 'PostgreSQL'), '≥', 5],
    [...ratio('events with ids', 'perSecond', 'PostgreSQL'), '≥', 5],
    [...ratio('one event', 'medianMs', 'PostgreSQL'), '≤', 1.1],
    [...ratio('one event, delayed', 'medianMs', 'optimistic PostgreSQL'), '≤', 0.85],
    [...ratio('workflows', 'perSecond', 'PostgreSQL'), '≥', 2],
    [...ratio('one workflow', 'medianMs', 'PostgreSQL'), '≤', 1.15],
    [...ratio('one workflow, delayed', 'medianMs', 'optimistic PostgreSQL'), '≤', 0.8],
    [...ratio('events', 'totalMicros', 'no history'), '≤', 1.1],
  ]);
  return printTargets(print, [
    [...ratio('orders, 4 kB', 'perSecond', 'PostgreSQL'), '≥', 3],
    [...ratio('orders, 40 kB', 'perSecond', 'PostgreSQL'), '≥', 3],
    [...ratio('events', 'perSecond', 'PostgreSQL'), '≥', 3],
    [...ratio('events with ids', 'perSecond', 'PostgreSQL'), '≥', 3],
  ]);
}

async function measure(
  clients: Clients,
  load: Load,
  roundMs: number,
  roundCount = 5,
): Promise<Map<SystemName, Round[]>> {
  const [operation, inFlight, warmUpSeconds, others] = load;
  const names = ['raftchart' as const, ...others].filter((name) => clients.has(name));
  const runFor = (name: SystemName, ms: number) =>
    clients.get(name)!.call('round', operation, inFlight, ms);
  if (warmUpSeconds > 0) for (const name of names) await runFor(name, 1_000 * warmUpSeconds);
  const turnsPerRound = Math.ceil(roundMs / turnMsMax[inFlight > 1 ? 'underLoad' : 'oneAtATime']);
  const turns = new Map(names.map((name) => [name, range(roundCount).map((): Round[] => [])]));
  for (const turn of range(roundCount * turnsPerRound)) {
    for (const name of turn % 2 === 0 ? names : names.toReversed())
      turns.get(name)![turn % roundCount]!.push(await runFor(name, roundMs / turnsPerRound));
  }
  return new Map(names.map((name) => [name, turns.get(name)!.map(combineTurns)]));
}

/** Returns the figures of a round from those of its turns, which are equally long. */
function combineTurns(turns: readonly Round[]): Round {
  const mean = (figureOf: (turn: Round) => number): number =>
    turns.reduce((sum, turn) => sum + figureOf(turn), 0) / turns.length;
  const perSecond = mean((turn) => turn.perSecond);
  return {
    perSecond,
    medianMs: median(turns.map((turn) => turn.medianMs)),
    serverMicros: mean((turn) => turn.serverMicros * turn.perSecond) / perSecond,
    totalMicros: mean((turn) => turn.totalMicros * turn.perSecond) / perSecond,
    otherCores: mean((turn) => turn.otherCores),
  };
}

/** Returns the larger distance of the two quartiles from the median, in per cent. */
function spreadOf(values: readonly number[]): number {
  const [sorted, middle] = [values.toSorted((a, b) => a - b), median(values)];
  const quarter = Math.floor(values.length / 4);
  return (100 * Math.max(middle - sorted[quarter]!, sorted.at(-1 - quarter)! - middle)) / middle;
}

async function measureTimers(print: Print, client: ClientProcess): Promise<void> {
  const figures = await client.call('timers', timerCount);
  const [count, ms, seconds] = [timerCount, figures.lateMs, figures.cpuSeconds].map(formatNumber);
  print(`  ${count} timers were up to ${ms} ms late, and took ${seconds} processor s.`);
}
