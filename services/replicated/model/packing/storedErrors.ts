/**
 * Stores an `Error` with the names of its classes, and without the request of an HTTP client, which
 * holds credentials:
 *
 * ```json
 * { "$error": { "name": "Error", "message": "no funds", "$classes": ["CardDeclined"] } }
 * ```
 *
 * The bookkeeping that every server runs uses `withErrors`, to which `$classes` is just a field.
 */
import { builtInErrorNamed, standInFor } from '../../sandbox/errorClasses.js';
import { type Extension, NotPackable, type Packed, type PackPart } from './pack.js';

const requestFields: ReadonlySet<string> = new Set(['request', 'req', 'config']);

/** What axios, got, ky and superagent call the status and the body of a response. */
const statusFields = ['status', 'statusCode', 'statusText'];
const bodyFields = ['data', 'body'];

export const withErrorClasses: Extension = errorExtension([]);

/** For an error that is too large with the body of its response. */
export const withoutResponseBodies: Extension = errorExtension(bodyFields);

function errorExtension(omitted: readonly string[]): Extension {
  return {
    pack: (value, path, packPart) =>
      value instanceof Error ? { $error: packFields(value, path, packPart, omitted) } : undefined,
    unpack: (tag, content, unpackPart) =>
      tag === '$error' ? restoreError(Object(unpackPart(content))) : undefined,
  };
}

/** The errors that are being packed. A field that leads back to one of them is left out. */
const openErrors = new Set<Error>();

function packFields(error: Error, path: string, packPart: PackPart, omitted: readonly string[]) {
  if (openErrors.has(error)) throw new NotPackable(path, 'a circular error');
  const { name, message }: Readonly<Record<'name' | 'message', unknown>> = error;
  const fields: Record<string, Packed> = { name: String(name), message: String(message) };
  const classes = classesOf(error);
  const isOfRequest = 'request' in error || 'response' in error;
  const inherited = classes.flatMap(dataFieldsOf);
  openErrors.add(error);
  try {
    for (const field of [...Object.keys(error), ...inherited, 'cause', 'errors', 'response']) {
      if (field in fields || field === 'stack' || !(field in error)) continue;
      if (requestFields.has(field) || (field === 'options' && isOfRequest)) continue;
      const packed = ifStorable(() => {
        const value: unknown = Reflect.get(error, field);
        const part = field === 'response' ? partsOf(value, packPart, omitted) : value;
        return packPart(part, `${path}.${field}`);
      });
      if (packed !== undefined) fields[field] = packed;
    }
  } finally {
    openErrors.delete(error);
  }
  const names = classes.map((it) => String(it.constructor.name)).filter((it) => it !== '');
  const isImplied = names.length === 1 && builtInErrorNamed(name)?.name === names[0];
  return names.length === 0 || isImplied ? fields : { ...fields, $classes: names };
}

/** Returns the prototypes of an error, from its own class to the one that extends `Error`. */
function classesOf(value: object): object[] {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || prototype === Error.prototype
    ? []
    : [prototype, ...classesOf(prototype)];
}

/** Returns the getters of a class, and marks such as `isAxiosError`, but not its constants. */
function dataFieldsOf(prototype: object): string[] {
  return Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([name, it]) =>
    'get' in it || (!it.enumerable && typeof it.value !== 'function') ? name : [],
  );
}

/** Returns the storable fields of a plain response, or the status and the body of any other. */
function partsOf(response: unknown, packPart: PackPart, omitted: readonly string[]): unknown {
  if (typeof response !== 'object' || response === null) return response;
  const isPlain = Object.getPrototypeOf(response) === Object.prototype;
  const names = isPlain
    ? Object.keys(response).filter((name) => !requestFields.has(name))
    : [...statusFields, ...bodyFields].filter((name) => name in response);
  if (names.length === 0 && !isPlain) return response;
  const isStorable = (name: string): boolean =>
    ifStorable(() => packPart(Reflect.get(response, name), name)) !== undefined;
  const kept = names.filter((name) => !omitted.includes(name) && isStorable(name));
  return Object.fromEntries(kept.map((name) => [name, Reflect.get(response, name)]));
}

/** Returns undefined for a field that is not data, or whose getter throws. */
function ifStorable(packField: () => Packed): Packed | undefined {
  try {
    return packField();
  } catch {
    return undefined;
  }
}

/**
 * The stack has no frames, because they would be those of this function. All other fields are
 * enumerable, so that `JSON.stringify` of a context shows them.
 */
function restoreError({ $classes, ...fields }: Record<string, unknown>): Error {
  const ErrorClass = Array.isArray($classes)
    ? standInFor($classes.map(String))
    : (builtInErrorNamed(fields['name']) ?? Error);
  const error = Object.assign(new ErrorClass(undefined as never), fields);
  error.stack = `${error.name}: ${error.message}`;
  return error;
}
