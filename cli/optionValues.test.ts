import { InvalidArgumentError } from 'commander';
import { describe, expect, it } from 'vitest';
import { floorLevel } from '../actors/capabilities.js';
import { addressText } from '../actors/transport/address.js';
import {
  addressesValue,
  addressValue,
  announcedAddressValue,
  basePortValue,
  clusterSizesValue,
  drainMsValue,
  durationValue,
  electionTimeoutMsValue,
  faultKindsValue,
  folderValue,
  holdLevelValue,
  listenAddressValue,
  memorySizeValue,
  seedFromClock,
  seedValue,
  serverCountValue,
  serverIdValue,
  serversValue,
  shardValue,
} from './optionValues.js';

describe('option parsers', () => {
  it.each(['127.0.0.1:7001', 'localhost:1', '[::1]:65535'])('accept %s as an address', (text) => {
    expect(addressText(addressValue(text))).toBe(text);
  });

  it.each(['', '7001', 'host', 'host:', 'host:0', 'host:65536', 'a b:1', '::1:7001'])(
    'reject %j as an address',
    (text) => {
      expect(() => addressValue(text)).toThrow(InvalidArgumentError);
    },
  );

  it.each([
    ['0', 0],
    ['2Gi', 2 * 1024 ** 3],
    ['1.5gb', 1.5 * 1024 ** 3],
    ['512 MiB', 512 * 1024 ** 2],
    ['1.1k', 1_100],
    ['500M', 5e8],
    ['1000', 1_000],
    ['100mb', 104_857_600],
    ['1GB', 1_073_741_824],
    ['5k', 5_000],
    ['64b', 64],
  ])('accept %s as a memory size', (text, bytes) => {
    expect(memorySizeValue(text)).toBe(bytes);
  });

  it.each(['', 'mb', '-1', '1.5', '1,5gb', '0.0001k', '1i', '1pb', '1bb', '999999999999999gb'])(
    'reject %j as a memory size',
    (text) => {
      expect(() => memorySizeValue(text)).toThrow(InvalidArgumentError);
    },
  );

  it('accept a port alone: on all interfaces to listen, and on this machine to connect', () => {
    expect(listenAddressValue(':7201')).toEqual({ host: '0.0.0.0', port: 7201 });
    expect(addressesValue(':7001,:7002').map(addressText)[1]).toBe('127.0.0.1:7002');
    expect(serversValue('s1=:7101')).toEqual({ s1: '127.0.0.1:7101' });
    expect(() => listenAddressValue(':0')).toThrow('":0" is invalid: a port is a number');
  });

  it('accept durations with units', () => {
    const texts = ['5s', '250ms', '1.1s', '1m30s', '2 min'];
    expect(texts.map(drainMsValue)).toEqual([5_000, 250, 1_100, 90_000, 120_000]);
    expect(['1.5', '30s', '1h'].map(durationValue('min'))).toEqual([1.5, 0.5, 60]);
  });

  it('accept comma-separated addresses', () => {
    const addresses = addressesValue('127.0.0.1:7001,[::1]:7002');
    expect(addresses).toEqual([
      { host: '127.0.0.1', port: 7001 },
      { host: '::1', port: 7002 },
    ]);
  });

  it('accept comma-separated id=address pairs as servers', () => {
    expect(serversValue('s1=127.0.0.1:7101,s2=[::1]:7102')).toEqual({
      s1: '127.0.0.1:7101',
      s2: '[::1]:7102',
    });
  });

  it.each(['', 's1', 's1=', '=h:1', ',', 's1=h:1,s1=h:2', 's 1=h:1'])(
    'reject %j as servers',
    (text) => {
      expect(() => serversValue(text)).toThrow(InvalidArgumentError);
    },
  );

  it('explain that each server address needs an id', () => {
    expect(() => serversValue('127.0.0.1:7101')).toThrow('Name each server: s1=127.0.0.1:7101.');
  });

  it('ignore white space and empty items in lists, and the case of localhost', () => {
    for (const text of [' s1 = LOCALHOST:1 , s2=h:2, ', 's1=localhost:1\r\ns2=h:2\r\n'])
      expect(serversValue(text)).toEqual({ s1: 'localhost:1', s2: 'h:2' });
    expect(addressesValue('a:1, b:2,').map(addressText)).toEqual(['a:1', 'b:2']);
    expect(addressValue(' a:1, ')).toEqual({ host: 'a', port: 1 });
    expect(addressValue('127.1:1')).toEqual({ host: '127.1', port: 1 });
  });

  it.each([
    ['::1:7101', 'an IPv6 address needs brackets'],
    ['fe80::1', 'an IPv6 address needs brackets'],
    ['[1::2::3]:1', 'is not an IPv6 address'],
    ['127.0.0.300:1', 'four numbers from 0 to 255'],
    ['10.0.0.1.2:1', 'four numbers from 0 to 255'],
    ['10.0.0.09:1', 'four numbers from 0 to 255'],
    ['h:70000', 'a port is a number from 1 to 65535'],
    ['redis://h:1', 'it is a URL'],
  ])('reject the address %s with the cause', (text, cause) => {
    expect(() => serversValue(`s1=h:1,s2=${text}`)).toThrow(cause);
    expect(() => addressesValue(text)).toThrow(cause);
  });

  it('reject an empty folder name', () => {
    expect(folderValue('./data')).toBe('./data');
    for (const text of ['', ' ']) expect(() => folderValue(text)).toThrow('Name a folder.');
  });

  it('accept only names that are safe in a path and in a log line', () => {
    expect(serverIdValue('s-1_a.B')).toBe('s-1_a.B');
    for (const text of ['', '.', '../s1', 'a/b', '-s', 'a\nb', 's'.repeat(65)]) {
      expect(() => serverIdValue(text), text).toThrow(InvalidArgumentError);
    }
  });

  it('accept only a base port that leaves room for all other ports', () => {
    expect(basePortValue('7001')).toBe(7001);
    // 65,427 + 8 + 100 = 65,535, the Raft port of the ninth server.
    expect(basePortValue('65427')).toBe(65_427);
    for (const text of ['0', '65428', '-1', '7001.5', '0x10', 'all', '']) {
      expect(() => basePortValue(text), text).toThrow('Give a whole number from 1 to 65427.');
    }
  });

  it('accept one to nine servers', () => {
    expect([serverCountValue('1'), serverCountValue('9')]).toEqual([1, 9]);
    for (const text of ['0', '10']) expect(() => serverCountValue(text)).toThrow('from 1 to 9');
  });

  it('accept timeouts within their ranges', () => {
    expect([drainMsValue('0'), drainMsValue('600000')]).toEqual([0, 600_000]);
    expect([electionTimeoutMsValue('40'), electionTimeoutMsValue('60000')]).toEqual([40, 60_000]);
    for (const text of ['39', '60001', '2m', '50.5', '1s5', 's', '-1s', '5x']) {
      expect(() => electionTimeoutMsValue(text), text).toThrow('from 40 to 60000');
    }
  });
});

describe('kinds of faults', () => {
  it('are given by name, or by their row in the catalogue', () => {
    expect(faultKindsValue('crash,N8,isolate')).toEqual(['crash', 'isolate', 'flap']);
    expect(() => faultKindsValue('rain')).toThrow('"rain" is not a kind of fault');
    expect(() => faultKindsValue('X1')).toThrow('"X1" is not a kind of fault');
  });
});

describe('a part of a campaign', () => {
  it('is a number below the count of parts', () => {
    expect(shardValue('3/4')).toEqual({ index: 3, of: 4 });
    for (const invalid of ['4/4', '1', '1/0', '-1/4', 'a/b']) {
      expect(() => shardValue(invalid)).toThrow('Give the number of a part');
    }
  });
});

describe('a seed from the clock', () => {
  it('is a valid --seed at any time', () => {
    for (const nowMs of [0, 999_999_999, 1_000_000_000, 2 ** 30 - 1, 1_800_000_000_000]) {
      const seed = seedFromClock(nowMs);
      expect(seedValue(String(seed)), `${nowMs}`).toBe(seed);
    }
  });
});

describe('sizes of simulated clusters', () => {
  it('are one size, or a range', () => {
    expect(clusterSizesValue('3')).toEqual([3]);
    expect(clusterSizesValue('3..5')).toEqual([3, 4, 5]);
    for (const invalid of ['0', '8', '5..3', '1-7', '']) {
      expect(() => clusterSizesValue(invalid)).toThrow('Give a size from 1 to 7');
    }
  });
});

it('parses an announced address with or without a port, and rejects wildcards', () => {
  expect(['db.example', 'db.example:9', '[::1]', '[::1]:9'].map(announcedAddressValue)).toEqual([
    { host: 'db.example' },
    { host: 'db.example', port: 9 },
    { host: '::1' },
    { host: '::1', port: 9 },
  ]);
  for (const text of ['0.0.0.0', '[::]:9', 'db.example:0', ''])
    expect(() => announcedAddressValue(text), text).toThrow();
});

it('only the floor and higher levels can be held', () => {
  expect(holdLevelValue(String(floorLevel))).toBe(floorLevel);
  expect(() => holdLevelValue(String(floorLevel - 1))).toThrow(String(floorLevel));
});
