/**
 * A promise that runs its callbacks synchronously instead of in a microtask. Virtual time alone
 * then determines the order of events, and a simulation never has to await anything.
 */

type Outcome<T> = { readonly value: T } | { readonly reason: unknown };

export class SyncPromise<T> implements Promise<T> {
  readonly [Symbol.toStringTag] = 'PromptPromise';
  #outcome: Outcome<T> | undefined;
  readonly #callbacks: ((outcome: Outcome<T>) => void)[] = [];

  /** Calls `executor` immediately, like the `Promise` constructor. */
  constructor(executor: (resolve: (value: T) => void, reject: (reason: unknown) => void) => void) {
    executor(
      (value) => this.#settle({ value }),
      (reason) => this.#settle({ reason }),
    );
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise.
  // oxlint-disable-next-line unicorn/no-thenable
  then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): SyncPromise<A | B> {
    return new SyncPromise<A | B>((resolve, reject) => {
      const runHandler = (handler: () => A | B | PromiseLike<A | B>) => {
        try {
          const result = handler();
          if (isPromise(result)) result.then(resolve, reject);
          else resolve(result);
        } catch (error) {
          reject(error);
        }
      };
      this.#onSettled((outcome) => {
        if ('value' in outcome) {
          const { value } = outcome;
          runHandler(() => (onFulfilled ? onFulfilled(value) : (value as unknown as A)));
        } else if (onRejected) runHandler(() => onRejected(outcome.reason));
        else reject(outcome.reason);
      });
    });
  }

  catch<B = never>(
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): SyncPromise<T | B> {
    return this.then(undefined, onRejected);
  }

  finally(onFinally?: (() => void) | null): SyncPromise<T> {
    this.#onSettled(() => onFinally?.());
    return this;
  }

  #onSettled(callback: (outcome: Outcome<T>) => void): void {
    if (this.#outcome === undefined) this.#callbacks.push(callback);
    else callback(this.#outcome);
  }

  #settle(outcome: Outcome<T>): void {
    if (this.#outcome !== undefined) return;
    this.#outcome = outcome;
    for (const callback of this.#callbacks.splice(0)) callback(outcome);
  }
}

function isPromise<T>(result: T | PromiseLike<T>): result is PromiseLike<T> {
  return typeof (result as Partial<PromiseLike<T>> | undefined)?.then === 'function';
}
