/**
 * A `Date` with another clock, for steps and for the testing tools. It creates ordinary dates.
 *
 * No hook reaches the clock of `new Date()`, so the global constructor must be replaced. Libraries
 * recognize a date by its constructor in two ways, and both keep working: they compare it with the
 * global `Date` (dequal), or look it up in a Map or Set that they filled at load (rfdc).
 *
 * Limits: a reference that a module took earlier, as in `const D = Date` or `class extends Date`,
 * keeps the platform's clock and zone, and `date.constructor === D` is false. So is
 * `date.constructor === Date` for a cached date, until the step has created or received a date.
 */
import { type Patch, patchesFor } from './patches.js';

/** The platform's constructor, even while the global one is replaced. */
export const RealDate: DateConstructor = Date;

export interface DateBehaviour {
  readonly now: () => number;
  readonly parse?: (text: string) => number;
  /** Converts the arguments of the constructor. */
  readonly convert?: (args: readonly unknown[]) => readonly unknown[];
}

export function virtualDate(real: DateConstructor, behaviour: DateBehaviour): DateConstructor {
  const { now, parse = real.parse, convert = (args) => args } = behaviour;
  const date: DateConstructor = new Proxy(real, {
    apply: () => new date().toString(),
    construct: (_, args, target) =>
      Reflect.construct(
        real,
        convert(args.length === 0 ? [now()] : args),
        target === date ? real : target,
      ),
    get(_, name, receiver): unknown {
      if (name === 'now') return now;
      return name === 'parse' ? parse : Reflect.get(real, name, receiver);
    },
  });
  return date;
}

/** Returns the patches that put a virtual constructor in the place of `real`. */
export function datePatches(real: DateConstructor, behaviour: DateBehaviour): Patch[] {
  const date = virtualDate(real, behaviour);
  return [...patchesFor(globalThis, { Date: date }), ...constructorPatches(real, date)];
}

/** Returns the patches with which libraries recognize dates while `date` replaces `real`. */
export function constructorPatches(real: DateConstructor, date: DateConstructor): Patch[] {
  // oxlint-disable-next-line typescript/unbound-method -- they are called with a receiver
  const [{ get: realGet, has: mapHas }, { has: setHas }] = [Map.prototype, Set.prototype];
  function get(this: Map<unknown, unknown>, key: unknown): unknown {
    return realGet.call(this, key === date && !mapHas.call(this, key) ? real : key);
  }
  const findingDate = (realHas: (key: unknown) => boolean) =>
    function has(this: unknown, key: unknown): boolean {
      return realHas.call(this, key) || (key === date && realHas.call(this, real));
    };
  return [
    ...patchesFor(real.prototype, { constructor: date }),
    ...patchesFor(Map.prototype, { get, has: findingDate(mapHas) }),
    ...patchesFor(Set.prototype, { has: findingDate(setHas) }),
  ];
}
