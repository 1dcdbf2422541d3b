/** Test fixture: random machines with nested, parallel, final and history states. */
import * as fc from 'fast-check';
import { type AnyStateMachine, createMachine } from 'xstate';
import { sample } from '../../properties/search/fastCheckRuns.js';

/** Words in several scripts, some with joiners, and text that is syntax in some format. */
export const awkwardWords: readonly string[] = [
  ['start', 'end', 'idle', 'root', '状態', '待機', 'ожидание', 'حالة', 'מצב', 'สถานะ', 'état'],
  ['می\u200cروم', 'क्\u200dष', '👩\u200d💻', '𠮷野', 'a_b_c', '_a_', '**b**', '`c`', '$$d$$'],
  ['a<b', 'x && y', '"q"', "it's", 'a: b;', '[x](y)', '{z}', '- a', '1) a', '~~s~~', '[[u]]'],
  ['%date()', 'a | b', '&lt;', 'fa:fa-car', '!x', '@y', '==', 'a--b', 'www//x'],
].flat();

export interface RandomChartOptions {
  /** The keys of states. They must contain no `.` or `#`. */
  readonly names: readonly string[];
  /** Returns the event of a transition. `serial` is unique in the machine. */
  readonly eventOf: (serial: number, pick: Pick) => string;
  /** Returns the guard of a transition, or undefined for none. */
  readonly guardOf: (pick: Pick) => unknown;
}

type Pick = <T>(items: readonly T[]) => T;

interface StateConfig {
  type?: string;
  history?: string;
  initial?: string;
  states?: Record<string, StateConfig>;
  on?: Record<string, object[]>;
  onDone?: object;
}

/** Returns `count` machines. The same arguments give the same machines. */
export function randomMachines(count: number, options: RandomChartOptions): AnyStateMachine[] {
  const numbers = fc.iterator(fc.noBias(fc.nat()), { minLength: Infinity });
  return sample(numbers, { seed: 1, numRuns: count }).map((stream) => {
    return randomMachine((items) => items[stream.next().value! % items.length]!, options);
  });
}

function randomMachine(pick: Pick, options: RandomChartOptions): AnyStateMachine {
  const states = new Map<string, StateConfig>();
  const addState = (id: string, depth: number, type: string): StateConfig => {
    const state: StateConfig = { type };
    states.set(id, state);
    if (type === 'history') state.history = pick(['shallow', 'deep']);
    if (type !== 'compound' && type !== 'parallel') return state;
    const names = [...new Set([0, 1, 2].map(() => pick(options.names)))];
    if (type === 'compound') state.initial = names[0]!;
    const children = names.map((name, i) => {
      const types = [
        ...(type === 'parallel' ? ['compound'] : ['atomic', 'atomic']),
        ...(type === 'compound' && depth < 2 ? ['compound', 'parallel'] : []),
        ...(type === 'compound' && i > 0 ? ['final'] : []),
        ...(type === 'compound' && i > 1 && depth > 0 ? ['history'] : []),
      ];
      return [name, addState(`${id}.${name}`, depth + 1, pick(types))] as const;
    });
    state.states = Object.fromEntries(children);
    return state;
  };
  const root = addState('m', 0, pick(['compound', 'compound', 'parallel']));
  const targets = [...states.keys()].slice(1);
  let serial = 0;
  for (const [id, state] of states) {
    if (state.type === 'final' || state.type === 'history') continue;
    state.on = {};
    for (let left = pick([0, 1, 2, 3]); left > 0; left--) {
      const target = id === 'm' ? pick(targets) : pick([id, pick(targets), pick(targets)]);
      const reenter = id !== 'm' && pick([true, false]);
      const move = { target: `#${target}`, reenter };
      const transition = { guard: options.guardOf(pick), ...pick([move, move, move, {}]) };
      (state.on[options.eventOf(serial++, pick)] ??= []).push(transition);
    }
    const exits = targets.filter((target) => states.get(target)!.type === 'atomic');
    if (id !== 'm' && state.states !== undefined && exits.length > 0 && pick([true, false]))
      state.onDone = { target: `#${pick(exits)}` };
  }
  return createMachine({ id: 'm', ...root } as never);
}
