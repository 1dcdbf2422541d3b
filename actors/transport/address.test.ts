import { describe, expect, it } from 'vitest';
import {
  addressText,
  isLoopback,
  isSameAddress,
  parseAddress,
  validateAddress,
} from './address.js';

describe('parseAddress', () => {
  it('reads host and port', () => {
    expect(parseAddress('127.0.0.1:7101')).toEqual({ host: '127.0.0.1', port: 7101 });
    expect(parseAddress('db-1.example.org:0')).toEqual({ host: 'db-1.example.org', port: 0 });
    expect(parseAddress('[::1]:65535')).toEqual({ host: '::1', port: 65535 });
  });

  it('reads any host that an existing log may hold, unchanged', () => {
    for (const host of ['127.0.0.300', 'DB-1']) expect(parseAddress(`${host}:1`)?.host).toBe(host);
    expect(isSameAddress('DB-1:1', 'db-1:1')).toBe(true);
  });

  it.each(['', 'localhost', ':7101', '::1:7101', 'a:', 'a:65536', 'a:1x', 'a b:1', 'http://a:1'])(
    'rejects %j',
    (text) => {
      expect(parseAddress(text)).toBeUndefined();
    },
  );
});

describe('isLoopback', () => {
  it.each(['localhost', 'LOCALHOST', '127.0.0.1', '127.8.9.10', '::1'])('accepts %s', (host) => {
    expect(isLoopback({ host, port: 1 })).toBe(true);
  });

  it.each([
    '0.0.0.0',
    '::',
    '10.0.0.1',
    'db',
    'localhost.example.org',
    '127.0.0.1.example.org',
    '1.127.0.0.1',
  ])('rejects %s', (host) => {
    expect(isLoopback({ host, port: 1 })).toBe(false);
  });
});

it.each([
  ['http://a:1', 'it is a URL'],
  ['::1:7101', 'needs brackets'],
  ['[1::2::3]:1', 'not an IPv6 address'],
  ['1.2.3.256:1', 'not an IPv4 address'],
  ['a,b:1', 'not a host name'],
  ['a:0', 'from 1 to 65535'],
  ['a', 'host:port'],
])('names what is wrong with %s', (text, problem) => {
  expect(validateAddress(text)).toContain(problem);
});

it.each(['[::1]:1', '127.0.0.1:65535', 'host:80'])('accepts, prints and recognizes %s', (text) => {
  expect([validateAddress(text), addressText(parseAddress(text)!)]).toEqual([undefined, text]);
  expect([text.toUpperCase(), 'host:1', 'host'].map((other) => isSameAddress(text, other))).toEqual(
    [true, false, false],
  );
});
