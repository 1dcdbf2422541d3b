/** The lint rules about actions, guards, actors and delays. They read code, and never call it. */
import type { AnyStateNode } from 'xstate';
import {
  type BuiltInFunction,
  builtInActionTypes,
  builtInArguments,
  implementationsOf,
  invokedSources,
  parseBuiltInEvent,
} from '../../machines/xstate/xstateInternals.js';
import { sourceOf, withoutLiterals } from '../functionSource.js';
import {
  fieldsOf,
  type ImplementationKind,
  keysOf,
  type LintContext,
  referencedName,
  suggestion,
  type Use,
} from './lintContext.js';

/** Matches code that can give implementations to a finished machine. */
const providerPattern =
  /\.(?:provide|withConfig)\s*[(<]|\buse(?:\w*Machine|Interpret)\s*[(<][^;]{0,200},|\boptions=\{/u;
const creators = 'assign|raise|send(?:To|Parent)|forwardTo|emit|(?:spawn|stop)Child|enqueueActions';
const creatorCall = new RegExp(String.raw`(?:[{;)]|=>|\breturn|\belse) ?(${creators})\(`, 'u');

export function checkImplementations(context: LintContext): void {
  const checker = new ImplementationChecker(context);
  const guardKey = context.written.version === 4 ? 'cond' : 'guard';
  for (const state of context.graph.states) {
    for (const use of context.actionsOf(state)) checker.checkAction(use);
    for (const [i, value] of invokedSources(context.nodeOf(state)).entries())
      checker.checkActor({ state, keys: ['invoke', i, 'src'], value });
    for (const transition of state.transitions) {
      const keys = keysOf(state, transition);
      const { guard } = context.definitionOf(state, transition);
      if (guard) checker.checkGuard({ state, keys: [...keys, guardKey], value: guard, transition });
      if (transition.trigger === 'after')
        checker.checkName('delays', { state, keys, value: transition.delay });
    }
  }
}

/** Reports each faulty name or function once, at its first use. */
class ImplementationChecker {
  readonly #context: LintContext;
  readonly #seen = new Set<unknown>();

  constructor(context: LintContext) {
    this.#context = context;
  }

  checkName(kind: ImplementationKind, use: Use): void {
    const { machine, written } = this.#context;
    const name = referencedName(use.value);
    if (name === undefined || written.isUnknown(name) || !this.#isFirst(`${kind} ${name}`)) return;
    const implementations = implementationsOf(machine);
    const names = Object.keys(implementations[kind]);
    const { activities } = written.implementations;
    if (names.includes(name) || name in fieldsOf(activities)) return;
    if ([...names, ...Object.keys(written.implementations), activities].some(written.isUnknown))
      return;
    // An exported chart without any implementation is meant to be completed by its users.
    const isBare = Object.values(implementations).every(
      (byName) => Object.keys(byName).length === 0,
    );
    const isDuration = kind === 'delays' && /^\d/u.test(name);
    if (isBare && written.isExported && !isDuration) return;
    const hint = isDuration ? '; write a number of milliseconds' : suggestion(name, names);
    const message = `nothing defines the ${kind.slice(0, -1)} ${name}${hint}`;
    this.#context.report('undefined-name', use, message, [
      providerPattern,
      definitionPattern(kind, name),
    ]);
  }

  checkActor(use: Use): void {
    const context = this.#context;
    this.checkName('actors', use);
    const logic = context.resolve('actors', use.value);
    if (logic instanceof Promise)
      context.report('invalid-value', use, 'src is a promise that has already started');
    if (context.written.version === 5 && typeof logic === 'function' && !('transition' in logic))
      context.report(
        'xstate4-leftover',
        use,
        'XState 5 cannot invoke a function; wrap it in fromPromise or fromCallback',
      );
  }

  checkGuard(use: Use): void {
    const guard = this.#implementationOf('guards', use);
    if (guard === undefined) return;
    if (builtInArguments(guard) === undefined) return this.#checkFunction(guard, 'guard', use);
    if (!this.#isFirst(guard)) return;
    for (const value of guard.guards ?? []) this.checkGuard({ ...use, value });
    const { machine, written } = this.#context;
    // In XState 4, `in` is relative to the grandparent of its state.
    if (guard.stateValue === undefined || written.version === 4) return;
    if (!this.#hasState(machine.root, guard.stateValue))
      this.#context.report(
        'undefined-name',
        use,
        `stateIn(${JSON.stringify(guard.stateValue)}) names no state; a path starts at the root`,
      );
  }

  checkAction(use: Use): void {
    const context = this.#context;
    const isXstate5 = context.written.version === 5;
    const { removedCreator } = {
      ...fieldsOf(use.value),
      ...fieldsOf(context.resolve('actions', use.value)),
    };
    if (typeof removedCreator === 'string') {
      if (isXstate5) context.report('xstate4-leftover', use, `XState 5 has no ${removedCreator}()`);
      return;
    }
    if (!isXstate5 && 'exec' in fieldsOf(use.value)) return;
    const action = this.#implementationOf('actions', use);
    if (action === undefined) return;
    const args = builtInArguments(action);
    if (args === undefined) return this.#checkFunction(action, 'action', use);
    if (action.type === builtInActionTypes.enqueueActions)
      this.#checkFunction(args[0], 'function of enqueueActions', use);
    this.#checkFunction(action.assignment, 'assigner', use);
    for (const value of Object.values(fieldsOf(action.assignment)))
      this.#checkFunction(value, 'property assigner', use);
    if (action.src !== undefined) this.checkActor({ ...use, value: action.src });
    this.checkName('delays', { ...use, value: action.delay });
    if (isXstate5 && typeof action.event === 'string')
      context.report(
        'xstate4-leftover',
        use,
        `in XState 5, an event is an object; write { type: '${action.event}' }`,
      );
  }

  /** Checks a reference to an action or guard, and returns its function if that is known. */
  #implementationOf(kind: 'actions' | 'guards', use: Use): BuiltInFunction | undefined {
    if (typeof use.value === 'object' && referencedName(use.value) === undefined) {
      const hint =
        kind === 'guards' && Array.isArray(use.value) ? '; combine guards with and()' : '';
      if (!Object.keys(fieldsOf(use.value)).some(this.#context.written.isUnknown))
        this.#context.report(
          'invalid-value',
          use,
          `the ${kind.slice(0, -1)} is no function, name or object with a type${hint}`,
        );
      return undefined;
    }
    this.checkName(kind, use);
    const { version, isUnknown } = this.#context.written;
    for (const key of version === 5 ? Object.keys(fieldsOf(use.value)) : []) {
      if (key !== 'type' && key !== 'params' && !isUnknown(key))
        this.#context.report('unknown-key', use, `XState 5 ignores ${key} beside type; use params`);
    }
    const implementation = this.#context.resolve(kind, use.value);
    return typeof implementation === 'function' ? implementation : undefined;
  }

  #checkFunction(
    value: unknown,
    role: 'guard' | 'assigner' | 'property assigner' | 'action' | 'function of enqueueActions',
    use: Use,
  ): void {
    const context = this.#context;
    if (typeof value !== 'function' || context.written.isUnknown(value) || !this.#isFirst(value))
      return;
    const title = `the ${role} ${referencedName(use.value) ?? ''}`.trim();
    const code = withoutLiterals(sourceOf(value));
    const isGuard = role === 'guard';
    // An assigner may change the context in place, but `=> { key: value }` is meant as an object.
    const needsResult =
      role === 'assigner'
        ? /^[^=]*=> ?\{ ?[\w$]+:/u.test(code)
        : isGuard || role === 'property assigner';
    if (role !== 'action' && value.constructor.name === 'AsyncFunction')
      context.report(
        'async-function',
        use,
        `${title} is async, ${isGuard ? 'so it is always true' : 'and XState does not await it'}`,
      );
    else if (needsResult && lacksReturn(code))
      context.report(
        'missing-return',
        use,
        `${title} returns nothing${isGuard ? ', so it is always false' : ''}`,
      );
    const creator = discardedCreator(code, context.written.source);
    if (creator !== undefined)
      context.report(
        'discarded-action',
        use,
        `${title} calls ${creator}(), which only creates an action; list or enqueue that action`,
      );
    if (context.written.version !== 5) return;
    if (hasXstate4Parameters(code, fieldsOf(use.value)['params'] !== undefined))
      context.report(
        'xstate4-leftover',
        use,
        `${title} takes (context, event); XState 5 passes ({ context, event })`,
      );
    const { kind } = parseBuiltInEvent(use.transition?.type ?? '') ?? {};
    const field = kind === 'done' ? 'output' : 'error';
    if (
      (kind === 'done' || kind === 'error') &&
      /\bevent\??\.data\b/u.test(code) &&
      !/\bevent\.(?:type|output|error)\b/u.test(code)
    )
      context.report('xstate4-leftover', use, `${title} reads event.data; use event.${field}`);
  }

  #hasState(node: AnyStateNode | undefined, value: unknown): boolean {
    const { written, machine } = this.#context;
    if (node === undefined || written.isUnknown(value)) return node !== undefined;
    if (typeof value !== 'string')
      return Object.entries(fieldsOf(value)).every(
        ([key, inner]) => written.isUnknown(key) || this.#hasState(node.states[key], inner),
      );
    if (value in node.states || value.includes('\\')) return true;
    const [first = '', ...rest] = value.split('.');
    if (!first.startsWith('#')) return this.#hasState(node.states[first], rest.join('.'));
    try {
      return Boolean(machine.getStateNodeById(value));
    } catch {
      return false;
    }
  }

  #isFirst(item: unknown): boolean {
    return this.#seen.size < this.#seen.add(item).size;
  }
}

/** Matches a name as a key, method, function or variable, or as the value of a constant. */
function definitionPattern(kind: ImplementationKind, name: string): RegExp {
  const text = RegExp.escape(name);
  // The use of a delay is a key too, whose value is a transition.
  const colon = kind === 'delays' ? String.raw`:(?!\s*['"{[])` : ':';
  const forms = [
    String.raw`(?<![\w$.'"])${text}\s*(?:${colon}|[(<,}=])`,
    String.raw`['"]${text}['"]\]?\s*(?:${colon}|\()`,
    String.raw`(?:=|\b[A-Z]\w*:)\s*['"]${text}['"]`,
  ];
  return new RegExp(forms.join('|'), 'u');
}

/** Whether a function has statements, but no result. An empty body counts as deliberate. */
function lacksReturn(code: string): boolean {
  const hasBlock = /^(?:[^=]*=>|[\w$ ]*\([^()]*\)) ?\{ ?[^ }].*\}$/su.test(code);
  return hasBlock && !/\b(?:return|throw)\b|\[native code\]/u.test(code);
}

/** Returns the name of an action creator of XState whose result a function does not pass on. */
function discardedCreator(code: string, moduleSource: string): string | undefined {
  const [, name] = creatorCall.exec(code) ?? [];
  if (name === undefined || /\bcreateMachine\b/u.test(code)) return undefined;
  const isImported = new RegExp(
    String.raw`\b${name}\s*(?:,[\w\s,]*)?\}\s*(?:from|= require\()\s*['"]xstate`,
    'u',
  );
  const isLocal = new RegExp(String.raw`(?<!\.)\b${name}\b(?!\()`, 'u');
  return isImported.test(moduleSource) && !isLocal.test(code) ? name : undefined;
}

/** Whether a function uses its first parameter as the context, or its second as the event. */
function hasXstate4Parameters(code: string, hasParams: boolean): boolean {
  const [head = '', first = '', second = ''] =
    /^(?:[\w$ ]*\(|async )? ?([\w$]+|\{[^{}]*\})(?:, ?([\w$]+))?/u.exec(code) ?? [];
  const reads = (pattern: string) =>
    new RegExp(String.raw`(?<![\w$]|\w\.)${pattern}`, 'u').test(code.slice(head.length));
  const otherField = String.raw`(?!(?:context|event|self|system|spawn|enqueue|check)\b)\w`;
  if (new RegExp(String.raw`^\{ ?${otherField}`, 'u').test(first)) return true;
  if (/^(?:context|ctx|c)$/u.test(first) && reads(String.raw`${first}\.${otherField}`)) return true;
  return !hasParams && /^(?:event|evt|ev|e)$/u.test(second) && reads(String.raw`${second}\b`);
}
