/** The lint rules about the keys and values of a configuration, as its author wrote it. */

import { listOf } from '../../machines/basics/arrays.js';
import type { ChartState } from '../chart.js';
import { type Fields, fieldsOf, type Keys, type LintContext, suggestion } from './lintContext.js';
import type { LintRule } from './lintRules.js';

/** The keys of one kind of object. */
interface KeyTable {
  readonly title: string;
  readonly common: readonly string[];
  readonly onlyIn5: readonly string[];
  /** The keys that only XState 4 reads, each with its replacement, if there is one. */
  readonly onlyIn4: Readonly<Record<string, string>>;
}

const behaviorKeys = ['on', 'after', 'always', 'entry', 'exit', 'invoke', 'onDone'];
const structureKeys = ['id', 'type', 'initial', 'states', 'history'];
const stateKeys: KeyTable = {
  title: 'a state',
  common: [...behaviorKeys, ...structureKeys, 'meta', 'tags', 'description', 'order'],
  onlyIn5: ['output', 'route'],
  onlyIn4: {
    onEntry: 'entry',
    onExit: 'exit',
    activities: 'invoke',
    data: 'output',
    parallel: "type: 'parallel'",
    key: 'id',
    strict: '',
    delimiter: '',
  },
};
const historyKeys: KeyTable = { ...stateKeys, common: [...stateKeys.common, 'target'] };
const rootKeys: KeyTable = {
  title: 'a machine',
  common: [...stateKeys.common, 'context', 'version', '$schema'],
  onlyIn5: [...stateKeys.onlyIn5, 'types', 'schemas', 'options'],
  onlyIn4: {
    ...stateKeys.onlyIn4,
    schema: 'types',
    tsTypes: '',
    predictableActionArguments: '',
    preserveActionOrder: '',
  },
};
const transitionKeys: KeyTable = {
  title: 'a transition',
  common: ['target', 'actions', 'meta', 'description'],
  onlyIn5: ['guard', 'reenter'],
  onlyIn4: {
    cond: 'guard',
    in: 'the guard stateIn',
    internal: 'reenter',
    event: '',
    delay: 'after',
  },
};
const invokeKeys: KeyTable = {
  title: 'invoke',
  common: ['id', 'src', 'onDone', 'onError'],
  onlyIn5: ['input', 'systemId', 'onSnapshot'],
  onlyIn4: { data: 'input', autoForward: 'forwardTo', forward: 'forwardTo', meta: '' },
};
const implementationKeys: KeyTable = {
  title: 'the implementations',
  common: ['actions', 'guards', 'delays'],
  onlyIn5: ['actors', 'types', 'schemas'],
  onlyIn4: { services: 'actors', activities: 'actors' },
};
const allTables = [stateKeys, transitionKeys, invokeKeys, rootKeys, implementationKeys];

/** Keys of XState 4 that a chart still runs correctly without, although they have a replacement. */
const harmlessKeysOf4 = ['schema', 'key'];

const stateTypes = ['atomic', 'compound', 'parallel', 'final', 'history'];

export function checkConfig(context: LintContext): void {
  for (const state of context.graph.states) new StateChecker(context, state).run();
}

class StateChecker {
  readonly #context: LintContext;
  readonly #state: ChartState;
  readonly #config: Fields;

  constructor(context: LintContext, state: ChartState) {
    this.#context = context;
    this.#state = state;
    this.#config = fieldsOf(context.configOf(state));
  }

  run(): void {
    if (this.#state === this.#context.graph.states[0]) this.#checkRoot();
    else this.#checkKeys(this.#config, this.#state.history ? historyKeys : stateKeys, []);
    for (const key of ['states', 'on', 'after']) this.#checkRepeats(this.#config[key], [key]);
    this.#checkType();
    this.#checkIds();
    for (const key of ['always', 'onDone']) this.#checkTransitions(this.#config[key], [key]);
    for (const key of ['on', 'after']) this.#checkTransitionMap(key);
    for (const [i, invocation] of listOf(this.#config['invoke']).entries())
      this.#checkInvocation(fieldsOf(invocation), ['invoke', i]);
  }

  #report(rule: LintRule, keys: Keys, message: string): void {
    this.#context.report(rule, { state: this.#state, keys }, message);
  }

  #checkRoot(): void {
    const { implementations, removedCalls, version } = this.#context.written;
    this.#checkKeys(this.#config, rootKeys, []);
    this.#checkKeys(implementations, implementationKeys, []);
    for (const name of removedCalls)
      this.#report('xstate4-leftover', [], `XState 5 has no ${name}()`);
    if (version !== 5 || this.#config['output'] !== undefined) return;
    for (const state of this.#state.states.filter(
      ({ type, output }) => type === 'final' && output,
    )) {
      const message = 'XState 5 drops this output, because the machine has no output of its own';
      this.#context.report('xstate4-leftover', { state, keys: ['output'] }, message);
    }
  }

  #checkKeys(fields: Fields, { title, common, onlyIn4, onlyIn5 }: KeyTable, keys: Keys): void {
    this.#checkRepeats(fields, keys);
    const { version, isUnknown } = this.#context.written;
    const known = [
      ...common,
      ...(version === 4 ? [] : onlyIn5),
      ...(version === 5 ? [] : Object.keys(onlyIn4)),
    ];
    for (const [key, value] of Object.entries(fields)) {
      if (known.includes(key) || value === undefined || isUnknown(key)) continue;
      if (Object.hasOwn(onlyIn4, key)) {
        const remedy = onlyIn4[key] ? `use ${onlyIn4[key]}` : 'remove it';
        // In XState 5, a transition is internal by default.
        const isHarmless =
          !onlyIn4[key] || harmlessKeysOf4.includes(key) || (key === 'internal' && value === true);
        const leftover = isHarmless ? 'unused-key' : 'xstate4-leftover';
        const rule = key === 'cond' ? 'ignored-cond' : leftover;
        this.#report(rule, [...keys, key], `XState 5 ignores ${key}; ${remedy}`);
        continue;
      }
      const home = allTables.find((table) => [...table.common, ...table.onlyIn5].includes(key));
      const hint = suggestion(key, known) || (home ? `; it is a key of ${home.title}` : '');
      const message = onlyIn5.includes(key)
        ? `XState 4 ignores ${key}, which is a key of XState 5`
        : `XState ignores ${key} in ${title}${hint}`;
      this.#report('unknown-key', [...keys, key], message);
    }
  }

  #checkRepeats(value: unknown, keys: Keys): void {
    for (const key of this.#context.written.repeatedKeysOf(fieldsOf(value)))
      this.#report('duplicate-key', [...keys, key], `${key} replaces an earlier key of that name`);
  }

  #checkType(): void {
    const { type, initial, history } = this.#config;
    if (typeof type === 'string' && !stateTypes.includes(type))
      this.#report(
        'invalid-value',
        ['type'],
        `${type} is not a type of state${suggestion(type, stateTypes)}`,
      );
    if (typeof history === 'string' && !['shallow', 'deep'].includes(history))
      this.#report('invalid-value', ['history'], `history is shallow or deep, not ${history}`);
    if (type === 'parallel' && initial)
      this.#report('unused-key', ['initial'], 'initial selects nothing in a parallel state');
    if (this.#context.graph.endsMachine(this.#state) && this.#state.invokes.length > 0)
      this.#report(
        'unknown-key',
        ['invoke'],
        'the machine ends in this state, and waits for no invoked actor',
      );
  }

  #checkIds(): void {
    const { graph, written } = this.#context;
    const state = this.#state;
    const earlier = graph.states.slice(0, graph.states.indexOf(state));
    const twin = earlier.find(({ id }) => id === state.id);
    if (twin !== undefined && !written.isUnknown(state.id))
      this.#report(
        'duplicate-id',
        ['id'],
        `${this.#context.nameOf(twin)} also has the id ${state.id}`,
      );
    for (const [i, { id }] of state.invokes.entries()) {
      const others = earlier.filter((other) => graph.coincides(state, other));
      const running = [...others.flatMap(({ invokes }) => invokes), ...state.invokes.slice(0, i)];
      if (running.some((other) => other.id === id) && !written.isUnknown(id))
        this.#report(
          'duplicate-id',
          ['invoke', i, 'id'],
          `another actor with the id ${id} can run at the same time`,
        );
    }
  }

  #checkTransitionMap(key: string): void {
    const map = this.#config[key];
    if (Array.isArray(map) && this.#context.written.version === 5)
      return this.#report(
        'xstate4-leftover',
        [key],
        `in XState 5, ${key} is an object, not a list`,
      );
    for (const [name, transitions] of Object.entries(fieldsOf(map))) {
      const keys = [key, name];
      // `exit` and `entry` are also plausible names of events.
      if (/^(?:always|after|invoke|onDone|onError|target|actions)$/u.test(name)) {
        this.#report(
          'unknown-key',
          keys,
          `inside ${key}, ${name} is only the name of ${key === 'on' ? 'an event' : 'a delay'}`,
        );
        continue;
      }
      if (key === 'on') this.#checkEvent(name);
      this.#checkTransitions(transitions, keys);
    }
  }

  #checkEvent(name: string): void {
    const keys = ['on', name];
    if (name === 'undefined')
      this.#report('invalid-value', keys, 'the name of the event is undefined');
    if (/\w\*$|^\*\.|\.\*\./u.test(name))
      this.#report('invalid-value', keys, `${name} is no wildcard; use * or a prefix with .*`);
    if (
      this.#context.written.version === 5 &&
      /^(?:done\.(?:invoke|state)|error\.(?:platform|execution))\b/u.test(name)
    )
      this.#report('xstate4-leftover', keys, `XState 5 never sends ${name}; use onDone or onError`);
  }

  #checkTransitions(transitions: unknown, keys: Keys): void {
    for (const [i, fields] of listOf(transitions).map(fieldsOf).entries()) {
      this.#checkKeys(fields, transitionKeys, [...keys, i]);
      if (typeof fields['guard'] === 'boolean')
        this.#report(
          'invalid-value',
          [...keys, i, 'guard'],
          'a guard is a function or a name, not a boolean',
        );
    }
  }

  #checkInvocation(fields: Fields, keys: Keys): void {
    // XState 4 also takes a machine in place of an invocation.
    if ('root' in fields && this.#context.written.version !== 5) return;
    if (!('src' in fields)) this.#report('invalid-value', keys, 'invoke needs an object with src');
    if ('transition' in fields) return;
    this.#checkKeys(fields, invokeKeys, keys);
    for (const key of ['onDone', 'onError', 'onSnapshot'])
      this.#checkTransitions(fields[key], [...keys, key]);
  }
}
