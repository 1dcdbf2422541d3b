/** Derives the id that separates a user's idempotency keys and limits from those of others. */
import { encodeBase64 } from '../../../../actors/wire/base64.js';
import { pack } from '../../model/packing/pack.js';
import { digestOf, formatDigest } from '../../model/state/instance.js';
import { idLengthMax } from '../protocol.js';

/** Returns undefined for `true`, the anonymous user. Throws unless a user can be told apart. */
export function userIdOf(user: unknown): string | undefined {
  if (typeof user === 'boolean') return undefined;
  const { id } = Object(user) as { readonly id?: unknown };
  if (id !== undefined && id !== null) return textOf(id);
  if (hasOwnText(user) || user instanceof Uint8Array) return textOf(user);
  const remedy = 'return one such as { id: claims.sub, ...claims }, or true for an anonymous user';
  throw new TypeError(`identify() returned a user without an id; ${remedy}`);
}

function textOf(id: unknown): string {
  if (id instanceof Uint8Array) return encodeBase64(id);
  if (hasOwnText(id)) return String(id);
  try {
    return JSON.stringify(pack(id, 'id'));
  } catch (cause) {
    const remedy = 'use a string, a number, a bigint, plain data or an object with toString()';
    throw new TypeError(`identify() returned a user with an unusable id; ${remedy}`, { cause });
  }
}

/** Whether `String(value)` identifies the value, as for a primitive or an ObjectId. */
function hasOwnText(value: unknown): boolean {
  if (typeof value !== 'object') return ['string', 'number', 'bigint'].includes(typeof value);
  // Built-in objects, such as arrays and dates, lose information in their text.
  const isCustom = typeof value?.toString === 'function' && !Array.isArray(value);
  // oxlint-disable-next-line typescript/no-base-to-string -- this detects the default text
  return isCustom && !('getTime' in value) && !String(value).startsWith('[object ');
}

const scopeLengthMax = 250 - idLengthMax;

/** Returns the prefix of a user's idempotency keys. A long id is shortened with its digest. */
export function scopeOf(userId = ''): string {
  const scope = encodeURIComponent(userId);
  if (scope.length <= scopeLengthMax) return scope;
  return `${scope}:${formatDigest(digestOf(scope, ''))}`.slice(-scopeLengthMax);
}
