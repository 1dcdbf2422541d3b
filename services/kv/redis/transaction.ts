/**
 * A client's MULTI and WATCH state: the commands queued for EXEC, and the keys that must not change
 * until then.
 *
 * Store commands are encoded as they arrive, and go into the log as one command. Local commands,
 * which concern only the connection or this server (PING, HELLO, CONFIG), are deferred and run
 * after the store commands have taken effect.
 */
import { latin1 } from '../store/latin1.js';
import { FieldReader } from '../store/pieces.js';
import { TransactionEncoder, type WatchedKey, watchedBytes } from '../store/transactionBytes.js';
import { array, inVersion, type Reply, replyType } from './reply.js';
import { argument, type Request } from './request.js';
import type { RespVersion } from './respReply.js';

/** A deferred local command and its position in the transaction. */
interface Aside {
  readonly place: number;
  readonly answer: () => Reply;
}

/** Approximate memory overhead of a deferred command, in bytes. */
const asideBytes = 250;

export class Transaction {
  /** Set once a command has been rejected. EXEC will fail, and nothing more is queued. */
  isRefused = false;
  /** Whether a queued command may grow the data. */
  mayGrow = false;
  /** Number of queued commands. */
  count = 0;
  #bytes = new TransactionEncoder();
  #aside: Aside[] = [];
  #asideBytes = 0;

  /** Memory held by the queued commands, in bytes. */
  get length(): number {
    return this.#bytes.length + this.#asideBytes;
  }

  /** Whether the transaction contains no store command. */
  get isLocal(): boolean {
    return this.#bytes.length === 0;
  }

  get hasAside(): boolean {
    return this.#aside.length > 0;
  }

  refuse(): void {
    this.isRefused = true;
    this.#bytes = new TransactionEncoder();
    this.#aside = [];
    this.#asideBytes = 0;
  }

  /** Queues a store command. */
  add(command: Uint8Array): void {
    this.count++;
    this.#bytes.add(command);
  }

  /** Queues a local command, which holds `bytes` of memory until it runs. */
  addAside(answer: () => Reply, bytes: number): void {
    this.#aside.push({ place: this.count++, answer });
    this.#asideBytes += bytes + asideBytes;
  }

  encode(watched: readonly WatchedKey[]) {
    return this.#bytes.encode(watched);
  }

  /**
   * Builds the reply to EXEC. `storeReply` is an array, an error, or null if a watched key changed.
   * For an array, runs the deferred commands and merges their replies in. The array is written in
   * `version`, and each element in the client's protocol version at that point.
   */
  answerWith(stored: Reply, version: RespVersion, client: { protocol: RespVersion }): Reply {
    if (stored[0] !== replyType.array || this.#aside.length === 0) return stored;
    const fromStore = new FieldReader(stored, 1);
    const replies: Reply[] = [];
    const push = (reply: Reply) => {
      replies.push(client.protocol === version ? reply : inVersion(client.protocol, reply));
    };
    for (const { place, answer } of this.#aside) {
      while (replies.length < place) push(fromStore.field());
      push(answer());
    }
    while (fromStore.hasMore) push(fromStore.field());
    return array(replies);
  }
}

/** Matches no real version, so a key whose version is unknown counts as changed. */
const unknownVersion = Number.MAX_SAFE_INTEGER;

/** The keys that a client watches. */
export class Watching {
  readonly #keys = new Map<string, WatchedKey>();
  /** Encoded size of the keys in a transaction, in bytes. */
  length = 0;

  get count(): number {
    return this.#keys.size;
  }

  get all(): readonly WatchedKey[] {
    return [...this.#keys.values()];
  }

  /** Marks every key as changed. Called when too many keys are watched. */
  loseTrack(): void {
    for (const one of this.#keys.values()) one.version = unknownVersion;
  }

  /**
   * Starts watching the keys of a request. Returns a callback for the reply with their versions. A
   * key that is already watched keeps its first version.
   */
  add(request: Request): (versions: Reply) => void {
    const added: (WatchedKey | undefined)[] = [];
    for (let index = 1; index < request.count; index++) {
      const name = latin1(request.bytes, request.starts[index], request.ends[index]);
      const known = this.#keys.get(name);
      const one = known ?? { key: argument(request, index).slice(), version: unknownVersion };
      added.push(one.version === unknownVersion ? one : undefined);
      if (known !== undefined) continue;
      this.#keys.set(name, one);
      this.length += watchedBytes(one.key);
    }
    return (versions) => {
      if (versions[0] !== replyType.array) return;
      const reader = new FieldReader(versions, 1);
      for (const one of added) {
        reader.next();
        const version = Number(latin1(versions, reader.start + 1, reader.end));
        if (one !== undefined) one.version = version;
      }
    };
  }
}
