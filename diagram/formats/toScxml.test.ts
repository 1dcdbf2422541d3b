import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { clientMachine } from '../../machines/client/client.js';
import { server } from '../../machines/server.js';
import { progressMachine } from '../../machines/state/progress.js';
import { type ChartState, type ChartTransition, chartOf } from '../chart.js';
import { everything, hostile } from '../testSupport/everything.fixture.js';
import { withActive } from '../withActive.js';
import { withCoverage } from '../withCoverage.js';
import { inMatchingOrder } from './scxmlEvents.js';
import { toScxml } from './toScxml.js';

/** A parsed XML element. */
interface Element {
  readonly tag: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: Element[];
}

describe('the SCXML of a chart', () => {
  it.each([server, clientMachine, progressMachine, everything, hostile])(
    'round-trips the chart of $id',
    (machine) => {
      const chart = chartOf(machine);
      const states = readXml(toScxml(chart).replace(/^.*"_done".*$/gmu, '')).children.filter(
        isState,
      );
      const idOf = idsIn(states);
      const isFramed = states.some(({ attributes }) => idOf(attributes['id']!) === chart.id);
      expect(states.map((state) => stateOf(state, idOf))).toEqual(
        (isFramed ? [chart] : chart.states).map(expected),
      );
    },
  );

  const textOf = (config: object) => {
    const states = { a: config, b: { initial: 'c', states: { c: {} } } };
    return toScxml(chartOf(createMachine({ id: 'm', initial: 'a', states } as never)));
  };

  it('uses the standard elements where SCXML has them', () => {
    const text = toScxml(chartOf(everything));
    for (const line of [
      '<parallel id="everything.working">',
      '<history id="everything.working.whole" type="deep">',
      '<final id="everything.over"',
      '<raise event="next" raftchart:name="raise next {by: 2}"/>',
      '<send id="alarm" event="woken" delay="100ms"',
      '<cancel sendid="alarm"',
      '<content expr="{&quot;side&quot;:&quot;left&quot;}"/>',
      'event="done.state.everything.working"',
      'event="done.invoke.fetching"',
      'target="everything.working.left.b everything.working.right.d"',
      'cond="isOpen &amp;&amp; !isLate"',
    ]) {
      expect(text).toContain(line);
    }
  });

  it('expresses a delay as an event that is sent on entry and cancelled on exit', () => {
    const text = textOf({ after: { 100: 'b', soon: 'b' } });
    const name = 'after.100.m.a';
    expect(text).toContain(`<send id="${name}" event="${name}" delay="100ms"/>`);
    expect(text).toContain(`<cancel sendid="${name}"/>`);
    expect(text).toContain(`<transition event="${name}" target="m.b"`);
    expect(text).toContain('delayexpr="soon"');
  });

  it('marks a transition to a child as internal unless it re-enters', () => {
    const children = { initial: 'd', states: { d: {} } };
    expect(textOf({ ...children, on: { go: '.d' } })).toContain('target="m.a.d" type="internal"');
    const reentering = { target: '.d', reenter: true };
    expect(textOf({ ...children, on: { go: reentering } })).not.toContain('internal');
  });

  it('omits computed output, and sanitizes ids', () => {
    const states = { '1 a': { type: 'final', output: () => 1 } };
    const machine = createMachine({ id: 'm', initial: '1 a', states } as never);
    const text = toScxml(chartOf(machine));
    expect(text).not.toContain('<donedata>');
    expect(text).toContain('id="m.1_a" raftchart:id="m.1 a"');
  });

  it('includes active states and coverage', () => {
    const marked = withActive(withCoverage(chartOf(progressMachine), {}), ['probing']);
    expect(toScxml(marked)).toMatch(/id="progress.probing"[^>]* raftchart:active="true"/);
    expect(toScxml(marked)).toContain('raftchart:taken="0"');
  });
});

/** A minimal XML parser for the output of `toScxml`. */
function readXml(text: string): Element {
  const root: Element = { tag: '', attributes: {}, children: [] };
  const open = [root];
  for (const [, closing, tag = '', attributeText = '', empty] of text.matchAll(
    /<(\/?)([\w:]+)((?: [\w:]+="[^"]*")*)(\/?)>/g,
  )) {
    if (closing === '/') {
      expect(open.pop()!.tag).toBe(tag);
      continue;
    }
    const attributes = Object.fromEntries(
      [...attributeText.matchAll(/ ([\w:]+)="([^"]*)"/g)].map(([, name, value]) => [
        name,
        unescapeXml(value!),
      ]),
    );
    const element: Element = { tag, attributes, children: [] };
    open.at(-1)!.children.push(element);
    if (empty === '') open.push(element);
  }
  expect(open).toEqual([root]);
  return root.children[0]!;
}

function unescapeXml(text: string): string {
  return text.replaceAll('&lt;', '<').replaceAll('&quot;', '"').replaceAll('&amp;', '&');
}

function isState({ tag }: Element): boolean {
  return ['state', 'parallel', 'final', 'history'].includes(tag);
}

/** Maps sanitized SCXML ids back to the chart's ids. */
function idsIn(states: readonly Element[]): (id: string) => string {
  const all = (state: Element): Element[] => [state, ...state.children.flatMap(all)];
  const ids = new Map(
    states.flatMap(all).map(({ attributes }) => [attributes['id'], attributes['raftchart:id']]),
  );
  return (id) => ids.get(id) ?? id;
}

function stateOf({ tag, attributes, children }: Element, idOf: (id: string) => string): object {
  const actions = (name: string) =>
    children.filter((child) => child.tag === name).flatMap((child) => rulesOf(child.children));
  const isHistory = tag === 'history';
  return {
    id: idOf(attributes['id']!),
    kind: tag,
    entry: actions('onentry'),
    exit: actions('onexit'),
    invokes: children
      .filter((child) => child.tag === 'invoke')
      .map((child) => child.attributes['src']),
    transitions: isHistory
      ? []
      : children
          .filter((child) => child.tag === 'transition')
          .map((child) => transitionOf(child, idOf)),
    states: children.filter(isState).map((child) => stateOf(child, idOf)),
  };
}

function transitionOf({ attributes, children }: Element, idOf: (id: string) => string): object {
  const { event = 'always', cond, target } = attributes;
  return {
    event: attributes['raftchart:event'] ?? event,
    guard:
      attributes['raftchart:guard'] ?? (/^(?:_event|!\(In)/u.test(cond ?? '') ? undefined : cond),
    targets: (attributes['raftchart:target'] ?? target ?? '').split(' ').filter(Boolean).map(idOf),
    rules: rulesOf(children),
  };
}

/** Returns the action names. The elements generated for a delay have none. */
function rulesOf(elements: readonly Element[]): readonly string[] {
  return elements.flatMap(({ tag, attributes }) => {
    return (tag === 'raftchart:action' ? attributes['name'] : attributes['raftchart:name']) ?? [];
  });
}

/** The expected result, with line breaks replaced by spaces. */
function expected(state: ChartState): object {
  const cleaned = (_key: string, value: unknown) =>
    typeof value === 'string' ? value.replaceAll('\n', ' ') : value;
  return JSON.parse(JSON.stringify(plainState(state)), cleaned) as object;
}

function plainState({ id, type, entry, exit, invokes, transitions, states }: ChartState): object {
  return {
    id,
    kind: type === 'atomic' || type === 'compound' ? 'state' : type,
    entry,
    exit,
    invokes: invokes.map(({ name }) => name),
    transitions: inMatchingOrder(transitions).map(
      ({ event, guard, targets, rules }: ChartTransition) => ({
        event,
        guard,
        targets,
        rules,
      }),
    ),
    states: states.map(plainState),
  };
}
