/**
 * Translates XState's event matching to SCXML's.
 *
 * XState tries a state's transitions for the exact event type, and then those for wildcards, the
 * longest first. SCXML tries them in document order, and a descriptor also matches every longer
 * name: `save` matches `save.draft`, and `done.state.a` matches `done.state.a.b`. So transitions
 * are written in XState's order, and get a test of `_event.name` wherever the two rules differ for
 * an event that the chart names.
 */
import { parseBuiltInEvent } from '../../machines/xstate/xstateInternals.js';
import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';
import { parseRaise } from '../names.js';

export const invalidIdCharacters = /[^\p{L}\p{M}\p{N}._-]/gu;

/** Sanitizes the id of a timer or an invocation. */
export function scxmlId(id: string): string {
  return id.replace(invalidIdCharacters, '_').replace(/^(?=\d)/, '_');
}

/** Returns the transitions in the order in which XState tries them. */
export function inMatchingOrder(
  transitions: readonly ChartTransition[],
): readonly ChartTransition[] {
  const wildcards = transitions.filter(({ type }) => isWildcard(type));
  return [
    ...transitions.filter(({ type }) => !isWildcard(type)),
    ...wildcards.toSorted((a, b) => b.type.length - a.type.length),
  ];
}

export class ScxmlEvents {
  /** The SCXML name of each event type and wildcard that the chart uses. */
  readonly #names = new Map<string, string>();

  /** `ids` maps each state id to its SCXML id. */
  constructor(chart: Chart, ids: ReadonlyMap<string, string>) {
    const states = statesOf(chart);
    const userTypes = new Set(states.flatMap(userEventTypes));
    for (const type of userTypes) {
      let name = type.replace(/\s/gu, '_');
      while (name !== type && userTypes.has(name)) name = `_${name}`;
      userTypes.add(name);
      this.#names.set(type, name);
    }
    for (const { id, states: children, transitions } of states) {
      const stateId = ids.get(id)!;
      if (children.length > 0) this.#names.set(`xstate.done.state.${id}`, `done.state.${stateId}`);
      for (const { type, delay } of transitions) {
        const { kind, about = '', isOfActor } = parseBuiltInEvent(type) ?? {};
        if (isOfActor === true) this.#names.set(type, `${kind}.invoke.${scxmlId(about)}`);
        if (kind === 'after')
          this.#names.set(type, `after.${`${delay}`.replace(invalidIdCharacters, '_')}.${stateId}`);
      }
    }
  }

  nameOf(type: string): string {
    return this.#names.get(type) ?? type;
  }

  /** Returns the `event` attribute for an event type, and the tests that `cond` must include. */
  matcherOf(type: string): { readonly event?: string; readonly tests: readonly string[] } {
    if (type === '') return { tests: [] };
    const name = this.nameOf(type);
    const others = [...this.#names].filter(([other]) => other !== type);
    if (!isWildcard(type)) {
      const isAmbiguous = others.some(
        ([other, otherName]) =>
          covers(`${name}.*`, otherName) || (isWildcard(other) && covers(other, type)),
      );
      return { event: name, tests: isAmbiguous ? [`_event.name === ${literal(name)}`] : [] };
    }
    const differing = others.filter(
      ([other, otherName]) => !isWildcard(other) && covers(type, other) !== covers(name, otherName),
    );
    const missed = differing.filter(([other]) => covers(type, other));
    const excess = differing.filter(([other]) => !covers(type, other));
    return {
      event: [name, ...missed.map(([, otherName]) => otherName)].join(' '),
      tests: excess.map(([, otherName]) => `_event.name !== ${literal(otherName)}`),
    };
  }

  /**
   * Returns the tests under which an event that matches `type` also matches `other`, or undefined
   * if no event matches both.
   */
  overlapTests(type: string, other: string): readonly string[] | undefined {
    if (type === '' || other === '') return undefined;
    if (type === other || (isWildcard(other) && covers(other, type))) return [];
    if (!isWildcard(type) || !covers(type, other)) return undefined;
    const name = this.nameOf(other);
    return isWildcard(other)
      ? [`(_event.name + '.').indexOf(${literal(name.slice(0, -1))}) === 0`]
      : [`_event.name === ${literal(name)}`];
  }
}

/** Returns the event types that a state handles or raises, without XState's own. */
function userEventTypes({ transitions, entry, exit }: ChartState): readonly string[] {
  const actions = [...entry, ...exit, ...transitions.flatMap(({ rules }) => rules)];
  return [
    ...transitions.filter(({ trigger }) => trigger === 'event').map(({ type }) => type),
    ...actions.flatMap((action) => parseRaise(action)?.event ?? []),
  ];
}

function isWildcard(type: string): boolean {
  return type === '*' || type.endsWith('.*');
}

/** Whether a wildcard matches an event name. `a.*` matches `a` and `a.b`, in XState and SCXML. */
function covers(wildcard: string, name: string): boolean {
  return `${name}.`.startsWith(wildcard.slice(0, -1));
}

function literal(name: string): string {
  return `'${name.replace(/['\\]/gu, '\\$&')}'`;
}
