/**
 * The `identity` file, which names the owner of a data folder: one line of JSON and one line with
 * its checksum.
 *
 * Format version 2 has the same fields as version 1, and is written once the membership has
 * changed. Releases without membership changes then reject the folder instead of misreading its
 * log. Version 3 is written once an entry is skipped, which older releases would apply. It adds the
 * fields `skipped` and `membersChanged`.
 */

import { crc32 } from '../../wire/crc32.js';
import { decoder, encoder } from '../../wire/utf8.js';
import { type Disk, isOutOfSpace } from '../disk.js';
import { type Identity, StoreDamaged } from '../logStore.js';
import { replaceServerRemedy } from '../recoveryAdvice.js';
import { FormatTooNew } from './walFormat.js';

export const identityName = 'identity';

const formatVersions = { first: 1, membersChanged: 2, skipped: 3 } as const;

export const identityRemedy =
  'Restore the file from a backup of this folder, or ' + replaceServerRemedy;

/** Encodes the identity file. Older releases ignore `founding`, the cluster's fingerprint. */
export function encodeIdentity(identity: Identity): Uint8Array {
  const { clusterId, serverId, storeId, founding, membersChanged, skipped } = identity;
  const formatVersion = formatVersions[membersChanged === true ? 'membersChanged' : 'first'];
  const line = JSON.stringify({
    formatVersion,
    clusterId,
    serverId,
    storeId,
    founding,
    ...(skipped && { formatVersion: formatVersions.skipped, membersChanged, skipped }),
  });
  return encoder.encode(`${line}\n${checksum(line)}\n`);
}

/** The inverse of {@link encodeIdentity}. Throws {@link StoreDamaged} or {@link FormatTooNew}. */
export function decodeIdentity(file: string, bytes: Uint8Array): Identity {
  const [line = '', storedChecksum] = decoder.decode(bytes).split('\n');
  if (storedChecksum !== checksum(line)) {
    throw new StoreDamaged(file, 0, 'checksum mismatch', identityRemedy);
  }
  const fields = JSON.parse(line) as Identity & { formatVersion: number };
  const { formatVersion, clusterId, serverId, storeId, founding, skipped } = fields;
  const membersChanged = fields.membersChanged ?? formatVersion === formatVersions.membersChanged;
  const newestVersion = formatVersions.skipped;
  if (formatVersion > newestVersion) throw new FormatTooNew(file, formatVersion, newestVersion);
  return {
    clusterId,
    serverId,
    storeId,
    ...(founding === undefined ? {} : { founding }),
    ...(membersChanged && { membersChanged }),
    ...(skipped && { skipped }),
  };
}

function checksum(line: string): string {
  return crc32(encoder.encode(line)).toString(16).padStart(8, '0');
}

/** The identity file of an open folder. A server changes only `membersChanged`. */
export class IdentityFile {
  readonly #disk: Disk;
  readonly #fail: (error: Error) => void;
  #identity: Identity;
  #isWriting = false;
  #isRequested = false;
  #onIdle: (() => void) | undefined;

  constructor(disk: Disk, identity: Identity, fail: (error: Error) => void) {
    this.#disk = disk;
    this.#identity = identity;
    this.#fail = fail;
  }

  /** Persists the `membersChanged` flag. */
  membersChanged(): void {
    this.#isRequested = true;
    this.writeIfDue();
  }

  /** Writes a requested flag that is not yet stored, for example because the disk was full. */
  writeIfDue(): void {
    if (!this.#isRequested || this.#isWriting || this.#identity.membersChanged === true) return;
    this.#isWriting = true;
    const updatedIdentity: Identity = { ...this.#identity, membersChanged: true };
    this.#disk.replace(identityName, encodeIdentity(updatedIdentity), (error) => {
      this.#isWriting = false;
      if (error === undefined) this.#identity = updatedIdentity;
      else if (!isOutOfSpace(error)) this.#fail(error);
      this.#onIdle?.();
    });
  }

  /** Calls back once no write is in flight. */
  close(done: () => void): void {
    this.#isRequested = false;
    if (this.#isWriting) this.#onIdle = done;
    else done();
  }
}
