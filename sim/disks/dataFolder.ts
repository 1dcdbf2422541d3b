/**
 * Models a server's data folder, which faults may copy, wipe, swap or restore. Also predicts the
 * error with which the server must then refuse to start.
 */
import type { RaftErrorCode } from '../../actors/raftError.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Overwrite } from './corruption.js';
import type { SectorDisk } from './disk.js';
import type { DiskImage } from './diskPolicies.js';

/** Describes why a data folder no longer holds the state that its server persisted. */
export interface FolderDamage {
  /** True if the folder is corrupt; false if it is readable but stale. */
  readonly isCorrupt: boolean;
  /** If only a snapshot is damaged, its last log index. A newer snapshot repairs the damage. */
  readonly snapshotIndex?: number;
  /** Called when the server detects the damage. */
  readonly mattered: () => void;
}

export interface FolderContents {
  /** The server for which the folder was bootstrapped; undefined if it is empty. */
  readonly bootstrappedFor: ServerId | undefined;
  readonly damage: FolderDamage | undefined;
  readonly files: DiskImage;
}

export const emptyFolder: FolderContents = {
  bootstrappedFor: undefined,
  damage: undefined,
  files: new Map(),
};

export class DataFolder {
  readonly #owner: ServerId;
  readonly #disk: SectorDisk;
  #bootstrappedFor: ServerId | undefined;
  #damage: FolderDamage | undefined;

  constructor(owner: ServerId, disk: SectorDisk) {
    this.#owner = owner;
    this.#disk = disk;
  }

  markBootstrapped(): void {
    this.#bootstrappedFor = this.#owner;
  }

  copy(): FolderContents {
    return {
      bootstrappedFor: this.#bootstrappedFor,
      damage: this.#damage,
      files: this.#disk.image(),
    };
  }

  /** Replaces the contents. No process may be running on the folder. */
  replace({ bootstrappedFor, damage, files }: FolderContents): void {
    this.#disk.restoreImage(files);
    this.#bootstrappedFor = bootstrappedFor;
    this.#damage = damage;
  }

  /** Corrupts part of a file. */
  overwrite({ file, offset, bytes }: Overwrite, damage: FolderDamage): void {
    this.#disk.overwrite(file, offset, bytes);
    this.#damage = damage;
  }

  /** Records damage that a fault has done directly on the disk. */
  markDamaged(damage: FolderDamage): void {
    this.#damage = damage;
  }

  /** Records that a snapshot up to `index` is durable, which supersedes a damaged one. */
  markSnapshotStored(index: number): void {
    const damagedIndex = this.#damage?.snapshotIndex;
    if (damagedIndex !== undefined && index >= damagedIndex) this.#damage = undefined;
  }

  /** Whether the only damage is to a snapshot, which a running server can replace. */
  get hasOnlySnapshotDamage(): boolean {
    return this.#damage?.snapshotIndex !== undefined && this.#bootstrappedFor === this.#owner;
  }

  /** Whether the state that this folder's server persisted is lost, stale or corrupt. */
  get hasLostState(): boolean {
    return this.#damage !== undefined || this.#bootstrappedFor !== this.#owner;
  }

  /** The error code expected at startup if the folder is empty or belongs to another server. */
  get expectedRefusal(): RaftErrorCode | undefined {
    if (this.#bootstrappedFor === undefined) return 'RAFT_NOT_FOUNDED';
    return this.#bootstrappedFor === this.#owner ? undefined : 'RAFT_WRONG_CLUSTER';
  }

  /**
   * Whether `code` correctly reports corruption of this folder. A new folder that has lost its
   * identity file looks like an interrupted bootstrap, so `RAFT_NOT_FOUNDED` counts too.
   */
  reportsCorruption(code: string | undefined): boolean {
    const isCorruptionCode = code === 'RAFT_STORE_DAMAGED' || code === 'RAFT_NOT_FOUNDED';
    return this.#damage?.isCorrupt === true && isCorruptionCode;
  }

  markDetected(): void {
    this.#damage?.mattered();
  }
}
