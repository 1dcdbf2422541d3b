/** What the Redis front end needs from its platform. Node and the simulator both provide it. */
import type { Clock } from '../../../actors/time/clock.js';
import type { ListenerTlsOptions } from '../../../actors/transport/tcp/nodeTlsFiles.js';
import type { ClientSocket } from './clientSocket.js';

/** Certificates, or a function that is polled for them so that they can be renewed. */
export type RedisTlsSource = ListenerTlsOptions | (() => ListenerTlsOptions);

/** What messages call the port's clients. A server of actors has only administrative commands. */
export type ClientsName = 'Redis clients' | 'admin clients';

export interface RedisPlatform {
  /** Default: `Redis clients`. */
  readonly clientsName?: ClientsName;
  readonly clock: Clock;
  /** Creates a listener, which opens no socket before `listen` is called. */
  createListener(handlers: ListenerHandlers, tls?: RedisTlsSource): ClientListener;
  /** Memory use of the process: heap plus external memory, and resident set size. */
  memory(): { readonly usedBytes: number; readonly residentBytes: number };
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Returns a SHA-256 digest in hexadecimal, for the hashed passwords of an ACL file. */
  readonly sha256?: (bytes: Uint8Array) => string;
}

export interface ListenerHandlers {
  readonly onSocket: (socket: ClientSocket) => void;
  /** Called when a connection could not be accepted. */
  readonly onError: (error: Error) => void;
  readonly onFailedHandshake: (host: string | undefined, reason: string) => void;
  /** Reports a problem with the certificates that is not serious enough to stop the listener. */
  readonly onTlsNotice: (line: string) => void;
}

/** A listening TCP socket. */
export interface ClientListener {
  /** Starts listening. Throws if the certificates are unusable. */
  listen(host: string, tcpPort: number, done: (error?: Error) => void): void;
  /** Returns the bound port; 0 before listening. */
  tcpPort(): number;
  /** Returns the expiry time of each TLS certificate, in Unix ms, keyed by its purpose. */
  certificateExpiries?(): Readonly<Record<string, number>> | undefined;
  /** Stops accepting connections. Idempotent. */
  close(): void;
}
