/**
 * A minimal key-value client with Get, Put and Append, like the clerk of the MIT labs. If the
 * underlying Raft client has a session, each operation takes effect exactly once, even when
 * messages are lost.
 */

import { decoder, encoder } from '../../actors/wire/utf8.js';
import { commandFromFields, encodeCommand } from '../platform/redis/protocol/commandEncoding.js';
import { type Reply, replyType } from '../platform/redis/protocol/reply.js';
import { operation } from './store/kvCommand.js';

/** How a `Clerk` reaches the store: a Raft client or a server. Commands and replies are bytes. */
export interface ClerkConnection {
  execute(command: Uint8Array): Promise<Reply>;
  query(query: Uint8Array): Promise<Reply>;
}

/** An error reply from the store. The command had no effect. */
export class KvError extends Error {
  /** The first word of the reply, such as `ERR`. */
  readonly code: string;
  constructor(message: string) {
    super(message);
    this.name = 'KvError';
    this.code = message.split(' ', 1)[0]!;
  }
}

/** Decoder options that reject invalid UTF-8 and keep a leading U+FEFF. */
const strictDecoding = { fatal: true, ignoreBOM: true };

/**
 * A key-value client for UTF-8 text. Every method rejects with the connection's error, or with a
 * {@link KvError} if the store replies with an error.
 *
 * @example
 * ```ts
 * import { createCluster } from 'raftchart';
 * import { bytesCodec, Clerk, kvStateMachine } from 'raftchart/kv';
 *
 * const options = { servers: 1, stateMachine: kvStateMachine, codec: bytesCodec };
 * const cluster = await createCluster(options);
 * const clerk = new Clerk(cluster);
 * await clerk.put('greeting', 'hello');
 * console.log(await clerk.get('greeting')); // hello
 * await cluster.stop();
 * ```
 */
export class Clerk {
  readonly #connection: ClerkConnection;

  constructor(connection: ClerkConnection) {
    this.#connection = connection;
  }

  /** Reads the value of `key` linearizably. Returns undefined if the key does not exist. */
  async get(key: string): Promise<string | undefined> {
    const query = encodeCommand(operation.get, 0, encoder.encode(key));
    const reply = throwIfError(await this.#connection.query(query));
    return reply[0] === replyType.nil ? undefined : decodeValue(key, reply.subarray(1));
  }

  /** Sets the value of `key`. */
  async put(key: string, value: string): Promise<void> {
    const args = [encoder.encode(key), encoder.encode(value)];
    throwIfError(await this.#connection.execute(commandFromFields(operation.set, 0, args)));
  }

  /** Appends to the value of `key`. A missing key counts as empty. */
  async append(key: string, value: string): Promise<void> {
    const args = [encoder.encode(key), encoder.encode(value)];
    throwIfError(await this.#connection.execute(commandFromFields(operation.append, 0, args)));
  }
}

function throwIfError(reply: Reply): Reply {
  if (reply[0] !== replyType.error) return reply;
  throw new KvError(decoder.decode(reply.subarray(1)));
}

function decodeValue(key: string, bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', strictDecoding).decode(bytes);
  } catch (cause) {
    const message = `the value of ${JSON.stringify(key)} is not valid UTF-8`;
    throw new TypeError(`${message}: read it with a Redis client`, { cause });
  }
}
