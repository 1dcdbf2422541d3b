/**
 * Extensions of `pack` for the values that rules 4 add:
 *
 * | value                       | as JSON                                                   |
 * | --------------------------- | --------------------------------------------------------- |
 * | an `Error`                  | `{ "$error": { "name", "message", "cause", its fields } }` |
 * | a reference to an actor     | `{ "$actor": 3 }`, the actor's number within its instance |
 */
import { builtInErrorNamed } from '../../sandbox/errorClasses.js';
import { type Extension, NotPackable, type Packed, type PackPart } from './pack.js';
import { withErrorClasses } from './storedErrors.js';

/**
 * Adds support for `Error` values, without their stack and the fields that are not data. Entries
 * replay with this encoding, so it must not change. `storedErrors.ts` also keeps the classes.
 */
export const withErrors: Extension = {
  pack: (value, path, packPart) =>
    value instanceof Error ? { $error: errorFields(value, path, packPart) } : undefined,
  unpack: (tag, content, unpackPart) =>
    tag === '$error' ? reviveError(Object(unpackPart(content))) : undefined,
};

/**
 * A `pack` extension for values that are sent out of their instance. It turns errors into plain
 * objects, and throws for actor references.
 */
export const plainDataExtension: Extension = {
  pack(value, path, packPart) {
    if (value instanceof Error) return errorFields(value, path, packPart);
    if (!('sessionId' in value && 'getSnapshot' in value)) return undefined;
    throw new NotPackable(path, 'an actor reference cannot leave its instance; pass its id');
  },
  unpack: () => undefined,
};

/** Adds support for `Error` values and actor references. `numberOf` gives an actor's number. */
export function withActors(
  numberOf: (value: object) => number | undefined,
  referenceTo: (number: number) => object,
  errors = withErrorClasses,
): Extension {
  return {
    pack(value, path, packPart) {
      const number = numberOf(value);
      return number === undefined ? errors.pack(value, path, packPart) : { $actor: number };
    },
    unpack: (tag, content, unpackPart) =>
      tag === '$actor' && Number.isSafeInteger(content)
        ? referenceTo(content as number)
        : errors.unpack(tag, content, unpackPart),
  };
}

/** The errors that are being serialized. Used to omit fields that would form a cycle. */
const errorsBeingPacked = new Set<Error>();

function errorFields(error: Error, path: string, packPart: PackPart): Packed {
  if (errorsBeingPacked.has(error)) throw new NotPackable(path, 'a circular error');
  const { name, message }: Readonly<Record<'name' | 'message', unknown>> = error;
  const fields: Record<string, Packed> = { name: String(name), message: String(message) };
  errorsBeingPacked.add(error);
  try {
    for (const name of [...Object.keys(error), 'cause', 'errors']) {
      if (name in fields || name === 'stack' || !(name in error)) continue;
      try {
        fields[name] = packPart(Reflect.get(error, name), `${path}.${name}`);
      } catch (problem) {
        if (!(problem instanceof NotPackable)) throw problem;
      }
    }
  } finally {
    errorsBeingPacked.delete(error);
  }
  return fields;
}

/** Builds an error. Its stack has no frames, because they would differ between servers. */
function reviveError({ name, message, cause, ...fields }: Record<string, unknown>): Error {
  const ErrorClass = builtInErrorNamed(name) ?? Error;
  const error = new ErrorClass(String(message), cause === undefined ? undefined : { cause });
  if (error.name !== name) error.name = String(name);
  error.stack = `${error.name}: ${error.message}`;
  return Object.assign(error, fields);
}
