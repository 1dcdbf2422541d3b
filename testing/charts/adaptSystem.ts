/** Gives both forms of a user's system one interface, and notices checks that cannot fail. */
import type { AnyStateMachine } from 'xstate';
import type { Warnings } from '../../properties/search/warnings.js';
import {
  type AnyHandlers,
  auditHandlers,
  type Check,
  checksOf,
  type Handlers,
  metaChecks,
  perform,
} from './stateHandlers.js';
import { type AnySut, isThenable, type Sut, waitEvent } from './systemUnderTest.js';

/** A system under test: `send` and `check`, or a function for each event and each state. */
export type System<M extends AnyStateMachine> = Sut<M> | Handlers<M>;

export function adaptSystem(machine: AnyStateMachine, system: unknown, warnings: Warnings): AnySut {
  const sut = Object(system) as Sut<AnyStateMachine>;
  const stop = () => sut.stop?.();
  if (typeof sut.check === 'function') {
    return {
      send: (event, time) => sut.send(event, time),
      check: (expected) =>
        runChecks(
          [['`check`', () => sut.check(expected)], ...metaChecks(sut, expected, warnings)],
          warnings,
        ),
      stop,
    };
  }
  const handlers = sut as AnyHandlers;
  if ('send' in handlers || (handlers.states ?? handlers.events) === undefined)
    throw new TypeError('a system under test needs `send` and `check`, or `events` and `states`');
  auditHandlers(machine, handlers, warnings);
  return {
    send: (event, { afterMs }, state) =>
      andThen(afterMs > 0 && handlers.wait?.(afterMs), () =>
        event === waitEvent ? undefined : perform(handlers, { event, state }, warnings),
      ),
    check: (expected) => runChecks(checksOf(handlers, expected, warnings), warnings),
    stop,
    lacksClock: handlers.wait === undefined,
  };
}

/**
 * Runs the checks in order. A correct check such as `isOpen && expect(…)` can return false, so that
 * result fails only a strict test.
 */
export function runChecks([first, ...rest]: readonly Check[], warnings: Warnings): unknown {
  if (first === undefined) return undefined;
  const [name, run] = first;
  return andThen(run(), (result) => {
    if (result === false && warnings.isStrict) throw new Error(`${name} returned false`);
    if (result === false)
      warnings.add(`${name} returned false, which is ignored; throw, or set \`strict: true\``);
    return runChecks(rest, warnings);
  });
}

/** Continues without a promise if it can, because a synchronous system gets exact deadlines. */
function andThen(value: unknown, next: (value: unknown) => unknown): unknown {
  return isThenable(value) ? Promise.resolve(value).then(next) : next(value);
}
