/** Options of the TCP transport, and their defaults. */

import { assertKnownOptions } from '../../../machines/basics/knownOptions.js';
import { messageBytesMaxDefault } from '../../wire/frame.js';
import { handshakeMsDefault } from '../handshakeFormat.js';
import { requestsMaxDefault } from '../pendingRequests.js';
import type { TlsSource } from './nodeTls.js';

/** Options of the TCP transport; all are optional. Sizes are in bytes, times in ms. */
export interface TcpOptions {
  /** The address to listen on, as `host:port`. Default: this server's address in `servers`. */
  readonly listen?: string;
  /**
   * Certificates for encrypting all connections and authenticating servers. Default: none, which
   * restricts listening and dialing to loopback addresses.
   */
  readonly tls?: TlsSource;
  /**
   * Allows unencrypted connections with other machines when `tls` is not set. Anyone on the
   * network path can then read and alter all data. Without `clientToken`, so can anyone who reaches
   * the port. Default: false.
   */
  readonly plainTextBeyondLoopback?: boolean;
  /**
   * The secret that native clients must have, at most 1,024 bytes. Without `tls`, servers also
   * prove it to each other. Default: none. Without a token, clients need a certificate if `tls` is
   * set, and nobody is authenticated otherwise.
   */
  readonly clientToken?: string;
  /** The earlier `clientToken`, which stays valid while you replace it. Default: none. */
  readonly previousSecret?: string;
  /** Timeout for the handshake. Default: 5,000. */
  readonly handshakeMs?: number;
  /** Minimum delay before redialing a lost connection. Default: 50. */
  readonly reconnectMinMs?: number;
  /** Upper limit for the redial delay, which grows with repeated failures. Default: 1,000. */
  readonly reconnectMaxMs?: number;
  /** Timeout after which a link to an unresponsive server is redialed. Default: 5,000. */
  readonly silenceMs?: number;
  /**
   * Per-connection limit on unsent bytes. Beyond it, messages are dropped and requests fail with
   * `notDone`. Reading also pauses at this many bytes of pending requests. Default: 16 MiB, twice
   * the largest command.
   */
  readonly queueBytesMax?: number;
  /** Maximum size of a message, sent or received. Must match on all servers. Default: 16 MiB. */
  readonly messageBytesMax?: number;
  /** Maximum number of incomplete handshakes. Beyond it, the oldest is closed. Default: 256. */
  readonly strangersMax?: number;
  /** Limit on pending watches per connection. Further ones fail with `notDone`. Default: 4,096. */
  readonly watchesMax?: number;
  /** Limits on forwarded requests: pending ones per stream (65,536), and incoming streams (64). */
  readonly forward?: {
    /** Limit on pending requests per stream. Further ones fail with `notDone`. Default: 65,536. */
    readonly requestsMax?: number;
    /** Limit on incoming streams from other servers. Further ones are rejected. Default: 64. */
    readonly connectionsMax?: number;
  };
  /**
   * Limits for native clients: pending requests (4,096) and queued bytes (4 MiB) of each, connected
   * clients (1,024), and the bytes of partially received requests (64 MiB).
   */
  readonly client?: {
    /** Limit on pending requests per client. Further ones fail with `notDone`. Default: 4,096. */
    readonly requestsMax?: number;
    /** Limit on connected clients. Further ones are rejected. Default: 1,024. */
    readonly connectionsMax?: number;
    /**
     * Two limits of this size apply to each client connection: one on its unsent bytes, and one on
     * the bytes of its pending requests. Default: 4 MiB.
     */
    readonly queueBytesMax?: number;
    /** Memory limit for the partially received requests of all clients. Default: 64 MiB. */
    readonly unfinishedBytesMax?: number;
  };
}

/** Limits that apply at both ends of any connection. */
export interface ConnectionLimits {
  readonly handshakeMs: number;
  readonly queueBytesMax: number;
  readonly messageBytesMax: number;
}

/** The limits of a transport, with all defaults applied. */
export type TcpLimits = ReturnType<typeof tcpLimits>;

export const watchesMaxDefault = 4_096;

const mebibyte = 1024 * 1024;

export function tcpLimits(options: TcpOptions) {
  const { forward = {}, client = {} } = options;
  const limits = {
    handshakeMs: options.handshakeMs ?? handshakeMsDefault,
    reconnectMinMs: options.reconnectMinMs ?? 50,
    reconnectMaxMs: options.reconnectMaxMs ?? 1_000,
    silenceMs: options.silenceMs ?? 5_000,
    queueBytesMax: options.queueBytesMax ?? 16 * mebibyte,
    messageBytesMax: options.messageBytesMax ?? messageBytesMaxDefault,
    strangersMax: options.strangersMax ?? 256,
    watchesMax: options.watchesMax ?? watchesMaxDefault,
    forward: {
      requestsMax: forward.requestsMax ?? requestsMaxDefault,
      connectionsMax: forward.connectionsMax ?? 64,
    },
    client: {
      requestsMax: client.requestsMax ?? 4_096,
      connectionsMax: client.connectionsMax ?? 1_024,
      queueBytesMax: client.queueBytesMax ?? 4 * mebibyte,
      unfinishedBytesMax: client.unfinishedBytesMax ?? 64 * mebibyte,
    },
  } as const;
  assertKnownOptions('tcpTransport: forward', forward, limits.forward);
  assertKnownOptions('tcpTransport: client', client, limits.client);
  return limits;
}
