/** Runs the SCXML of random charts in the interpreter SCION, and compares each step with XState. */
import { createRequire } from 'node:module';
import { createContext, runInContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type AnyStateMachine, and, createActor, createMachine, not, or, stateIn } from 'xstate';
import { activeStateNodes } from '../../machines/xstate/xstateInternals.js';
import { sample } from '../../properties/search/fastCheckRuns.js';
import { chartOf } from '../chart.js';
import { safeIdentifiers } from '../escaping.js';
import { randomMachines } from '../testSupport/randomCharts.fixture.js';
import { invalidIdCharacters } from './scxmlEvents.js';
import { toScxml } from './toScxml.js';

interface Interpreter {
  start(): string[];
  gen(event: { name: string }): string[];
  isIn(id: string): boolean;
}

interface Tag {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
}

interface Parser {
  onopentag(tag: Tag): void;
  onclosetag(): void;
  write(text: string): { close(): void };
}

const load = createRequire(import.meta.url);
const sax = load('@scion-scxml/sax') as { parser(isStrict: true): Parser };
const scion = load('@scion-scxml/core') as { Statechart: new (model: () => object) => Interpreter };

interface Node {
  readonly states: Node[];
  readonly transitions: object[];
}

/** Parses SCXML into SCION's input, which has the same elements and attributes as objects. */
function interpreterOf(text: string): Interpreter {
  const open: Node[] = [{ states: [], transitions: [] }];
  const data: Record<string, unknown> = {
    In: (id: string) => interpreter.isIn(id),
  };
  const parser = sax.parser(true);
  parser.onopentag = ({ name, attributes }) => {
    const { id, expr, type, event, cond, target, initial } = attributes;
    const parent = open.at(-1)!;
    const node = { id, $type: name, initial, isDeep: type === 'deep', states: [], transitions: [] };
    open.push(node);
    if (name === 'data') data[id!] = JSON.parse(expr!);
    else if (name === 'transition') {
      const test =
        cond && ((_event: unknown) => runInContext(cond, Object.assign(data, { _event })));
      parent.transitions.push({ type, event, cond: test, target: target?.split(' ') });
    } else if (name !== 'datamodel') parent.states.push(node);
  };
  parser.onclosetag = () => void open.pop();
  parser.write(text).close();
  createContext(data);
  const interpreter = new scion.Statechart(() => open[0]!.states[0]!);
  return interpreter;
}

/** Sends the events to both interpreters. A guard is true if its label contains `yes` or `是`. */
async function expectSameSteps(source: AnyStateMachine, events: readonly string[]): Promise<void> {
  const [yes, no] = [() => true, () => false];
  const is = (_: unknown, answer: unknown) => answer === 'yes';
  const machine = source.provide({ guards: { yes, no, is, 是: yes, 否: no } });
  const chart = chartOf(machine);
  const text = toScxml(chart).replace(/"false"(?= raftchart:guard=".*(?:yes|是))/gu, '"true"');
  const interpreter = interpreterOf(text);
  const ids = safeIdentifiers(chart, [], invalidIdCharacters);
  const actor = createActor(machine).start();
  interpreter.start();
  for (const [i, type] of events.entries()) {
    actor.send({ type });
    const active = interpreter.gen({ name: type });
    const snapshot = actor.getSnapshot();
    const message = `${events.slice(0, i + 1).join(' ')}\n${text}`;
    // SCION's own `isFinal` is also true for nested final states, so test for a top-level one.
    const isFinal = text.includes(`\n  <final id="${active[0]}"`);
    expect(isFinal, message).toBe(snapshot.status === 'done');
    if (snapshot.status === 'done') return;
    const leaves = activeStateNodes(snapshot).filter(({ type }) => /atomic|final/u.test(type));
    expect(active.toSorted(), message).toEqual(leaves.map(({ id }) => ids.get(id)!).toSorted());
  }
}

it('SCXML takes the same transitions as XState in random charts', async () => {
  const types = ['save', 'save.draft', 'save.draft.now', 'done', 'error', '保存', "it's"];
  const guards = [
    ['yes', 'no', '是', '否', or(['no', 'yes']), and(['yes', not('是')])],
    ['yes', 'no'].map((params) => ({ type: 'is', params })),
  ].flat();
  const machines = randomMachines(100, {
    names: ['a', 'b', 'c', 'd e', '状態', '待機'],
    eventOf: (_, pick) => pick([...types, 'save.*', 'save.draft.*', 'done.*']),
    guardOf: (pick) => pick([undefined, pick(guards)]),
  });
  const events = fc.array(fc.constantFrom(...types), { minLength: 12, maxLength: 12 });
  const runs = sample(events, { seed: 1, numRuns: machines.length });
  for (const [i, machine] of machines.entries()) await expectSameSteps(machine, runs[i]!);
});

it('SCXML tries `*` last, and evaluates `stateIn` for a state value', async () => {
  const go = { guard: stateIn({ left: 'b' }), target: 'b' };
  const left = { initial: 'a', states: { a: { on: { '*': 'c', next: 'b' } }, b: {}, c: {} } };
  const right = { initial: 'a', states: { a: { on: { go } }, b: {} } };
  const machine = createMachine({ type: 'parallel', states: { left, right } } as never);
  for (const first of ['next', 'next.one', 'go']) await expectSameSteps(machine, [first, 'go']);
});
