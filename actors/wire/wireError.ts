/** The error for malformed data from the network. The receiver reports it and disconnects. */

export class WireError extends Error {
  readonly code = 'RAFT_WIRE';
  constructor(message: string) {
    super(message);
    this.name = 'WireError';
  }
}

/** Runs `read`, and turns the RangeError of a `ByteReader` into a {@link WireError}. */
export function withWireErrors<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw asWireError(error);
  }
}

/** Converts a RangeError to a {@link WireError}. Other errors are bugs, and pass unchanged. */
export function asWireError(error: unknown): unknown {
  return error instanceof RangeError ? new WireError(error.message) : error;
}

/** A code that this release lacks. If its checksum is right, a newer one wrote it. */
export class UnknownCode extends RangeError {}
