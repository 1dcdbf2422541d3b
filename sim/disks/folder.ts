/**
 * A data folder as a unit that faults copy, wipe, swap and restore, and the error that its server
 * must then report.
 */
import type { RaftErrorCode } from '../../actors/raftError.js';
import type { ServerId } from '../../machines/entry.js';
import type { SectorDisk } from './disk.js';
import type { DiskHarm } from './diskHarm.js';
import type { DiskImage } from './diskRules.js';

/** Describes why a folder does not hold the state that its server persisted. */
export interface Harm {
  /** True if the folder is corrupt; false if it is readable but stale. */
  readonly isDamage: boolean;
  /** Called when the server detects the damage. */
  readonly mattered: () => void;
}

export interface Folder {
  /** The server for which the folder was bootstrapped; undefined if it is empty. */
  readonly foundedFor: ServerId | undefined;
  readonly harm: Harm | undefined;
  readonly files: DiskImage;
}

/** The contents of a wiped folder. */
export const emptyFolder: Folder = {
  foundedFor: undefined,
  harm: undefined,
  files: new Map(),
};

/** The data folder of one server. */
export class DataFolder {
  readonly #owner: ServerId;
  readonly #disk: SectorDisk;
  /** The server for which the folder was bootstrapped; undefined if it is empty. */
  #foundedFor: ServerId | undefined;
  #harm: Harm | undefined;

  constructor(owner: ServerId, disk: SectorDisk) {
    this.#owner = owner;
    this.#disk = disk;
  }

  /** Records that the folder has been bootstrapped for its owner. */
  found(): void {
    this.#foundedFor = this.#owner;
  }

  /** Returns a copy of the current contents. */
  copy(): Folder {
    return { foundedFor: this.#foundedFor, harm: this.#harm, files: this.#disk.image() };
  }

  /** Replaces the contents. No process may be running on the folder. */
  replace({ foundedFor, harm, files }: Folder): void {
    this.#disk.putBack(files);
    this.#foundedFor = foundedFor;
    this.#harm = harm;
  }

  /** Corrupts part of a file. */
  overwrite({ file, offset, bytes }: DiskHarm, harm: Harm): void {
    this.#disk.overwrite(file, offset, bytes);
    this.#harm = harm;
  }

  /** Whether the state that the owner persisted is lost, stale or corrupt. */
  get isRuined(): boolean {
    return this.#harm !== undefined || this.#foundedFor !== this.#owner;
  }

  /** The error with which the server must refuse to start; undefined if the folder is its own. */
  get refusalDue(): RaftErrorCode | undefined {
    if (this.#foundedFor === undefined) return 'RAFT_NOT_FOUNDED';
    return this.#foundedFor === this.#owner ? undefined : 'RAFT_WRONG_CLUSTER';
  }

  /**
   * Whether `code` correctly reports corruption of this folder. A new folder that has lost its
   * identity file looks like an interrupted bootstrap, so `RAFT_NOT_FOUNDED` counts too.
   */
  isUnreadable(code: string | undefined): boolean {
    const saysSo = code === 'RAFT_STORE_DAMAGED' || code === 'RAFT_NOT_FOUNDED';
    return this.#harm?.isDamage === true && saysSo;
  }

  /** Records that the server has detected the damage. */
  noticed(): void {
    this.#harm?.mattered();
  }
}
