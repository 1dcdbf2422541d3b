/** Serializes errors as their name, message and string code. */
import type { Packed } from './pack.js';

/** Converts a thrown value to JSON: its name, its message, and its code if that is a string. */
export function packError(error: unknown): Packed {
  if (!(error instanceof Error)) {
    const message = typeof error === 'string' ? error : `rejected with ${String(error)}`;
    return { name: 'Error', message };
  }
  const { name, message, code } = error as Error & { readonly code?: unknown };
  return { name, message, ...(typeof code === 'string' ? { code } : {}) };
}

/** Rebuilds an Error from the result of `packError`. */
export function unpackError(packed: unknown): Error {
  if (packed instanceof Error) return packed;
  if (typeof packed === 'string') return new Error(packed);
  const { name = 'Error', message = 'unknown', code } = Object(packed) as Partial<NodeError>;
  return Object.assign(new Error(message), { name }, code === undefined ? {} : { code });
}

interface NodeError extends Error {
  readonly code: string;
}
