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
import { type Extension, looksTagged, NotPackable, type Packed, TooLarge } from './pack.js';

/** An activity's longer message is cut, so that it cannot displace the error. */
const messageLengthMax = 256 * 1_024;

const requestFields: ReadonlySet<string> = new Set(['request', 'req', 'config']);

/** What axios, got, ky and superagent call the status and the body of a response. */
const responseFields = ['status', 'statusCode', 'statusText', 'data', 'body'];

export const withErrorClasses: Extension = errorExtension(false);

/** For the error of an activity, which must reach `onError` even if a field is too large. */
export const withoutLargeFields: Extension = errorExtension(true);

/** Returns undefined for a field that is left out. */
type PackField = (holder: object, name: string) => Packed | undefined;

function errorExtension(dropsLargeFields: boolean): Extension {
  return {
    pack(value, path, packPart) {
      if (!(value instanceof Error)) return undefined;
      if (openErrors.has(value)) throw new NotPackable(path, 'a circular error');
      const packField: PackField = (holder, name) => {
        try {
          const field: unknown = Reflect.get(holder, name);
          const response =
            holder === value && name === 'response' && packResponse(field, packField);
          return response || packPart(field, `${path}.${name}`);
        } catch (error) {
          if (error instanceof TooLarge && !dropsLargeFields) throw error;
          // The field is not data, or its getter has thrown.
          return undefined;
        }
      };
      const text = String(value.message as unknown);
      const message = dropsLargeFields ? text.slice(0, messageLengthMax) : text;
      return { $error: packFields(value, packPart(message, `${path}.message`), packField) };
    },
    unpack: (tag, content, unpackPart) =>
      tag === '$error' ? restoreError(Object(unpackPart(content))) : undefined,
  };
}

/** The errors that are being packed. A field that leads back to one of them is left out. */
const openErrors = new Set<Error>();

function packFields(error: Error, message: Packed, packField: PackField): Packed {
  const name = String(error.name as unknown);
  const fields: Record<string, Packed> = { name, message };
  const classes = classesOf(error);
  const isOfRequest = 'request' in error || 'response' in error;
  const inherited = classes.flatMap(dataFieldsOf);
  openErrors.add(error);
  try {
    for (const field of [...Object.keys(error), ...inherited, 'cause', 'errors', 'response']) {
      if (field in fields || field === 'stack' || !(field in error)) continue;
      if (requestFields.has(field) || (field === 'options' && isOfRequest)) continue;
      const packed = packField(error, field);
      if (packed !== undefined) fields[field] = packed;
    }
  } finally {
    openErrors.delete(error);
  }
  const names = classes.map((it) => it.constructor.name).filter((it) => it !== '');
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

/** Keeps the storable fields of a plain response, or the status and the body of any other. */
function packResponse(response: unknown, packField: PackField): Packed | undefined {
  if (typeof response !== 'object' || response === null) return undefined;
  const names =
    Object.getPrototypeOf(response) === Object.prototype
      ? Object.keys(response).filter((name) => !requestFields.has(name))
      : responseFields.filter((name) => name in response);
  if (names.length === 0 && !('config' in response || 'request' in response)) return undefined;
  const fields: Record<string, Packed> = {};
  for (const name of names) {
    const packed = name === '__proto__' ? undefined : packField(response, name);
    if (packed !== undefined) fields[name] = packed;
  }
  return looksTagged(Object.keys(fields)) ? { $object: fields } : fields;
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
