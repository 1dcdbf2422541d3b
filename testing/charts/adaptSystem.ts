/** Gives both forms of a user's system one interface, and settles its requests. */
import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { forConditions } from '../../properties/search/conditions.js';
import type { Doubts } from '../../properties/search/doubts.js';
import { Requests, runPromiseJobs } from './requests.js';
import {
  type AnyHandlers,
  auditHandlers,
  type Check,
  checksOf,
  type Handlers,
  metaChecks,
  perform,
} from './stateHandlers.js';
import { type AnySut, isThenable, type Sut, type SutTools, waitEvent } from './systemUnderTest.js';

/** A system under test: `send` and `check`, or a function for each event and each state. */
export type System<M extends AnyStateMachine> = Sut<M> | Handlers<M>;

/** Creates a fresh system under test. */
export type SystemFactory<M extends AnyStateMachine> = (
  tools: SutTools,
) => System<M> | Promise<System<M>>;

/** Creates the system of one path. `source` is a system, or a function that creates one. */
export async function startSystem(
  machine: AnyStateMachine,
  source: unknown,
  doubts: Doubts,
): Promise<AnySut> {
  const requests = new Requests();
  const system: unknown =
    typeof source === 'function' ? await source({ request: requests.request }) : source;
  const sut = adaptSystem(machine, system, doubts, requests);
  // The system may make its first request after an `await`.
  await runPromiseJobs();
  return {
    ...sut,
    doubts,
    settles: (result) => requests.settles(result),
    requestCounts: () => requests.counts(),
    async send(event, time, next, isLate = false) {
      // No promise job runs before `send` starts, so a wrapper such as React's `act` sees them all.
      if (requests.settles(event)) requests.settle(event, isLate);
      await sut.send(event, time, next);
      if (!requests.isEmpty || invokes(next)) await runPromiseJobs();
    },
  };
}

const invokes = (snapshot: AnyMachineSnapshot): boolean =>
  Object.keys(snapshot.children).length > 0;

function adaptSystem(
  machine: AnyStateMachine,
  system: unknown,
  doubts: Doubts,
  requests: Requests,
): Omit<AnySut, 'doubts' | 'settles' | 'requestCounts'> {
  const sut = Object(system) as Sut<AnyStateMachine>;
  const stop = () => sut.stop?.();
  if (typeof sut.check === 'function') {
    return {
      send: (event, time) => sut.send(event, time),
      check: (expected) =>
        runChecks([
          ['`check`', () => sut.check(forConditions(expected))],
          ...metaChecks(sut, expected, doubts),
        ]),
      stop,
    };
  }
  const handlers = sut as AnyHandlers;
  if ('send' in handlers || (handlers.states ?? handlers.events) === undefined)
    throw new TypeError('a system under test needs `send` and `check`, or `events` and `states`');
  auditHandlers(machine, handlers, doubts);
  return {
    async send(event, { afterMs }, state) {
      if (afterMs > 0) await handlers.wait?.(afterMs);
      const needsNoHandler = requests.settles(event) && !(event.type in (handlers.events ?? {}));
      if (event !== waitEvent && !needsNoHandler) await perform(handlers, { event, state }, doubts);
    },
    check: (expected) => runChecks(checksOf(handlers, expected, doubts)),
    stop,
    lacksClock: handlers.wait === undefined,
  };
}

/** Runs the checks in order. It returns a promise only if a check does, as `testSync` needs. */
export function runChecks([first, ...rest]: readonly Check[]): unknown {
  if (first === undefined) return undefined;
  const [name, run] = first;
  const next = (result: unknown): unknown => {
    if (result === false) throw new Error(`${name} returned false`);
    return runChecks(rest);
  };
  const result = run();
  return isThenable(result) ? Promise.resolve(result).then(next) : next(result);
}
