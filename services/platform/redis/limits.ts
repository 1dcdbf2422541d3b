/**
 * Resource limits of the Redis front end. Oversized requests are rejected before memory is
 * allocated for them.
 */

const mebibyte = 1024 * 1024;

export interface RedisLimits {
  /** Maximum number of open connections. Default 10,000. */
  readonly clientsMax: number;
  /** Maximum length of an argument (`proto-max-bulk-len`). Default 8 MiB. */
  readonly bulkBytesMax: number;
  /** Maximum size of a command in the log: its arguments plus a few bytes each. Default 8 MiB. */
  readonly commandBytesMax: number;
  /** Maximum size of a request on the wire. Default 16 MiB. */
  readonly requestBytesMax: number;
  /** Maximum number of arguments in a request. Default 1,048,576. */
  readonly argumentsMax: number;
  /** Maximum length of an inline request or any other protocol line. Default 64 KiB. */
  readonly lineBytesMax: number;
  /** A socket is paused when its connection has this many pending commands. Default 1,024. */
  readonly unansweredMax: number;
  /** A socket is paused at this many bytes of pending commands and replies. Default 16 MiB. */
  readonly unansweredBytesMax: number;
  /** A socket is paused when its write buffer holds this many bytes. Default 16 MiB. */
  readonly unsentBytesMax: number;
  /** A subscriber is closed when it has this many bytes of unread messages. Default 32 MiB. */
  readonly subscriberBytesMax: number;
  /** The sum of all clients' buffers (`maxmemory-clients`); 0 for no limit. Default 128 MiB. */
  readonly clientBytesMax: number;
}

export const defaultRedisLimits: RedisLimits = {
  clientsMax: 10_000,
  bulkBytesMax: 8 * mebibyte,
  commandBytesMax: 8 * mebibyte,
  requestBytesMax: 16 * mebibyte,
  argumentsMax: 1_048_576,
  lineBytesMax: 64 * 1024,
  unansweredMax: 1024,
  unansweredBytesMax: 16 * mebibyte,
  unsentBytesMax: 16 * mebibyte,
  subscriberBytesMax: 32 * mebibyte,
  clientBytesMax: 128 * mebibyte,
};

/** Returns the default of `clientBytesMax` for a server whose data may take `dataBytesMax`. */
export function clientBytesMaxFor(dataBytesMax: number): number {
  return Math.max(defaultRedisLimits.clientBytesMax, Math.floor(dataBytesMax / 4));
}

/** Limits for unauthenticated clients, enough for AUTH and HELLO. */
export const unauthenticatedLimits = { argumentsMax: 10, bulkBytesMax: 16_384 } as const;
