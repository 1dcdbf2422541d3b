/** Converts the results, events and errors of an activity to JSON, for storage in the log. */

import { type Extension, type Packed, pack } from '../packing/pack.js';
import { plainDataExtension, withErrors } from '../packing/packExtensions.js';
import { packError } from '../packing/packedState.js';
import { limits } from '../sandbox/limits.js';

/** Encodes a value as JSON data. Throws if it is not serializable or exceeds `stateLengthMax`. */
export function packWithSizeLimit(value: unknown, path: string, extension?: Extension): Packed {
  const json = JSON.stringify(pack(value, path, extension));
  const { stateLengthMax } = limits;
  // Return a copy, because the activity may mutate the value before the command is encoded.
  if (json.length <= stateLengthMax) return JSON.parse(json) as Packed;
  throw new Error(`${path} has ${json.length} characters: stateLengthMax is ${stateLengthMax}`);
}

/**
 * Encodes the serializable parts of a thrown value. An `Error` keeps its name, message, cause and
 * own fields. It becomes a plain object unless `keepsErrors` is set. Fields that cannot be
 * serialized, such as sockets, are left out.
 */
export function packThrown(thrown: unknown, keepsErrors: boolean): Packed {
  const packValue = (value: unknown) =>
    packWithSizeLimit(value, 'error', keepsErrors ? withErrors : plainDataExtension);
  const isSerializable = (value: unknown) => tryPack(() => packValue(value)) !== undefined;
  const packedError = tryPack(() => packValue(thrown));
  if (packedError !== undefined) return packedError;
  if (typeof thrown !== 'object' || thrown === null || thrown instanceof Error) {
    return packError(thrown);
  }
  const fields = () => Object.entries(thrown).filter(([, value]) => isSerializable(value));
  return tryPack(() => packValue(Object.fromEntries(fields()))) ?? packError(thrown);
}

function tryPack(run: () => Packed): Packed | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
