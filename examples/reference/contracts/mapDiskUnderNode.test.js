/**
 * Runs the contract suites against a custom disk and a log store on it, with Node's test runner:
 * `node --test examples/reference/contracts/mapDiskUnderNode.test.js`.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { walStore } from 'raftchart';
import { diskContract, logStoreContract } from 'raftchart/testing';
import { MapDisk } from './mapDisk.js';

/** Locks a disk, and resolves with the function that unlocks it. */
function lockDisk(disk) {
  return new Promise((resolve, reject) => {
    disk.prepare((error, release) => (error === undefined ? resolve(release) : reject(error)));
  });
}

/** Prepares a disk for one test, with a function that crashes and reopens it. */
async function diskUnderTest(disk) {
  const reopen = async () => {
    disk.crash();
    await lockDisk(disk);
    return disk;
  };
  return { disk, release: await lockDisk(disk), reopen };
}

/** Prepares a log store for one test. Its segments are small, so that they roll over. */
async function storeUnderTest(disk) {
  const another = () => walStore({ disk, segmentBytes: 4_096 });
  const reopen = async () => {
    disk.crash();
    return another();
  };
  return { store: another(), reopen, another };
}

void describe('a disk in a map', () => {
  diskContract(() => diskUnderTest(new MapDisk()), { describe, it });
});

void describe('a log store on it', () => {
  logStoreContract(() => storeUnderTest(new MapDisk()), { describe, it });
});

/** A faulty disk that acknowledges a sync without making anything durable. */
class ForgetfulDisk extends MapDisk {
  makeDurable() {}
}

/**
 * Returns the names of a contract's failing tests. Any object with `describe` and `it` is a runner.
 */
async function failingTests(contract, setUp) {
  const tests = [];
  contract(setUp, {
    describe: (_, body) => body(),
    it: (name, body) => tests.push({ name, body }),
  });
  const names = [];
  for (const { name, body } of tests) await body().catch(() => names.push(name));
  return names;
}

void describe('a disk that ignores sync', () => {
  void it('fails the disk contract', async () => {
    const names = await failingTests(diskContract, () => diskUnderTest(new ForgetfulDisk()));
    assert.match(names.join('\n'), /synced/u);
  });

  void it('makes a log store fail its contract', async () => {
    const names = await failingTests(logStoreContract, () => storeUnderTest(new ForgetfulDisk()));
    assert.match(names.join('\n'), /no write before it is durable/u);
  });
});
