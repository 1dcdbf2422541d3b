/** Encodes the data fields of a thrown value, so that a machine's error keeps them in the log. */
import { limits } from '../limits.js';
import { budgetOf, type Packed, pack, unpack } from './pack.js';
import { withErrors } from './packExtensions.js';

const fieldsMax = 64;

/**
 * Returns the fields as JSON, without those that are not data or do not fit. The result is text,
 * so that it stays the same whether or not the state around it has been unpacked.
 */
export function packErrorData(thrown: unknown): { readonly dataJson?: string } {
  if (typeof thrown !== 'object' || thrown === null) return {};
  const fields: [string, Packed][] = [];
  let length = 0;
  for (const name of new Set([...Object.keys(thrown).slice(0, fieldsMax), 'cause', 'errors'])) {
    if (name in Error.prototype || name === 'stack' || !(name in thrown)) continue;
    try {
      const value = pack(
        Reflect.get(thrown, name),
        name,
        withErrors,
        budgetOf(name, 'errorDataLengthMax'),
      );
      // Every format of an error has a place for such a code.
      if (name === 'code' && typeof value === 'string') continue;
      const fieldLength = JSON.stringify([name, value]).length;
      if (length + fieldLength > limits.errorDataLengthMax) continue;
      fields.push([name, value]);
      length += fieldLength;
    } catch {
      // The field is not data, or its getter has thrown.
    }
  }
  return fields.length === 0 ? {} : { dataJson: JSON.stringify(fields) };
}

/** Gives `error` the fields that {@link packErrorData} has encoded. */
export function withErrorData(error: Error, dataJson: unknown): Error {
  if (typeof dataJson !== 'string') return error;
  try {
    for (const [name, value] of JSON.parse(dataJson) as [string, Packed][])
      if (!(name in Error.prototype)) Reflect.set(error, name, unpack(value, name, withErrors));
  } catch {
    // An application's own error has a field of that name.
  }
  return error;
}
