/** The promises that a system under test gets from `request`, and that its test settles. */
import type { EventObject } from 'xstate';
import { parseBuiltInEvent } from '../../machines/xstate/xstateInternals.js';
import { actorEndedBy } from './model/childActors.js';
import { isStale } from './staleResults.js';

interface Request {
  readonly resolve: (output: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** The longest chain of `then` or `await` that runs between a step and its check. */
const promiseJobsMax = 100;

export class Requests {
  /** The requests of each id, the oldest first. A settled one is undefined. */
  readonly #byId = new Map<string, (Request | undefined)[]>();

  readonly request = (id: string): Promise<any> => {
    const promise = new Promise((resolve, reject) => {
      this.#byId.set(id, [...(this.#byId.get(id) ?? []), { resolve, reject }]);
    });
    // A system may drop the promise of a request that it has cancelled.
    promise.catch(() => {});
    return promise;
  };

  get isEmpty(): boolean {
    return this.#byId.size === 0;
  }

  /** Returns how often the system has called `request` with each id. */
  counts(): (readonly [id: string, count: number])[] {
    return [...this.#byId].map(([id, { length }]) => [id, length]);
  }

  /** Whether `event` is the result of an actor for which the system calls `request`. */
  settles(event: EventObject): boolean {
    const id = actorEndedBy(event);
    return id !== undefined && this.#byId.has(id);
  }

  /** Settles the latest request of an actor, or for a stale result the one before it. */
  settle(event: EventObject & { output?: unknown; error?: unknown }, isLate: boolean): void {
    const id = actorEndedBy(event)!;
    const requests = this.#byId.get(id)!;
    const index = requests.length - (isStale(event) ? 2 : 1);
    const request = requests[index];
    // A system need not start a request that the chart cancels.
    if (request === undefined && isLate) return;
    if (request === undefined) throw new Error(`the system has no pending request ${id}`);
    requests[index] = undefined;
    if (parseBuiltInEvent(event.type)?.kind === 'done') request.resolve(event.output);
    else request.reject('error' in event ? event.error : new Error(`the request ${id} failed`));
  }
}

/** Lets the reactions to settled promises run. It uses no timer, since a test may fake them all. */
export async function runPromiseJobs(): Promise<void> {
  for (let job = 0; job < promiseJobsMax; job++) await Promise.resolve();
}
