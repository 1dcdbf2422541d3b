/** Test fixture: a connection whose requests wait until the test responds. */
import { ManualClock } from '../../../testSupport/manualClock.js';

type Method = 'execute' | 'query' | 'watch';

export function scriptedConnection(fields: object = {}) {
  const clock = new ManualClock();
  const pending: Record<
    Method,
    { request: any; options: any; end: (response: unknown) => void }[]
  > = {
    execute: [],
    query: [],
    watch: [],
  };
  const method = (name: Method) => (request: unknown, options: unknown) =>
    new Promise((resolve, reject) => {
      const end = (response: unknown) => (response instanceof Error ? reject : resolve)(response);
      pending[name].push({ request, options, end });
    });
  /** Advances the clock, and lets promises settle before and after. */
  const settle = async (ms = 0): Promise<void> => {
    await new Promise(setImmediate);
    clock.advance(ms);
    await new Promise(setImmediate);
  };
  /** Ends the oldest request of a kind, and returns it. An error rejects it. */
  const respond = async (name: Method, response: unknown): Promise<any> => {
    await settle();
    const { request, end } = pending[name].shift()!;
    end(response);
    await settle();
    return request;
  };
  const connection = {
    clock,
    execute: method('execute'),
    query: method('query'),
    watch: method('watch'),
    ...fields,
  };
  return { connection, clock, pending, settle, respond };
}
