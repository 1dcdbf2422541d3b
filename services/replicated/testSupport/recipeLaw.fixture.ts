/** Test fixture: builds invariants over the events applied to a recipe's instances. */
import type { AnyStateMachine } from 'xstate';
import type { AppliedEntry, StateMachine } from '../../../actors/applying/stateMachine.js';
import type { Applied } from '../../../actors/serverActor.js';
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';
import { unpack } from '../model/packing/pack.js';
import type { InstanceCommand, InstanceResult } from '../model/state/instanceCommand.js';
import { replicate } from '../replicate.js';
import { beginningMs } from './events.fixture.js';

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

/** Creates an invariant about the instances of one machine. */
export function recipeLaw<Event, Context, S extends Record<string, number>>(options: {
  readonly machine: string;
  readonly name: string;
  readonly sentence: string;
  /** The coverage counters, all zero. Reports prefix their names with the machine's. */
  readonly sometimes: S;
  readonly check: (sometimes: S) => EventCheck<Event, Context>;
}): Law {
  const { machine: machineName, name, sentence } = options;
  return {
    name: `${name} (${machineName})`,
    sentence,
    watch: (): Watch => {
      const sometimes = { ...options.sometimes };
      const check = options.check(sometimes);
      const contexts = new Map<string, Context>();
      let lastIndex = 0;
      const applied = (_: ServerId, { entry, outcome }: Applied): string | undefined => {
        if (entry.kind !== 'command' || entry.index <= lastIndex) return undefined;
        lastIndex = entry.index;
        const { machine, key, event } = decodeJson(entry.bytes) as InstanceCommand;
        const result = resultOf(outcome, entry.index);
        if (machine !== machineName || result === undefined) return undefined;
        const before = contexts.get(key);
        const after = result === 'threw' ? undefined : (contextOf(result) as Context);
        if (after !== undefined) contexts.set(key, after);
        const violation = check({
          key,
          event: event as Event,
          logTimeMs: entry.stampMs,
          before,
          after,
        });
        return violation === undefined ? undefined : `${machine}/${key}: ${violation}`;
      };
      return {
        applied,
        get sometimes() {
          const counts = Object.entries<number>(sometimes);
          return Object.fromEntries(
            counts.map(([name, count]) => [`${machineName}: ${name}`, count]),
          );
        },
      };
    },
  };
}

/** One event of a fault-free log. */
export interface TimedEvent {
  /** The time since the previous event, in ms. */
  readonly afterMs: number;
  readonly event: object;
}

/** Applies a log on one server, and returns the first violation of `law`, if any. */
export function checkLog(
  law: Law,
  name: string,
  machine: AnyStateMachine,
  log: readonly TimedEvent[],
): { readonly broken: string | undefined; readonly sometimes: Watch['sometimes'] } {
  const machines = replicate({ [name]: machine }, { traps: true });
  const server = machines('s1');
  const watch = law.watch();
  let [stampMs, index] = [beginningMs, 0];
  for (const { afterMs, event } of log) {
    stampMs += afterMs;
    index++;
    const command = { machine: name, key: 'k', event };
    const bytes = new TextEncoder().encode(JSON.stringify(command));
    const entry = { kind: 'command', index, term: 1, stampMs, bytes } as unknown as Entry;
    const applied = { index, term: 1, at: stampMs, random: () => 0 };
    const broken = watch.applied!('s1', { entry, outcome: outcomeOf(server, command, applied) });
    if (broken !== undefined) return { broken, sometimes: watch.sometimes };
  }
  return { broken: undefined, sometimes: watch.sometimes };
}

function outcomeOf(
  server: StateMachine<any, InstanceResult, any, any>,
  command: object,
  entry: AppliedEntry,
): Applied['outcome'] {
  try {
    return { type: 'done', index: entry.index, value: server.apply(command, entry) };
  } catch (error) {
    return { type: 'threw', index: entry.index, error };
  }
}

function contextOf({ snapshot }: InstanceResult): unknown {
  return unpack(snapshot.context, 'context');
}

/** Returns undefined if the command was a duplicate or was not applied. */
function resultOf(
  outcome: Applied['outcome'],
  index: number,
): InstanceResult | 'threw' | undefined {
  if (outcome.type === 'threw') return 'threw';
  if (outcome.type === 'done') return outcome.value as InstanceResult;
  if (outcome.type !== 'answered' || outcome.answer.index !== index) return undefined;
  return outcome.answer.threw ? 'threw' : (decodeJson(outcome.answer.bytes) as InstanceResult);
}

function decodeJson(bytes: Uint8Array): unknown {
  return JSON.parse(new TextDecoder().decode(bytes));
}
