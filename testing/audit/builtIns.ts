/** The functions of the platform and of XState whose results follow from their arguments. */
import {
  and,
  assertEvent,
  assign,
  cancel,
  emit,
  enqueueActions,
  forwardTo,
  log,
  matchesState,
  not,
  or,
  raise,
  sendParent,
  sendTo,
  spawnChild,
  stateIn,
  stopChild,
} from 'xstate';
import { isNative } from '../model/argumentUses.js';
import { platformSources, pureNodeFunctions } from './nodeClosures.js';

/** `Date`, `Intl` and `Math` also read the clock or a random number, which the model observes. */
export const pureGlobals: ReadonlySet<string> = new Set(
  `undefined NaN Infinity Object Array String Number Boolean BigInt Symbol RegExp Date Math JSON Map
  Set WeakMap WeakSet Reflect Intl Error TypeError RangeError SyntaxError AggregateError ArrayBuffer
  DataView Uint8Array Uint16Array Uint32Array Int8Array Int16Array Int32Array Float32Array
  Float64Array URL URLSearchParams TextEncoder TextDecoder isFinite isNaN parseInt parseFloat atob
  btoa structuredClone encodeURI decodeURI encodeURIComponent decodeURIComponent`.split(/\s+/u),
);

/** The name of the counters that Istanbul adds to each function. */
export const coverageCounter = /^cov_[a-z\d]+$/u;

let pureValues: Set<unknown> | undefined;

export function isPureBuiltIn(value: unknown): boolean {
  if (pureValues === undefined) {
    const globals = [...pureGlobals].map((name) => Object(Reflect.get(globalThis, name)));
    const holders = globals.flatMap((it) => [it, it.prototype ?? {}]);
    const sources = platformSources();
    const methods = [...holders, Function.prototype]
      .flatMap((it) =>
        Reflect.ownKeys(it).map((key) => Object.getOwnPropertyDescriptor(it, key)!.value),
      )
      .filter(
        (it) => typeof it === 'function' && isNative(it) && it !== Function && !sources.has(it),
      );
    const ofXState = [
      and,
      assertEvent,
      assign,
      cancel,
      emit,
      enqueueActions,
      forwardTo,
      log,
      matchesState,
      not,
      or,
      raise,
      sendParent,
      sendTo,
      spawnChild,
      stateIn,
      stopChild,
    ];
    pureValues = new Set([...holders, ...methods, ...ofXState, ...pureNodeFunctions()]);
  }
  return pureValues.has(value);
}

/** Returns a pattern that matches a whole text by one of the patterns in a list of words. */
export function oneOf(words: TemplateStringsArray): RegExp {
  return new RegExp(`^(?:${words.raw[0]!.split(/\s+/u).join('|')})$`, 'u');
}

const pureOfLodash = oneOf`is[A-Z]\w+ get has size clamp inRange clone cloneDeep head last map
  mapValues (?:sum|min|max|uniq|order)(?:By)? filter some every includes compact forEach`;

/** Whether a function of an installed package is pure, although its source does not show that. */
export function isPureInPackage(packageName = '', functionName = ''): boolean {
  if (/^lodash(?:-es)?$/u.test(packageName)) return pureOfLodash.test(functionName);
  // XState's other functions run a machine, whose guards the search has not examined.
  if (packageName === 'xstate')
    return !/createActor|ransition$|Snapshot|Microsteps/u.test(functionName);
  return packageName === 'immer';
}

export function isActorLogic(value: object): boolean {
  return 'getInitialSnapshot' in value && 'transition' in value;
}

/** Returns the classes of an object, from its own upwards, without `Object`. */
export function classesOf(value: object): object[] {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return [];
  return [prototype.constructor ?? Object, ...classesOf(prototype)];
}

export function textOf(code: object): string {
  return Function.prototype.toString.call(code);
}
