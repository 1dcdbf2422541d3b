/** Test fixture: builds invariants over the events applied to a recipe's instances. */
import { unpack } from '../model/packing/pack.js';
import type { InstanceResult } from '../model/state/instanceCommand.js';

/** An applied event. Each is reported once, in log order. */
export interface AppliedEvent<Event, Context> {
  readonly key: string;
  readonly event: Event;
  /** The log time, in ms. */
  readonly logTimeMs: number;
  /** The context after the previous event; undefined for the first event. */
  readonly before: Context | undefined;
  /** The context after this event; undefined if the machine threw. */
  readonly after: Context | undefined;
}

/** Checks one event. Returns a description of the violation, or undefined. */
export type EventCheck<Event, Context> = (
  applied: AppliedEvent<Event, Context>,
) => string | undefined;

/** Follows the events of one run. */
export interface RecipeWatch {
  readonly sometimes: Readonly<Record<string, number>>;
  /** Takes the next event, which has no result if the machine threw. Describes a violation. */
  applied(
    command: { readonly key: string; readonly event: object },
    logTimeMs: number,
    result: InstanceResult | undefined,
  ): string | undefined;
}

export interface RecipeLaw {
  readonly name: string;
  watch(): RecipeWatch;
}

/** Creates an invariant about the instances of one machine. */
export function recipeLaw<Event, Context, S extends Record<string, number>>(options: {
  readonly machine: string;
  readonly name: string;
  readonly sentence: string;
  /** The coverage counters, all zero. */
  readonly sometimes: S;
  readonly check: (sometimes: S) => EventCheck<Event, Context>;
}): RecipeLaw {
  const { machine, name, sentence } = options;
  return {
    name: `${name} (${machine})`,
    watch() {
      const sometimes = { ...options.sometimes };
      const check = options.check(sometimes);
      const contexts = new Map<string, Context>();
      return {
        sometimes,
        applied({ key, event }, logTimeMs, result) {
          const before = contexts.get(key);
          const after = result && (unpack(result.snapshot.context, 'context') as Context);
          if (after !== undefined) contexts.set(key, after);
          const violation = check({ key, event: event as Event, logTimeMs, before, after });
          return violation && `${machine}/${key}: ${violation}\n${sentence}`;
        },
      };
    },
  };
}
