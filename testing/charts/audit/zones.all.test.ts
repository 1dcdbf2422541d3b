/**
 * Compares the verdicts on random charts with overlapping timers with those of an oracle. The
 * oracle runs real XState actors, and tries every event at every millisecond.
 */
import { expect, it } from 'vitest';
import {
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  cancel,
  createActor,
  createMachine,
  raise,
} from 'xstate';
import { type Choose, chooser } from '../../testSupport/randomCharts.fixture.js';
import { checkChart } from '../checkChart.js';
import { testEvents } from '../replay.js';

const firstSeed = Number(process.env['SEED'] ?? 1);
const chartCount = Number(process.env['COUNT'] ?? 30);
const events = [{ type: 'a' }, { type: 'b' }];

function randomChart(choose: Choose): AnyStateMachine {
  const delay = () => choose([1, 2, 3, 3, 4, 6]);
  const region = (mayNest: boolean): object => {
    const names = ['p', 'q', 'r'];
    const transition = () => ({
      target: choose(names),
      reenter: true,
      actions: choose<unknown>([
        ...Array.from({ length: 5 }, () => []),
        raise({ type: 'c' }),
        raise({ type: 'c' }),
        [cancel('later'), raise({ type: 'c' }, { id: 'later', delay: delay() })],
      ]),
    });
    const state = (name: string) => ({
      on: choose([{}, { [choose(['a', 'b', 'c'])]: transition() }, { a: transition() }]),
      after: choose([{}, ...[1, 2, 3].map(() => ({ [delay()]: transition() }))]),
      ...(mayNest && name === 'p' && region(false)),
    });
    return { initial: 'p', states: Object.fromEntries(names.map((name) => [name, state(name)])) };
  };
  const parallel = () => ({ type: 'parallel', states: { x: region(false), y: region(false) } });
  const after = { [choose([5, 7, 9])]: 'late' };
  const running = { ...choose([region(false), parallel()]), after, on: { c: 'done' } };
  const end = () => choose([{}, { on: { a: 'running' } }, { after: { 2: 'running.history' } }]);
  Object.assign(Object(running).states, { history: { type: 'history', history: 'deep' } });
  const deadline = { initial: 'running', states: { running, late: end(), done: end() } };
  return createMachine(choose([region(true), parallel(), deadline]) as never);
}

/** Runs an actor. A move is an event, `tick` for one millisecond, or `fire` for the next timer. */
function run(machine: AnyStateMachine, moves: readonly string[]) {
  let timers: { leftMs: number; id: string; fire(): void }[] = [];
  const clock = {
    setTimeout(fire: () => void, leftMs: number) {
      // XState lists a timer before it sets it.
      const id = Object.keys(actor.system.getSnapshot()._scheduledEvents).at(-1)!;
      const timer = { fire, leftMs, id: id.replace(actor.sessionId, '') };
      timers = [...timers, timer].sort((a, b) => a.leftMs - b.leftMs);
      return timer;
    },
    clearTimeout: (timer: unknown) => void (timers = timers.filter((other) => other !== timer)),
  };
  const actor: AnyActorRef = createActor(machine, { clock });
  actor.start();
  const wait = (ms: number) => {
    for (const timer of timers) timer.leftMs -= ms;
    if (timers.some(({ leftMs }) => leftMs < 0)) throw new Error('a wait passes a timer');
  };
  for (const move of moves) {
    if (move === 'tick') wait(1);
    else if (move === 'fire') {
      wait(timers[0]!.leftMs);
      timers.shift()!.fire();
    } else actor.send({ type: move });
  }
  const value = textOf(actor.getSnapshot());
  const history = Object.values<{ id: string }[]>(actor.getSnapshot().historyValue).flat();
  const times = timers.map(({ id, leftMs }) => `${id}=${leftMs}`);
  const key = [value, ...history.map(({ id }) => id), ...times].join();
  return { value, key, nextMs: timers[0]?.leftMs };
}

const movesOf = (list: readonly { type: string; ms?: number }[]): string[] =>
  list.flatMap(({ type, ms }) =>
    ms === undefined ? [['a', 'b'].includes(type) ? type : 'fire'] : Array(ms).fill('tick'),
  );

const textOf = ({ value }: AnyMachineSnapshot): string => JSON.stringify(value);

/** Returns the states of a chart with the exact times of their timers, and their predecessors. */
function oracleOf(machine: AnyStateMachine) {
  const nodeOf = (moves: string[]) => ({ ...run(machine, moves), moves, sources: [] as string[] });
  const start = nodeOf([]);
  const nodes = new Map([[start.key, start]]);
  for (const { key, moves, nextMs } of nodes.values())
    for (const move of [
      'a',
      'b',
      ...(nextMs === undefined ? [] : [nextMs > 0 ? 'tick' : 'fire']),
    ]) {
      const next = nodeOf([...moves, move]);
      if (!nodes.has(next.key)) nodes.set(next.key, next);
      nodes.get(next.key)!.sources.push(key);
    }
  return nodes;
}

it('agrees with real actors on which states and goals can be reached', async () => {
  const counts = { passes: 0, failures: 0, waits: 0 };
  for (let seed = firstSeed; seed < firstSeed + chartCount; seed++) {
    const machine = randomChart(chooser(seed));
    const options = {
      events: () => events,
      children: seed % 8 === 0,
      waive: ['unreached', 'unknown-name'],
    };
    const visited = new Set<string>();
    const Any = (snapshot: AnyMachineSnapshot) => visited.add(textOf(snapshot)).size > 0;
    let verdict;
    try {
      verdict = checkChart(machine, { ...options, invariants: { Any } });
    } catch (error) {
      expect(String(error)).toContain('never ends');
      continue;
    }
    const nodes = [...oracleOf(machine).values()];
    const sources = new Map(nodes.map((node) => [node.key, node.sources]));
    expect(verdict.ok, `chart ${seed}`).toBe(true);
    expect(visited, `chart ${seed}`).toEqual(new Set(nodes.map(({ value }) => value)));
    for (const goal of [...visited].slice(-3)) {
      const name = `chart ${seed}, goal ${goal}`;
      const reaching = new Set(nodes.filter(({ value }) => value === goal).map(({ key }) => key));
      for (const key of reaching) for (const source of sources.get(key)!) reaching.add(source);
      const Goal = (snapshot: AnyMachineSnapshot) => textOf(snapshot) === goal;
      const { ok, counterexample } = checkChart(machine, { ...options, canReach: { Goal } });
      expect(ok, name).toBe(reaching.size === nodes.length);
      counts[ok ? 'passes' : 'failures']++;
      const Avoid = (snapshot: AnyMachineSnapshot) => !Goal(snapshot);
      const witness = checkChart(machine, { ...options, invariants: { Avoid } }).counterexample!;
      expect(run(machine, movesOf(witness.events)).value, name).toBe(goal);
      if (movesOf(witness.events).includes('tick')) counts.waits++;
      const sut = () => ({ send() {}, check() {} });
      await testEvents(machine, { events: witness.events, sut, waive: ['unknown-name'] });
      if (!ok)
        expect(reaching, name).not.toContain(run(machine, movesOf(counterexample!.events)).key);
    }
  }
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(0);
});
