/** The native client (`../clusterClient.ts`) on TCP or TLS. */

import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { supports } from '../../capabilities.js';
import { systemClock } from '../../time/clock.js';
import { messageBytesMaxDefault } from '../../wire/frame.js';
import { type Address, invalidAddressMessage, parseAddress } from '../address.js';
import type { ClientStream, StreamListener } from '../clientStream.js';
import { ClusterClient } from '../clusterClient.js';
import { ClientHandshake, type LastingFailure } from '../handshake.js';
import { handshakeMsDefault } from '../handshakeFormat.js';
import { formatAddress } from '../serverAddresses.js';
import { dial, plainSocketTo } from './nodeTcpDial.js';
import { type StreamLimits, TcpForwardStream } from './nodeTcpForwardStream.js';
import { watchesMaxDefault } from './nodeTcpOptions.js';
import { challengeSecretsOf, validatePlainText, validateToken } from './nodeTcpSecurity.js';
import { TlsCredentials, type TlsSource } from './nodeTls.js';

/** Options of the native client. Sizes are in bytes, times in ms. */
export interface TcpClientOptions {
  /** Seed addresses of some servers, as `host:port`. The client starts with a random one. */
  readonly servers: readonly string[];
  /** The id of the cluster. */
  readonly cluster: string;
  /** TLS settings: the servers' CA, and a client certificate unless `token` is used. */
  readonly tls?: TlsSource;
  /** The servers' `clientToken`. If they have neither that nor TLS, their password. */
  readonly token?: string;
  /** A second token to prove without `tls`, while the servers' secret is being replaced. */
  readonly previousSecret?: string | undefined;
  /** Allows unencrypted connections to other machines when `tls` is not set. */
  readonly plainTextBeyondLoopback?: boolean;
  /** Timeout for connecting and completing the handshake. Default: 5,000. */
  readonly handshakeMs?: number;
  /** Minimum delay before dialing the next server after a failure. Default: 20. */
  readonly reconnectMinMs?: number;
  /** Upper limit for the reconnect delay, which grows with repeated failures. Default: 500. */
  readonly reconnectMaxMs?: number;
  /**
   * Minimum interval between server switches. The client switches when a server responds with
   * `notDone`, or with `unknown` in a session, for example because it knows no leader.
   * Default: 1,000.
   */
  readonly stayMs?: number;
  /**
   * Timeout after which the client disconnects from a server that has responded to none of its
   * pending requests. Default: 10,000.
   */
  readonly silenceMs?: number;
  /** Limit on unsent bytes. Beyond it, requests fail with `notDone`. Default: 16 MiB. */
  readonly queueBytesMax?: number;
  /** Maximum size of a request or response. It must equal the servers' setting. Default: 16 MiB. */
  readonly messageBytesMax?: number;
  /** Limit on pending requests. Further requests fail with `notDone`. Default: 4,096. */
  readonly requestsMax?: number;
  /** Separate limit on pending watches. Further watches fail with `notDone`. Default: 4,096. */
  readonly watchesMax?: number;
  /**
   * How long servers keep an idle watch open (their `watches.holdMs` setting). This time is added
   * to `silenceMs` while only watches are pending. Default: 25,000.
   */
  readonly watchHoldMs?: number;
}

/** Handshake timeout for an advertised address that may be unreachable from here, in ms. */
const unverifiedAddressTimeoutMs = 1_000;

export class TcpClient extends ClusterClient {
  /** Called after the notice of a connection whose credentials or cluster name do not fit. */
  onLastingFailure: (peer: string, failure: LastingFailure) => void = () => {};
  readonly #credentials: TlsCredentials | undefined;
  readonly #createHandshake: () => ClientHandshake;
  readonly #limits: StreamLimits;
  readonly #unverifiedAddressLimits: StreamLimits;
  readonly #secrets: readonly string[];
  /** The servers that cannot be downgraded, and so never get the token in plain text. */
  readonly #upgradedAddresses = new Set<string>();
  #socketCount = 0;
  #closeCallbacks: (() => void)[] = [];

  constructor(options: TcpClientOptions) {
    const limits = {
      handshakeMs: options.handshakeMs ?? handshakeMsDefault,
      queueBytesMax: options.queueBytesMax ?? 16 * 1024 * 1024,
      messageBytesMax: options.messageBytesMax ?? messageBytesMaxDefault,
      requestsMax: options.requestsMax ?? 4_096,
      watchesMax: options.watchesMax ?? watchesMaxDefault,
    };
    super({
      ...options,
      seeds: parseSeedAddresses(options),
      clock: { ...systemClock(), defer: (run) => queueMicrotask(run) },
      random: () => Math.random(),
      limits,
      mayDial: (address) => mayDial(options, address),
    });
    this.#limits = limits;
    const { tls, cluster, token = '' } = options;
    this.#secrets = challengeSecretsOf({ ...options, clientToken: options.token });
    const onTlsError = (reason: string) => this.errorReporter.add('tls', reason);
    this.#credentials = tls === undefined ? undefined : new TlsCredentials(tls, onTlsError);
    this.#createHandshake = () => new ClientHandshake(cluster, token);
    const handshakeMs = Math.min(unverifiedAddressTimeoutMs, this.#limits.handshakeMs);
    this.#unverifiedAddressLimits = { ...this.#limits, handshakeMs };
  }

  override close(done: () => void = () => {}): void {
    super.close();
    if (this.#socketCount === 0) queueMicrotask(done);
    else this.#closeCallbacks.push(done);
  }

  protected override openStream(
    address: Address,
    listener: StreamListener,
    isUnverified: boolean,
  ): ClientStream {
    const outgoing = dial(address, this.#credentials, this.#limits.messageBytesMax);
    this.#track(outgoing.socket);
    const addressText = formatAddress(address);
    const redial = this.#upgradedAddresses.has(addressText)
      ? undefined
      : () => outgoing.connection.replaceSocket(this.#track(plainSocketTo(address)));
    const limits = isUnverified ? this.#unverifiedAddressLimits : this.#limits;
    const handshake = this.#createHandshake();
    const secrets = this.#secrets;
    return new TcpForwardStream({ ...outgoing, secrets, redial }, handshake, limits, 0, {
      ...listener,
      onEnd: (reason) => {
        if (supports(handshake.featureLevel, 'peerProofs') && !outgoing.connection.lacksProof)
          this.#upgradedAddresses.add(addressText);
        // The failure of a witness, which has no listener, is no failure of the client.
        if (listener.onEnd === undefined) return;
        listener.onEnd(reason);
        if (handshake.lastingFailure !== undefined || hasCertificateError(outgoing.socket))
          this.onLastingFailure(addressText, handshake.lastingFailure ?? {});
      },
    });
  }

  #track(socket: Socket): Socket {
    this.#socketCount++;
    return socket.once('close', () => this.#onSocketClosed());
  }

  #onSocketClosed(): void {
    this.#socketCount--;
    if (this.#socketCount > 0) return;
    for (const done of this.#closeCallbacks.splice(0)) done();
  }
}

/** Whether either side of a TLS connection has rejected the other's certificate. */
function hasCertificateError({
  authorizationError,
  errored,
}: Partial<Pick<TLSSocket, 'authorizationError' | 'errored'>>): boolean {
  const { code = '' } = Object(errored) as NodeJS.ErrnoException;
  return Boolean(authorizationError) || /CERTIFICATE|UNKNOWN_CA/u.test(code);
}

/** Whether the options allow a connection to `address`, which may require TLS. */
export function mayDial(options: TcpClientOptions, address: Address): boolean {
  return validatePlainText(options, [['of a server', address]]) === undefined;
}

/** Validates the options and returns the seed addresses. Throws for invalid options. */
function parseSeedAddresses(options: TcpClientOptions): Address[] {
  if (options.servers.length === 0) throw new Error('a client needs the address of a server');
  const addresses = options.servers.map((text) => {
    const address = parseAddress(text);
    if (address === undefined) throw new Error(invalidAddressMessage('of a server', text));
    return address;
  });
  const labeledAddresses = addresses.map((address): [string, Address] => ['of a server', address]);
  const error = validatePlainText(options, labeledAddresses) ?? validateToken(options.token);
  if (error !== undefined) throw new Error(error);
  return addresses;
}

/** The options that `connect` has too. */
export const knownConnectionOptions = {
  cluster: true,
  tls: true,
  token: true,
  plainTextBeyondLoopback: true,
  handshakeMs: true,
  reconnectMinMs: true,
  reconnectMaxMs: true,
  stayMs: true,
  silenceMs: true,
  queueBytesMax: true,
  messageBytesMax: true,
  requestsMax: true,
  watchesMax: true,
  watchHoldMs: true,
} as const;
