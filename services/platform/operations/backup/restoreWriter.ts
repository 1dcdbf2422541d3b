/**
 * Restores a backup in two passes. First, `BackupInspector` verifies the whole backup. Then
 * `RestoreWriter` bootstraps new stores, with the groups' states as their snapshots.
 *
 * Each server of the new cluster is restored on its own. The cluster's identity is therefore not
 * random: it is derived from the backup's id and the new addresses.
 */

import type { Random } from '../../../../actors/basics/random.js';
import { firstEntry, randomStoreId, restoredFingerprint } from '../../../../actors/bootstrap.js';
import {
  encodeSnapshotHead,
  FrameWriter,
  sectionCodes,
} from '../../../../actors/snapshots/snapshotFormat.js';
import type { LogStore, Recovered, SnapshotWriter } from '../../../../actors/store/logStore.js';
import { ByteWriter } from '../../../../actors/wire/bytes.js';
import { crc32 } from '../../../../actors/wire/crc32.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import { decodeConfiguration } from '../../../../machines/state/configuration.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import { withMetadata } from '../../sharding/shards/shardedSnapshot.js';
import { BackupDecoder, BackupError, type BackupHeader } from './backupFormat.js';
import { MetadataParser } from './groupMetadata.js';
import { type NewCluster, restoredMetadata } from './restoredMetadata.js';

export interface VerifiedBackup {
  readonly header: BackupHeader;
  /** The shard metadata of each group and its size in bytes, in the order of the header. */
  readonly starts: readonly Pick<MetadataParser, 'metadata' | 'metadataBytes'>[];
}

/** The first pass of a restore: verifies the backup. Throws a {@link BackupError} if damaged. */
export class BackupInspector {
  readonly #parsers: MetadataParser[] = [];
  readonly #decoder = new BackupDecoder((group, chunk) => this.#parserOf(group).push(chunk));

  push(chunk: Uint8Array): void {
    this.#decoder.push(chunk);
  }

  finish(): VerifiedBackup {
    const header = this.#decoder.finish();
    const starts = header.groups.map((_, group) => this.#parserOf(group));
    for (const parser of starts) parser.finish();
    return { header, starts };
  }

  #parserOf(group: number): MetadataParser {
    return (this.#parsers[group] ??= new MetadataParser());
  }
}

/** A server to create from the backup. */
export interface RestoreTarget {
  /** The group's name in the backup. */
  readonly group: string;
  readonly id: ServerId;
  readonly cluster: string;
  /** The addresses of the group's initial members by id, including this server. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly store: LogStore;
}

export interface RestoreWriterOptions extends Omit<NewCluster, 'idOf'> {
  readonly backup: VerifiedBackup;
  readonly targets: readonly RestoreTarget[];
  readonly random: Random;
}

type OnDone = (error: Error | undefined) => void;

interface Output {
  readonly target: RestoreTarget;
  /** The group's position in the header. */
  readonly position: number;
  readonly frames: FrameWriter;
  /** The encoded frames that have not been written to the store yet. */
  pending: ByteWriter;
  /** How many more bytes of the old shard metadata must be skipped. */
  bytesToSkip: number;
  isOpen: boolean;
  writer?: SnapshotWriter;
}

/**
 * The second pass of a restore: writes the stores. Call `open`, then `write` for each chunk, then
 * `commit`, without overlap. Always call `close`. An interrupted restore can be repeated on the
 * same store.
 */
export class RestoreWriter {
  readonly #options: RestoreWriterOptions;
  readonly #outputs: readonly Output[];
  readonly #decoder = new BackupDecoder((group, chunk) => this.#onState(group, chunk));

  constructor(options: RestoreWriterOptions) {
    const { header, starts } = options.backup;
    this.#options = options;
    this.#outputs = options.targets.map((target) => {
      const position = header.groups.findIndex(({ name }) => name === target.group);
      const bytesToSkip = starts[position]!.metadataBytes;
      const [frames, pending] = [new FrameWriter(), new ByteWriter()];
      return { target, position, frames, pending, bytesToSkip, isOpen: false };
    });
  }

  open(done: OnDone): void {
    this.#forEach((output, next) => this.#open(output, next), done);
  }

  write(chunk: Uint8Array, done: OnDone): void {
    try {
      this.#decoder.push(chunk);
    } catch (error) {
      return done(error as Error);
    }
    this.#forEach(flush, done);
  }

  commit(done: OnDone): void {
    try {
      if (this.#decoder.finish().id !== this.#options.backup.header.id)
        throw new BackupError('BACKUP_FAILED', 'the backup was replaced during the restore');
    } catch (error) {
      return done(error as Error);
    }
    this.#forEach((output, next) => {
      append(output, output.frames.end(sectionCodes.end));
      flush(output, (error) => (error === undefined ? output.writer!.commit(next) : next(error)));
    }, done);
  }

  close(done: OnDone): void {
    this.#forEach(
      ({ isOpen, target }, next) =>
        isOpen ? target.store.close(() => next(undefined)) : next(undefined),
      done,
    );
  }

  #open(output: Output, done: OnDone): void {
    const { id, cluster, servers, store, group } = output.target;
    const { index, term, stampMs } = this.#options.backup.header.groups[output.position]!;
    const base = { index, term, stampMs };
    const members = Object.keys(servers).map((member) => `${member}=${servers[member]}`);
    const tag = this.#deriveId([group, cluster, members.sort()]);
    const founding = restoredFingerprint(Object.keys(servers), tag);
    const createSnapshot = (error: Error | undefined): void => {
      if (error !== undefined) return done(error);
      store.createSnapshot(base, (createError, writer) => {
        if (createError !== undefined) return done(createError);
        output.writer = writer;
        const configuration = decodeConfiguration(1, firstEntry(servers).bytes);
        append(output, encodeSnapshotHead(output.frames, { base, configuration, sessions: [] }));
        append(output, output.frames.section(sectionCodes.state, this.#newMetadata(output)));
        done(undefined);
      });
    };
    store.open((error, recovered) => {
      if (error !== undefined) return done(error);
      output.isOpen = true;
      if (recovered.identity === undefined) {
        const storeId = randomStoreId(this.#options.random);
        const identity = { clusterId: cluster, serverId: id, storeId, founding };
        return store.found(identity, term, [], createSnapshot);
      }
      if (isUnfinishedRestore(recovered, id, founding)) return createSnapshot(undefined);
      const { serverId, clusterId } = recovered.identity;
      const owner = `the store holds server ${serverId} of cluster ${clusterId}`;
      done(new BackupError('BACKUP_FAILED', `${owner}; restore into an empty one`));
    });
  }

  #newMetadata({ target, position }: Output): Iterable<Uint8Array> {
    const { backup, nameOf, addressesOf } = this.#options;
    const { metadata } = backup.starts[position]!;
    const idOf = (group: string) => this.#deriveId([nameOf(group), addressesOf(group)]);
    const cluster = { nameOf, addressesOf, idOf };
    return withMetadata(metadata && restoredMetadata(target.group, metadata, cluster), []);
  }

  /**
   * Derives an id from the backup, the addresses of all groups, and `subject`. Servers that were
   * restored with different addresses get different ids, and therefore reject each other.
   */
  #deriveId(subject: unknown): string {
    const { backup, addressesOf } = this.#options;
    const { id, groups } = backup.header;
    const text = JSON.stringify([subject, groups.map(({ name }) => addressesOf(name))]);
    const checksum = crc32(encoder.encode(text));
    return `${id.slice(0, 16)}${checksum.toString(16).padStart(8, '0')}`;
  }

  #onState(group: number, chunk: Uint8Array): void {
    for (const output of this.#outputs) {
      if (output.position !== group) continue;
      const state = chunk.subarray(Math.min(output.bytesToSkip, chunk.length));
      output.bytesToSkip -= chunk.length - state.length;
      append(output, output.frames.section(sectionCodes.state, [state]));
    }
  }

  /** Runs `step` on each output in turn, and stops at the first error. */
  #forEach(step: (output: Output, next: OnDone) => void, done: OnDone, position = 0): void {
    const output = this.#outputs[position];
    if (output === undefined) return done(undefined);
    step(output, (error) =>
      error === undefined ? this.#forEach(step, done, position + 1) : done(error),
    );
  }
}

function isUnfinishedRestore(recovered: Recovered, id: ServerId, founding: string): boolean {
  const { identity, snapshot, entries } = recovered;
  const isSameServer = identity!.serverId === id && identity!.founding === founding;
  return isSameServer && snapshot === undefined && entries.length === 0;
}

function append({ pending }: Output, frames: Iterable<Uint8Array>): void {
  for (const frame of frames) pending.bytes(frame);
}

function flush(output: Output, done: OnDone): void {
  if (output.pending.length === 0) return done(undefined);
  const bytes = output.pending.finish();
  output.pending = new ByteWriter();
  output.writer!.write(bytes, done);
}
