/**
 * A promise that runs its callbacks synchronously instead of in a microtask. Virtual time alone
 * then determines the order of events, and a simulation never has to await anything.
 */

type Outcome<T> = { readonly value: T } | { readonly reason: unknown };

export class PromptPromise<T> implements Promise<T> {
  readonly [Symbol.toStringTag] = 'PromptPromise';
  #outcome: Outcome<T> | undefined;
  readonly #waiting: ((outcome: Outcome<T>) => void)[] = [];

  /** Calls `executor` immediately, like the `Promise` constructor. */
  constructor(begin: (resolve: (value: T) => void, reject: (reason: unknown) => void) => void) {
    begin(
      (value) => this.#settle({ value }),
      (reason) => this.#settle({ reason }),
    );
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise.
  // oxlint-disable-next-line unicorn/no-thenable
  then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): PromptPromise<A | B> {
    return new PromptPromise<A | B>((resolve, reject) => {
      const goOn = (next: () => A | B | PromiseLike<A | B>) => {
        try {
          const answer = next();
          if (isPromise(answer)) answer.then(resolve, reject);
          else resolve(answer);
        } catch (error) {
          reject(error);
        }
      };
      this.#when((outcome) => {
        if ('value' in outcome) {
          const { value } = outcome;
          goOn(() => (fulfilled ? fulfilled(value) : (value as unknown as A)));
        } else if (rejected) goOn(() => rejected(outcome.reason));
        else reject(outcome.reason);
      });
    });
  }

  catch<B = never>(
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): PromptPromise<T | B> {
    return this.then(undefined, rejected);
  }

  finally(settled?: (() => void) | null): PromptPromise<T> {
    this.#when(() => settled?.());
    return this;
  }

  #when(hear: (outcome: Outcome<T>) => void): void {
    if (this.#outcome === undefined) this.#waiting.push(hear);
    else hear(this.#outcome);
  }

  #settle(outcome: Outcome<T>): void {
    if (this.#outcome !== undefined) return;
    this.#outcome = outcome;
    for (const hear of this.#waiting.splice(0)) hear(outcome);
  }
}

function isPromise<T>(answer: T | PromiseLike<T>): answer is PromiseLike<T> {
  return typeof (answer as Partial<PromiseLike<T>> | undefined)?.then === 'function';
}
