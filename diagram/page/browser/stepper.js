/** Steps through a chart as XState would, but the reader chooses among guarded transitions. */

/**
 * @typedef {{ event: string, type: string, guard?: string, isFallback?: boolean,
 *   targets: string[], rowTargets?: string[], reenters: boolean, taken?: number | true,
 *   change?: string }} Transition
 * @typedef {{ id: string, name: string, type: string, history?: string, isInvoked?: boolean,
 *   isActive?: boolean, hiddenStates?: number, change?: string,
 *   initial?: { targets: string[] }, transitions: Transition[], states: State[] }} State
 * @typedef {{ active: Set<State>, history: Map<State, State[]> }} Configuration
 * @typedef {{ source: State, transition: Transition }} Choice
 */

/** The most steps that one event may cause, so that a cycle of `always` transitions ends. */
const microstepsMax = 100;

const doneStatePrefix = 'xstate.done.state.';

export class Stepper {
  /** @type {Map<string, State>} */
  byId = new Map();
  /** @type {Map<State, State>} */
  #parents = new Map();
  #root;

  /** @param {State} root */
  constructor(root) {
    this.#root = root;
    const visit = (/** @type {State} */ state) => {
      this.byId.set(state.id, state);
      for (const child of state.states) {
        this.#parents.set(child, state);
        visit(child);
      }
    };
    visit(root);
  }

  /** Returns a state and its ancestors, innermost first. @param {State} state @returns {State[]} */
  pathOf(state) {
    const parent = this.#parents.get(state);
    return parent === undefined ? [state] : [state, ...this.pathOf(parent)];
  }

  /** @returns {Configuration} */
  start() {
    const configuration = { active: new Set([this.#root]), history: new Map() };
    this.#complete(configuration, this.#root);
    return this.#settle(configuration, new Set());
  }

  /** Returns the states that the chart marks as active, or else the start. */
  marked() {
    if (!this.#root.isActive) return this.start();
    /** @type {Configuration} */
    const configuration = { active: new Set(), history: new Map() };
    for (const state of this.byId.values()) if (state.isActive) this.#enter(configuration, state);
    this.#complete(configuration, this.#root);
    return configuration;
  }

  /** Returns the transitions that could be taken. @param {Configuration} configuration */
  choices(configuration) {
    /** @type {Map<Transition, Choice>} */
    const choices = new Map();
    for (const leaf of this.leaves(configuration)) {
      const decided = new Set();
      for (const choice of this.#candidates(leaf)) {
        if (decided.has(choice.transition.type)) continue;
        if (this.#awaitsFinalState(configuration, choice.transition)) continue;
        if (choice.transition.guard === undefined) decided.add(choice.transition.type);
        choices.set(choice.transition, choice);
      }
    }
    return this.#isDone(configuration, this.#root) ? [] : [...choices.values()];
  }

  /**
   * Takes a transition, and the unguarded ones that other regions have for its event.
   * @param {Configuration} before @param {Choice} chosen
   */
  step(before, chosen) {
    const configuration = { active: new Set(before.active), history: new Map(before.history) };
    this.#dispatch(configuration, chosen.transition.type, chosen);
    return this.#settle(configuration, this.#doneStates(before));
  }

  /** Returns the active states that have no children of their own. @param {Configuration} c */
  leaves({ active }) {
    const isLeaf = (/** @type {State} */ state) => state.states.every((child) => child.isInvoked);
    return [...this.byId.values()].filter((state) => active.has(state) && isLeaf(state));
  }

  /**
   * Whether a transition is the `onDone` of a state that has not finished. That is unknown if the
   * chart leaves out the state's children.
   * @param {Configuration} configuration @param {Transition} transition
   */
  #awaitsFinalState(configuration, { type }) {
    if (!type.startsWith(doneStatePrefix)) return false;
    const state = this.byId.get(type.slice(doneStatePrefix.length));
    if (state === undefined) return false;
    const hides = (/** @type {State} */ s) =>
      configuration.active.has(s) && s.hiddenStates !== undefined;
    const isUnknown = hides(state) || (state.type === 'parallel' && state.states.some(hides));
    return !isUnknown && !this.#isDone(configuration, state);
  }

  /** Returns the transitions of a state and its ancestors in its machine. @param {State} leaf */
  #candidates(leaf) {
    const path = this.pathOf(leaf);
    const end = path.findIndex((state) => state.isInvoked);
    return (end < 0 ? path : path.slice(0, end + 1)).flatMap((source) =>
      source.transitions.map((transition) => ({ source, transition })),
    );
  }

  /**
   * Sends an event to every region, and returns whether a transition was taken.
   * @param {Configuration} configuration @param {string} type @param {Choice} [chosen]
   */
  #dispatch(configuration, type, chosen) {
    /** @type {Map<Transition, Choice>} */
    const selected = new Map();
    for (const leaf of this.leaves(configuration)) {
      const candidates = this.#candidates(leaf).filter(
        ({ transition }) => transition.type === type,
      );
      // Without a choice by the reader, a guard stops the search.
      const choice =
        candidates.find(({ transition }) => transition === chosen?.transition) ??
        candidates.find(({ transition }) => chosen === undefined || transition.guard === undefined);
      const isTaken = choice?.transition === chosen?.transition || !choice?.transition.guard;
      if (choice !== undefined && isTaken) selected.set(choice.transition, choice);
    }
    const choices = [...selected.values()];
    const isPreempted = (/** @type {Choice} */ { source, transition }) =>
      transition !== chosen?.transition &&
      choices.some(
        (other) => other.source !== source && this.pathOf(other.source).includes(source),
      );
    const exited = new Set();
    for (const choice of choices.filter((one) => !isPreempted(one)))
      if (!exited.has(choice.source)) this.#take(configuration, choice, exited);
    return choices.length > 0;
  }

  /** @param {Configuration} configuration @param {Choice} choice @param {Set<State>} exited */
  #take(configuration, { source, transition }, exited) {
    const { active, history } = configuration;
    const targets = this.#statesOf(transition.targets);
    if (targets.length === 0) return;
    const contains = (/** @type {State} */ state) =>
      targets.every((target) => this.pathOf(target).includes(state));
    const staysInside = contains(source) && !transition.reenters;
    const isAbove = (/** @type {State} */ state) => contains(state) && !targets.includes(state);
    const domain = staysInside
      ? source
      : (this.pathOf(source).slice(1).find(isAbove) ?? this.#root);
    const leaving = [...active].filter((s) => s !== domain && this.pathOf(s).includes(domain));
    for (const state of leaving) {
      for (const node of state.states.filter(({ type }) => type === 'history')) {
        const isKept = (/** @type {State} */ s) =>
          node.history === 'deep' ? this.pathOf(s).includes(state) : this.#parents.get(s) === state;
        history.set(node, leaving.filter(isKept));
      }
    }
    for (const state of leaving) {
      active.delete(state);
      exited.add(state);
    }
    for (const target of targets) this.#enter(configuration, target);
    this.#complete(configuration, this.#root);
  }

  /** Activates a state and its ancestors. @param {Configuration} c @param {State} state */
  #enter(c, state) {
    if (state.type !== 'history') {
      for (const ancestor of this.pathOf(state)) c.active.add(ancestor);
      return;
    }
    for (const ancestor of this.pathOf(state).slice(1)) c.active.add(ancestor);
    const restored = c.history.get(state) ?? this.#statesOf(state.initial?.targets ?? []);
    for (const target of restored) this.#enter(c, target);
  }

  /** Activates missing initial states. @param {Configuration} c @param {State} state */
  #complete(c, state) {
    const hasActiveChild = state.states.some((child) => !child.isInvoked && c.active.has(child));
    if (state.type === 'compound' && !hasActiveChild)
      for (const target of this.#statesOf(state.initial?.targets ?? [])) this.#enter(c, target);
    for (const child of state.states) {
      const isAlways = child.isInvoked || (state.type === 'parallel' && child.type !== 'history');
      if (isAlways) c.active.add(child);
      if (c.active.has(child)) this.#complete(c, child);
    }
  }

  /**
   * Takes the eventless transitions, and those for states that have finished.
   * @param {Configuration} configuration @param {Set<State>} done
   */
  #settle(configuration, done) {
    let reported = done;
    for (let i = 0; i < microstepsMax; i++) {
      const nowDone = this.#doneStates(configuration);
      reported = new Set([...reported].filter((state) => nowDone.has(state)));
      if (this.#dispatch(configuration, '')) continue;
      const finished = [...nowDone].findLast((state) => !reported.has(state));
      if (finished === undefined) break;
      reported.add(finished);
      this.#dispatch(configuration, doneStatePrefix + finished.id);
    }
    return configuration;
  }

  /** @param {Configuration} configuration */
  #doneStates(configuration) {
    return new Set([...this.byId.values()].filter((state) => this.#isDone(configuration, state)));
  }

  /** @param {Configuration} c @param {State} state @returns {boolean} */
  #isDone(c, state) {
    const children = state.states.filter((child) => c.active.has(child) && !child.isInvoked);
    return state.type === 'parallel'
      ? children.length > 0 &&
          children.every((child) => child.type === 'final' || this.#isDone(c, child))
      : children.some(({ type }) => type === 'final');
  }

  /** @param {string[]} ids */
  #statesOf(ids) {
    return ids.flatMap((id) => this.byId.get(id) ?? []);
  }
}
