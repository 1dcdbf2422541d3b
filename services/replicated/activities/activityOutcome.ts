/** Converts what an activity returns, reports or throws to the JSON that the log carries. */
import { type Packed, pack } from '../packing/pack.js';
import { packError } from '../packing/packedState.js';
import { limits } from '../sandbox/limits.js';

/** Packs a value. Throws if it is not data, or longer than the state of an instance may be. */
export function packBounded(value: unknown, path: string): Packed {
  const json = JSON.stringify(pack(value, path));
  const { stateLengthMax } = limits;
  // Return a copy, because the activity may mutate the value before the command is encoded.
  if (json.length <= stateLengthMax) return JSON.parse(json) as Packed;
  throw new Error(`${path} has ${json.length} characters: stateLengthMax is ${stateLengthMax}`);
}

const causeDepthMax = 8;

/**
 * Packs a thrown value as far as it is data. An `Error` keeps its name, message, cause and own
 * fields. Fields that are not data, such as sockets, are left out.
 */
export function packThrown(thrown: unknown): Packed {
  try {
    return packBounded(dataOf(thrown, 0), 'error');
  } catch {
    return packError(thrown);
  }
}

function dataOf(thrown: unknown, depth: number): unknown {
  if (isData(thrown)) return thrown;
  if (typeof thrown !== 'object' || thrown === null) return packError(thrown);
  const fields: Record<string, unknown> = {};
  if (thrown instanceof Error) {
    const { name, message, code } = thrown as Error & { readonly code?: unknown };
    Object.assign(fields, { name, message }, code !== undefined && isData(code) ? { code } : {});
  }
  for (const [name, value] of Object.entries(thrown)) {
    if (name !== 'stack' && name !== '__proto__' && isData(value)) fields[name] = value;
    else if (value instanceof Error && depth < causeDepthMax)
      fields[name] = dataOf(value, depth + 1);
  }
  if (depth >= causeDepthMax) return fields;
  const { cause, errors } = thrown as Partial<AggregateError>;
  if (cause !== undefined) fields.cause ??= dataOf(cause, depth + 1);
  if (Array.isArray(errors)) fields.errors ??= errors.map((error) => dataOf(error, depth + 1));
  return fields;
}

function isData(value: unknown): boolean {
  try {
    pack(value, 'error');
    return true;
  } catch {
    return false;
  }
}
