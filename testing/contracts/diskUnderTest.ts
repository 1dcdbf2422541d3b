/** Defines the fixture that the disk contract tests run on, and helpers that read its files. */
import type { Disk, Release } from '../../actors/store/disk.js';
import { decodeUtf8, resultOf } from './contractHelpers.js';

/** A prepared, empty disk, and a way to reopen it after a crash. */
export interface DiskUnderTest {
  /** The disk. {@link Disk.prepare} has completed, and the test has exclusive use of it. */
  readonly disk: Disk;
  /** The function that `prepare` returned, which releases the lock on the folder. */
  readonly release: Release;
  /**
   * Simulates a machine crash that loses all unsynced data, and returns a newly prepared disk on
   * the same folder. If a crash cannot be simulated, end the process or close all handles instead;
   * the tests then prove less. The previous disk is not used again. May be called several times.
   */
  readonly reopen: () => Promise<Disk>;
  /** Cleans up after a test, whether it passed or failed. */
  readonly close?: () => Promise<void>;
}

export function fileContent(disk: Disk, name: string): Promise<Uint8Array> {
  return resultOf((done) => disk.read(name, done));
}

export function fileNames(disk: Disk): Promise<readonly string[]> {
  return resultOf((done) => disk.list(done));
}

export async function fileText(disk: Disk, name: string): Promise<string> {
  return decodeUtf8(await fileContent(disk, name));
}
