/**
 * Online backups: a consistent cut of all groups, streamed from point-in-time views.
 *
 * The cut is an optimistic read with validation (`consistentCut.ts`):
 *
 * 1. Each leader pauses its log, and reports its last index.
 * 2. One server of each group applies that index, and freezes a view of its state.
 * 3. Once all views exist, each leader resumes, and a majority confirms its last index.
 *
 * If no index has grown, every view was its group's committed state at the instant between steps 2
 * and 3. So a backup holds what a simultaneous crash of all servers would leave: transactions and
 * moves may be open in it, and the restored cluster finishes them from their records. Otherwise the
 * attempt is repeated with a longer pause. A single group needs no pause.
 *
 * Parts:
 * - This file: the attempts, and the stream. `groupLink.ts` sends the requests, which
 *   `actors/routing/backupRequests.ts` serves.
 * - `backupFormat.ts`: the checksummed format.
 * - `groupMetadata.ts`: checks that the groups are a whole cluster, with each shard in one of them.
 * - `restoreWriter.ts`, `restoredMetadata.ts`: turn a backup into the stores of a new cluster.
 * - `backup.ts`, `nodeBackupFile.ts`: the interface for programs, with promises and files.
 *
 * Invariants:
 * - A backup includes every write that was acknowledged before it began.
 * - A backup writes no log entry. Pauses and views expire, so a dead client leaves nothing behind.
 * - Safety rests on step 3 alone, and on no clock. The pause only lets the validation succeed.
 * - The reader holds one chunk of each group, and the groups' shard metadata.
 *
 * Limits: a backup is always full, and is neither compressed nor encrypted. It survives a change of
 * leader, but not the loss of a server that holds one of its views: the caller must start over. A
 * view retains the old version of all data that is overwritten while it is open.
 */

import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import { pauseMsMax } from '../../../../actors/pending/writePause.js';
import type { FrozenView } from '../../../../actors/routing/backupRequests.js';
import { FrameWriter } from '../../../../actors/snapshots/snapshotFormat.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { backoffMs } from '../../../../actors/time/retry.js';
import { ByteWriter } from '../../../../actors/wire/bytes.js';
import { maxOf } from '../../../../machines/basics/arrays.js';
import {
  BackupError,
  type BackupHeader,
  backupFormat,
  backupGroupsMax,
  backupSections,
} from './backupFormat.js';
import { captureCut } from './consistentCut.js';
import { GroupLink, gather } from './groupLink.js';
import { MetadataParser, validateGroups } from './groupMetadata.js';

export interface BackupReaderOptions extends Pick<BackupHeader, 'id' | 'service' | 'hasMachines'> {
  readonly clock: Clock;
  /** Returns the groups to back up in the next attempt, or an error message. */
  readonly groups: () => ReadonlyMap<string, RequestPort> | string;
  /** How long to retry capturing a consistent state, in ms. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
}

/** Receives the next bytes of a backup. An empty chunk marks the end. */
export type OnChunk = (chunk: Uint8Array | BackupError) => void;

interface GroupStream {
  readonly link: GroupLink;
  readonly section: number;
  readonly parser: MetadataParser;
  offset: number;
  isEnded: boolean;
}

/** How long an attempt may pause the writes. The pause doubles with each attempt. */
const writePauses = { firstMs: 125, maxMs: pauseMsMax };
/** The bytes to read per round, shared among the groups. Each gets at least `chunkBytesMin`. */
const roundBytes = 512 * 1024;
const chunkBytesMin = 64 * 1024;
const outputBytesMax = 1024 * 1024;
/** The highest feature level of the releases whose servers do not report the level of a view. */
const unreportedLevel = 8;

export class BackupReader {
  readonly #options: BackupReaderOptions;
  readonly #deadlineMs: number;
  #streams: readonly GroupStream[] = [];
  #frames = new FrameWriter();
  #output = new ByteWriter();
  #unreadBytes: Uint8Array = new Uint8Array(0);
  #attemptCount = 0;
  #cancelRetry: Cancel | undefined;
  #state: 'new' | 'streaming' | 'ended' | 'closed' = 'new';

  constructor(options: BackupReaderOptions) {
    this.#options = options;
    this.#deadlineMs = options.clock.monotonicMs() + (options.timeoutMs ?? 10_000);
  }

  /**
   * Reads the next chunk. The first call captures the consistent state. Calls must not overlap, and
   * an error closes the reader.
   */
  read(done: OnChunk): void {
    const finish = (error?: BackupError): void => {
      if (this.#state === 'closed') return;
      if (error === undefined) {
        this.#unreadBytes = this.#takeOutput();
        return done(this.#nextChunk());
      }
      this.close();
      done(error);
    };
    if (this.#unreadBytes.length > 0) done(this.#nextChunk());
    else if (this.#state === 'new') this.#attempt(finish);
    else if (this.#state === 'streaming') this.#readRound(this.#openStreams(), finish);
    else done(new Uint8Array(0));
  }

  /** Releases the groups' frozen state. A pending `read` never calls back. Idempotent. */
  close(): void {
    this.#state = 'closed';
    this.#cancelRetry?.();
    for (const { link } of this.#openStreams()) link.close();
    this.#streams = [];
  }

  #attempt(done: (error?: BackupError) => void): void {
    const { id, clock } = this.#options;
    const groups = this.#options.groups();
    if (typeof groups === 'string') return done(new BackupError('BACKUP_FAILED', groups));
    if (groups.size === 0 || groups.size > backupGroupsMax)
      return done(new BackupError('BACKUP_FAILED', `a backup has 1 to ${backupGroupsMax} groups`));
    const pauseMs = backoffMs(writePauses, this.#attemptCount++);
    const streams = [...groups].map(([name, port], position) => ({
      link: new GroupLink(name, port, `${id}.${this.#attemptCount}.${position}`, clock),
      section: backupSections.firstGroup + position,
      parser: new MetadataParser(),
      offset: 0,
      isEnded: false,
    }));
    this.#streams = streams;
    const links = streams.map(({ link }) => link);
    const onEnd = (error?: BackupError): void => {
      if (error === undefined && this.#state === 'new') {
        this.#state = 'streaming';
        return done();
      }
      for (const link of links) link.close();
      if (this.#state === 'closed' || error!.code === 'BACKUP_FAILED') return done(error);
      if (clock.monotonicMs() >= this.#deadlineMs)
        return done(new BackupError('BACKUP_FAILED', `no backup is possible: ${error!.message}`));
      // Wait before retrying, so that the cluster is not paused for more than half of the time.
      this.#cancelRetry = clock.schedule(pauseMs, () => this.#attempt(done));
    };
    captureCut(links, pauseMs, (views) => {
      if (views instanceof BackupError) return onEnd(views);
      this.#writeHeader(views, links);
      this.#readMetadata(onEnd);
    });
  }

  #writeHeader(views: readonly FrozenView[], links: readonly GroupLink[]): void {
    const { id, service, hasMachines, clock } = this.#options;
    const header: BackupHeader = {
      id,
      service,
      ...(hasMachines && { hasMachines }),
      level: maxOf(views.map(({ level = unreportedLevel }) => level)),
      createdMs: Math.floor(clock.wallMs()),
      groups: views.map(({ index, term, stampMs }, position) => ({
        name: links[position]!.name,
        index,
        term,
        stampMs,
      })),
    };
    this.#frames = new FrameWriter();
    this.#output = new ByteWriter();
    this.#write([this.#frames.prologue(backupFormat)]);
    this.#write(this.#frames.section(backupSections.header, [jsonCodec.encode(header)]));
  }

  /** Reads each group up to the end of its shard metadata, and validates the metadata. */
  #readMetadata(done: (error?: BackupError) => void): void {
    const incompleteStreams = this.#streams.filter(({ parser }) => !parser.isComplete);
    if (incompleteStreams.length > 0)
      return this.#readRound(incompleteStreams, (error) =>
        error ? done(error) : this.#readMetadata(done),
      );
    const problem = validateGroups(
      new Map(this.#streams.map(({ link, parser }) => [link.name, parser.metadata])),
    );
    done(problem === undefined ? undefined : new BackupError('BACKUP_INTERRUPTED', problem));
  }

  /** Reads one chunk from every group, so that no group's frozen state expires while idle. */
  #readRound(streams: readonly GroupStream[], done: (error?: BackupError) => void): void {
    if (streams.length === 0) return done();
    const bytesMax = Math.max(chunkBytesMin, Math.floor(roundBytes / streams.length));
    gather<GroupStream, { readonly bytes: Uint8Array }>(
      streams,
      ({ link, offset }, onRead) => link.send({ type: 'read', offset, bytesMax }, onRead),
      (results) => {
        if (results instanceof BackupError) return done(results);
        for (const [position, { bytes }] of results.entries())
          this.#append(streams[position]!, bytes);
        done();
      },
    );
  }

  #append(stream: GroupStream, bytes: Uint8Array): void {
    stream.offset += bytes.length;
    stream.isEnded = bytes.length === 0;
    if (stream.isEnded) stream.parser.finish();
    else stream.parser.push(bytes);
    this.#write(this.#frames.section(stream.section, [bytes]));
  }

  #write(frames: Iterable<Uint8Array>): void {
    for (const frame of frames) this.#output.bytes(frame);
  }

  #takeOutput(): Uint8Array {
    if (this.#openStreams().length === 0) {
      this.#write(this.#frames.end(backupSections.end));
      this.#state = 'ended';
    }
    const bytes = this.#output.finish();
    this.#output = new ByteWriter();
    return bytes;
  }

  #nextChunk(): Uint8Array {
    const chunk = this.#unreadBytes.subarray(0, outputBytesMax);
    this.#unreadBytes = this.#unreadBytes.subarray(chunk.length);
    return chunk;
  }

  #openStreams(): readonly GroupStream[] {
    return this.#streams.filter(({ isEnded }) => !isEnded);
  }
}
