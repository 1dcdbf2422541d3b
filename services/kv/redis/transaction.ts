/**
 * What a client has begun with MULTI and WATCH: the commands that wait for EXEC, and the keys that
 * must not change until then.
 *
 * Commands of the key-value service are written down as they come, and go into the log as one
 * command. What only concerns the connection or this server (PING, HELLO, CONFIG) is kept aside and
 * run once the others have taken effect.
 */
import { latin1 } from '../store/latin1.js';
import { FieldReader } from '../store/pieces.js';
import { TransactionEncoder, type WatchedKey, watchedBytes } from '../store/transactionBytes.js';
import { array, inVersion, type Reply, replyType } from './reply.js';
import { argument, type Request } from './request.js';
import type { RespVersion } from './respReply.js';

/** A command that is kept aside: its place among the others, and what runs it. */
interface Aside {
  readonly place: number;
  readonly answer: () => Reply;
}

/** About what a command that is kept aside takes in memory besides its bytes. */
const asideBytes = 250;

export class Transaction {
  /** A command was refused: EXEC will do nothing, and nothing more is kept. */
  isRefused = false;
  /** A command that may add to the data is among them. */
  mayGrow = false;
  /** How many commands wait. */
  count = 0;
  #bytes = new TransactionEncoder();
  #aside: Aside[] = [];
  #asideBytes = 0;

  /** Bytes that it holds. */
  get length(): number {
    return this.#bytes.length + this.#asideBytes;
  }

  /** Whether no command of the key-value service is in it. */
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

  /** Queues a command of the key-value service. */
  add(command: Uint8Array): void {
    this.count++;
    this.#bytes.add(command);
  }

  /** Queues what is run once the others have taken effect, and holds so many bytes till then. */
  addAside(answer: () => Reply, bytes: number): void {
    this.#aside.push({ place: this.count++, answer });
    this.#asideBytes += bytes + asideBytes;
  }

  encode(watched: readonly WatchedKey[]) {
    return this.#bytes.encode(watched);
  }

  /**
   * The answer of EXEC: `stored` is that of the key-value service, which may be an error, or
   * nothing where a watched key has changed. Runs what is aside, and writes each answer as `client`
   * speaks by then; the whole is written as `version` says.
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

/** No key has it: a key whose version is not known counts as changed. */
const unknownVersion = Number.MAX_SAFE_INTEGER;

/** The keys that a client watches. */
export class Watching {
  readonly #keys = new Map<string, WatchedKey>();
  /** What they take in a transaction. */
  length = 0;

  get count(): number {
    return this.#keys.size;
  }

  get all(): readonly WatchedKey[] {
    return [...this.#keys.values()];
  }

  /** There were too many: until UNWATCH every one counts as changed. */
  loseTrack(): void {
    for (const one of this.#keys.values()) one.version = unknownVersion;
  }

  /**
   * Watches the keys of a request from now on, and answers what is to be told their versions. One
   * that is watched already stays as it was seen first.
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
