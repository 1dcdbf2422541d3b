/** The server's end of a client's TCP connection. A socket closes itself after an error. */
export interface ClientSocket {
  /** The `host:port` of the client. `localAddress` is that of the server's end. */
  readonly address: string;
  readonly localAddress: string;
  on(event: 'data', listener: (chunk: Uint8Array) => void): void;
  /**
   * `end`: the client has half-closed. `drain`: a full write buffer has shrunk. `finish`: the
   * socket has sent everything after `end()`. `close`: both directions are closed.
   */
  on(event: 'end' | 'drain' | 'finish' | 'close', listener: () => void): void;
  /** Sends bytes. The caller does not modify them afterwards. */
  write(bytes: Uint8Array): void;
  /** Bytes that were written but are still buffered. */
  unsentBytes(): number;
  /** `pause` stops the `data` events, and `resume` restarts them. */
  pause(): void;
  resume(): void;
  /** Half-closes the connection after the buffered bytes have been sent. */
  end(): void;
  /** Closes the connection immediately. */
  destroy(): void;
}
