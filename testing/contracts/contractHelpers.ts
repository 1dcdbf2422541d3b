/** Helpers shared by the contract suites: assertions, callbacks as promises, and UTF-8. */
import type { Done } from '../../actors/store/disk.js';

/** Runs a callback-style operation. Resolves with its result, or rejects with its error. */
export function resultOf<T = void>(operation: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    operation((error, result) => (error === undefined ? resolve(result) : reject(error)));
  });
}

/** Runs a callback-style operation. Resolves with its error, or with undefined if it succeeds. */
export function errorOf<T>(operation: (done: Done<T>) => void): Promise<Error | undefined> {
  return new Promise((resolve) => operation((error) => resolve(error)));
}

export function codeOf(error: Error | undefined): string | undefined {
  const { code } = (error ?? {}) as { readonly code?: unknown };
  return typeof code === 'string' ? code : undefined;
}

/** Throws unless `condition` is true. `expectation` describes the condition in the error. */
export function check(condition: boolean, expectation: string): asserts condition {
  if (!condition) throw new Error(`does not hold: ${expectation}`);
}

/** Throws unless `holds` is true of every item. */
export function checkAll<T>(
  items: Iterable<T>,
  holds: (item: T, index: number) => boolean,
  expectation: string,
): void {
  check([...items].every(holds), expectation);
}

export function encodeUtf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function decodeUtf8(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
