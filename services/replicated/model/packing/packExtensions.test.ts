import { expect, it } from 'vitest';
import { packErrorData, withErrorData } from './errorData.js';
import { pack, unpack } from './pack.js';
import { plainDataExtension, withErrors } from './packExtensions.js';
import { packError, unpackError } from './packedState.js';

it('an error is stored without a cause that leads back to it', () => {
  const error = new Error('no');
  error.cause = error;
  expect(pack(error, 'error', withErrors)).toEqual({ $error: { name: 'Error', message: 'no' } });
});

it('an invalid date stays invalid, and an unknown tag is refused', () => {
  expect(unpack(pack(new Date(Number.NaN), ''), '')).toEqual(new Date(Number.NaN));
  expect(() => unpack({ $actor: 1 }, '', withErrors)).toThrow('$actor is not a type tag');
});

it('an error that occurs twice keeps its name, and has a stack without frames', () => {
  const error = Object.assign(new Error('no'), { name: 'Declined' });
  const [, second] = unpack(pack([error, error], '', withErrors), '', withErrors) as Error[];
  expect([second!.name, second!.stack]).toEqual(['Declined', 'Declined: no']);
});

it('a failure of packing names its own cause', () => {
  const cause = {
    get broken() {
      return JSON.parse('{');
    },
  };
  expect(() => pack(new Error('no', { cause }), '', withErrors)).toThrow(SyntaxError);
  expect(() => pack(new WeakMap(), '', plainDataExtension)).toThrow('an object of WeakMap');
});

it.each<[string, unknown, object]>([
  ['a thrown text', packError('no'), { name: 'Error', message: 'no' }],
  ['a thrown number', packError(7), { message: 'rejected with 7' }],
  ['a code', packError(Object.assign(new TypeError('no'), { code: 'E' })), { code: 'E' }],
  ['a stored text', 'no', { message: 'no' }],
  ['a stored error', pack(new Error('no', { cause: 1 }), '', withErrors), { cause: 1 }],
  ['an unpacked error', new Error('no', { cause: 1 }), { cause: 1 }],
])('%s arrives as an Error', (_, packed, fields) => {
  expect(unpackError(packed)).toBeInstanceOf(Error);
  expect(unpackError(packed)).toMatchObject(fields);
});

const longest = 'x'.repeat(4_096 - '["a",""]'.length);

it.each<[string, unknown, object]>([
  ['data', { code: 7, at: new Date(1), run() {} }, { code: 7, at: new Date(1) }],
  ['a cause', new Error('no', { cause: 1n }), { cause: 1n }],
  ['no standard field', { name: 'a', message: 'b', stack: 'c', code: 'E' }, {}],
  ['4,096 characters', { a: longest, b: 1 }, { a: longest }],
  ['the fields after one that is too long', { a: `${longest}x`, b: 1 }, { b: 1 }],
  ['nothing of null', null, {}],
])('the data of an error has %s', (_, thrown, fields) => {
  const { dataJson } = packErrorData(thrown);
  expect(Object.entries(withErrorData(new Error('no'), dataJson))).toEqual(Object.entries(fields));
  expect(dataJson === undefined).toBe(Object.keys(fields).length === 0);
});

it.each(['{', '[["message","other"]]'])('an error ignores the data %s', (dataJson) => {
  expect(unpackError({ message: 'no', dataJson }).message).toBe('no');
});
