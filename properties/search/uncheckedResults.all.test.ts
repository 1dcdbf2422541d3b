import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fromReducer } from '../../actors/applying/fromReducer.js';
import { reducerModel } from '../../sim/linearizability/reducerModel.js';
import { allLaws } from '../laws/allLaws.js';
import { search } from './assertLaws.js';

type Entries = Readonly<Record<string, number>>;

const mapWith = (get: (state: Entries, key: string) => unknown) => ({
  initial: {} as Entries,
  apply: (state: Entries, { type, key }: { type: string; key: string }) =>
    type === 'get'
      ? { state, result: get(state, key) }
      : { state: { ...state, [key]: 1 }, result: undefined },
});
const map = mapWith((state, key) => state[key]);
const command = fc.record({ type: fc.constantFrom('put', 'get'), key: fc.constantFrom('a', 'b') });
const model = reducerModel(map);

/** Searches a machine that has no `query`, and returns the name of the violated invariant. */
function violationOf(reducer: any, options: object = {}): string | undefined {
  const stateMachine = (...args: []) => ({
    ...(fromReducer(reducer) as any)(...args),
    query: undefined,
  });
  const limits = { runs: 8, failuresMax: 1, shrinkRunsMax: 0 };
  return search({ stateMachine, command, model, ...limits, ...options }).found?.violation.law;
}

describe('a search with a model', () => {
  it('accepts undefined only where the model expects nothing', () => {
    expect(violationOf(map)).toBeUndefined();
    expect(violationOf(mapWith(() => undefined))).toBe('Linearizability');
  });

  it('warns of results that it cannot check', () => {
    expect(() => violationOf(map, { model: { ...model, answer: undefined } })).toThrow(
      'an `answer`',
    );
    expect(() => violationOf(mapWith(() => JSON.parse('')))).toThrow('no command of type get');
    expect(() => violationOf(map, { command: fc.constant(undefined) })).toThrow('only undefined');
  });

  it('takes null for a command', () => {
    const toggle = { initial: false, apply: (isOn: boolean) => ({ state: !isOn, result: !isOn }) };
    expect(
      violationOf(toggle, { command: fc.constant(null), model: reducerModel(toggle) }),
    ).toBeUndefined();
  });

  it('expects no sum from a machine without results', () => {
    const options = { command: fc.nat(9), model: undefined, laws: allLaws };
    expect(violationOf(map, options)).toBeUndefined();
  });
});
