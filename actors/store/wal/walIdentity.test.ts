import { describe, expect, it } from 'vitest';
import { crc32 } from '../../wire/crc32.js';
import { StoreDamaged } from '../logStore.js';
import { Bench } from './walBench.fixture.js';
import { FormatTooNew } from './walFormat.js';
import { decodeIdentity, encodeIdentity, identityName } from './walIdentity.js';

const identity = { clusterId: 'kv "quoted"', serverId: 's1', storeId: 'd7f3ä' };
const bytes = encodeIdentity(identity);
const text = (of: Uint8Array) => new TextDecoder().decode(of);

function decoded(file: Uint8Array): unknown {
  try {
    return decodeIdentity('data/identity', file);
  } catch (error) {
    return error;
  }
}

describe('the identity of a folder', () => {
  it('round-trips', () => {
    expect(decoded(bytes)).toEqual(identity);
  });

  it('round-trips with the optional bootstrap fingerprint', () => {
    const founded = { ...identity, founding: 's1,s2,s3' };
    expect(decoded(encodeIdentity(founded))).toEqual(founded);
  });

  it('marks changed membership with a version that earlier releases reject', () => {
    const changed = { ...identity, founding: 's1', membersChanged: true };
    const file = encodeIdentity(changed);
    expect(decoded(file)).toEqual(changed);
    expect(text(file)).toMatch(/^\{"formatVersion":2,/u);
  });

  it('is human-readable JSON', () => {
    const [line] = text(bytes).split('\n');
    expect(JSON.parse(line!)).toEqual({ formatVersion: 1, ...identity });
  });

  it('is rejected if any byte is changed or missing', () => {
    const end = bytes.length - 1;
    for (let at = 0; at < end; at++) {
      for (const mask of [1, 0x80, 0xff]) {
        const error = decoded(bytes.with(at, bytes[at]! ^ mask));
        expect(error, `byte ${at} xor ${mask}`).toBeInstanceOf(StoreDamaged);
      }
      expect(decoded(bytes.subarray(0, at)), `cut at ${at}`).toBeInstanceOf(StoreDamaged);
    }
  });

  it('suggests a remedy when it is damaged', () => {
    expect(String(decoded(new Uint8Array(0)))).toBe(
      'StoreDamaged: data/identity, byte 0: checksum mismatch. Restore the file from a ' +
        'backup of this folder, or replace this server by a new one ("raftchart member ' +
        'replace", in programs changeMembers)',
    );
  });

  it('is rejected with a clear message if a newer release wrote it', () => {
    const [line] = text(bytes).replace('"formatVersion":1', '"formatVersion":3').split('\n');
    const sum = crc32(new TextEncoder().encode(line)).toString(16).padStart(8, '0');
    const error = decoded(new TextEncoder().encode(`${line}\n${sum}\n`)) as FormatTooNew;
    expect(error).toBeInstanceOf(FormatTooNew);
    expect(error.code).toBe('RAFT_VERSION');
    expect(error.message).toBe(
      'data/identity: format version 3, but this release knows versions up to 2. ' +
        'Start it with the release that wrote it, or a newer one',
    );
  });
});

describe('the membersChanged flag', () => {
  const version = (bench: Bench): unknown => {
    let file = new Uint8Array(0);
    bench.disk.read(identityName, (_error, bytes) => {
      file = bytes as typeof file;
    });
    bench.run();
    return JSON.parse(text(file).split('\n')[0]!).formatVersion;
  };

  it('is written once, to the identity file only', () => {
    const bench = new Bench();
    expect(version(bench)).toBe(1);
    bench.operations.length = 0;
    for (let i = 0; i < 3; i++) bench.store.membersChanged!();
    bench.run();
    bench.store.membersChanged!();
    bench.run();
    expect(bench.operations).toEqual([`sync ${identityName}`]);
    expect(version(bench)).toBe(2);
    expect(bench.reopen()).toMatchObject({ identity: { membersChanged: true } });
  });

  it('is written before the store is closed', () => {
    const bench = new Bench();
    let isClosed = false;
    bench.store.membersChanged!();
    bench.store.close(() => {
      isClosed = true;
    });
    expect(isClosed).toBe(false);
    bench.run();
    expect(isClosed).toBe(true);
    expect(version(bench)).toBe(2);
  });

  it('tolerates a full disk, and stops the store on other disk errors', () => {
    const bench = new Bench();
    const fails = (code: string) => {
      bench.fault = (_kind, file) =>
        file === identityName ? Object.assign(new Error(`it says ${code}`), { code }) : undefined;
      bench.store.membersChanged!();
      bench.run();
    };
    fails('ENOSPC');
    expect(bench.told).toEqual([]);
    fails('EIO');
    expect(bench.told).toEqual(['it says EIO']);
  });
});
