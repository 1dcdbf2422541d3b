/** Calls a listener of the app, whose failure must not interrupt the caller or end the process. */

/** `onError` gets what `call` throws, or the reason with which an async listener rejects. */
export function callListener(call: () => unknown, onError: (error: unknown) => void): void {
  try {
    const result = call() as Partial<PromiseLike<unknown>> | undefined;
    if (typeof result?.then === 'function') result.then(undefined, onError);
  } catch (error) {
    onError(error);
  }
}
