/**
 * A client's MULTI and WATCH state: the commands queued for EXEC, and the keys that must not change
 * until then.
 *
 * Store commands are encoded as they arrive, and go into the log as one command. Local commands,
 * which concern only the connection or this server (PING, HELLO, CONFIG), are deferred and run
 * after the store commands have taken effect.
 */

import { FieldReader } from './protocol/fields.js';
import { latin1 } from './protocol/latin1.js';
import { array, type Reply, replyType, withRespVersion } from './protocol/reply.js';
import { argument, type Request } from './protocol/request.js';
import {
  TransactionEncoder,
  type WatchedKey,
  watchedKeySize,
} from './protocol/transactionEncoder.js';
import type { RespVersion } from './respReply.js';

type ReplyTransform = (reply: Reply) => Reply;

/** A deferred local command and its position in the transaction. */
interface DeferredCommand {
  readonly position: number;
  readonly run: () => Reply;
}

/** Approximate memory overhead of a deferred command or a watched key, in bytes. */
const deferredOverheadBytes = 250;

export class QueuedTransaction {
  /** Set once a command has been rejected. EXEC will fail, and nothing more is queued. */
  isAborted = false;
  /** Whether a queued command may increase the size of the stored data. */
  mayGrow = false;
  /** Whether the latest queued SELECT names database 0. */
  selectsDatabaseZero = false;
  count = 0;
  /** The names of the queued commands, in order. */
  readonly commandNames: string[] = [];
  #encoder = new TransactionEncoder();
  #deferredCommands: DeferredCommand[] = [];
  #deferredBytes = 0;
  /** Maps a command's position in the transaction to the function that converts its reply. */
  #transforms: Map<number, ReplyTransform> | undefined;

  /** Memory held by the queued commands, in bytes. */
  get length(): number {
    return this.#encoder.length + this.#deferredBytes;
  }

  /** Whether the transaction contains no store command. */
  get isLocal(): boolean {
    return this.#encoder.length === 0;
  }

  get hasDeferred(): boolean {
    return this.#deferredCommands.length > 0;
  }

  abort(): void {
    this.isAborted = true;
    this.#encoder = new TransactionEncoder();
    this.#deferredCommands = [];
    this.#deferredBytes = 0;
    this.#transforms = undefined;
  }

  /** Queues a store command. `transform` maps the store's reply to the client's. */
  add(command: Uint8Array, transform?: ReplyTransform): void {
    if (transform !== undefined) {
      (this.#transforms ??= new Map()).set(this.count, transform);
      this.#deferredBytes += deferredOverheadBytes;
    }
    this.count++;
    this.#encoder.add(command);
  }

  /** Queues a local command, which holds `bytes` of memory until it runs. */
  defer(run: () => Reply, bytes: number): void {
    this.#deferredCommands.push({ position: this.count++, run });
    this.#deferredBytes += bytes + deferredOverheadBytes;
  }

  encode(watched: readonly WatchedKey[]) {
    return this.#encoder.encode(watched);
  }

  /**
   * Builds the reply to EXEC. `storeReply` is an array, an error, or null if a watched key changed.
   * If it is an array, runs the deferred commands and inserts their replies. The array is written
   * in protocol `version`. Each element uses the protocol that the client has after that command,
   * because a deferred HELLO may change it.
   */
  buildReply(storeReply: Reply, version: RespVersion, client: { protocol: RespVersion }): Reply {
    if (storeReply[0] !== replyType.array) return storeReply;
    if (!this.hasDeferred && this.#transforms === undefined) return storeReply;
    const storeReplies = new FieldReader(storeReply, 1);
    const replies: Reply[] = [];
    const addReply = (rawReply: Reply) => {
      const reply = this.#transforms?.get(replies.length)?.(rawReply) ?? rawReply;
      replies.push(client.protocol === version ? reply : withRespVersion(client.protocol, reply));
    };
    for (const { position, run } of this.#deferredCommands) {
      while (replies.length < position) addReply(storeReplies.field());
      addReply(run());
    }
    while (storeReplies.hasMore) addReply(storeReplies.field());
    return array(replies);
  }
}

/** The placeholder for a key version that is not known yet. It makes the key count as changed. */
const unknownVersion = Number.MAX_SAFE_INTEGER;
/** A placeholder that makes a key count as changed for good. No later WATCH replaces it. */
const changedVersion = unknownVersion - 1;

/** The keys that a client watches. */
export class WatchedKeys {
  readonly #keys = new Map<string, WatchedKey>();
  /** The number of bytes that the watched keys add to an encoded transaction. */
  length = 0;

  get count(): number {
    return this.#keys.size;
  }

  /** The approximate memory of the keys, which are held as text and as bytes. */
  get heldBytes(): number {
    return 2 * this.length + this.count * deferredOverheadBytes;
  }

  get entries(): readonly WatchedKey[] {
    return [...this.#keys.values()];
  }

  /** Marks every key as changed. Called when too many keys are watched. */
  invalidateAll(): void {
    for (const watched of this.#keys.values()) watched.version = changedVersion;
  }

  /**
   * Starts watching the keys of a request. Returns a callback, which must receive the store's reply
   * with the versions of those keys. A key that is already watched keeps its first version. If the
   * WATCH went through the log, a missing key without a version counts as changed, because its
   * creation would go unnoticed.
   */
  add(request: Request): (versions: Reply, isLogged?: boolean) => void {
    const keysAwaitingVersion: WatchedKey[] = [];
    for (let index = 1; index < request.count; index++) {
      const name = latin1(request.bytes, request.starts[index], request.ends[index]);
      const existing = this.#keys.get(name);
      const watched = existing ?? {
        key: argument(request, index).slice(),
        version: unknownVersion,
      };
      keysAwaitingVersion.push(watched);
      if (existing !== undefined) continue;
      this.#keys.set(name, watched);
      this.length += watchedKeySize(watched.key);
    }
    return (versions, isLogged = false) => {
      if (versions[0] !== replyType.array) return;
      const reader = new FieldReader(versions, 1);
      for (const watched of keysAwaitingVersion) {
        reader.next();
        const version = Number(latin1(versions, reader.start + 1, reader.end));
        if (watched.version !== unknownVersion) continue;
        watched.version = isLogged && version === 0 ? changedVersion : version;
      }
    };
  }
}
