/**
 * The TCP transport. See `../transport.ts` for an overview, and `docs/internals/wire.md` for the
 * protocol.
 *
 * Each server dials every other server and sends its messages on that connection, so a link has one
 * direction and one order. Forward streams use separate connections.
 */

import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Message } from '../../../machines/state/messages.js';
import { Subject } from '../../observing/rxjsImports.js';
import { ByteReader } from '../../wire/bytes.js';
import { decodeMessage, mayCarryEntries } from '../../wire/wire.js';
import { type Address, invalidAddressMessage, parseAddress, validateAddress } from '../address.js';
import { BufferRetainer } from '../bufferRetention.js';
import { Handshake, type ProbeCallback } from '../handshake.js';
import { PeerErrorReporter } from '../peerErrorReporter.js';
import type {
  Forwarded,
  ForwardStream,
  Reach,
  Transport,
  TransportNotice,
  TransportOptions,
  TransportStatistics,
} from '../transport.js';
import { TcpForwardReceiver } from './nodeForwardReceiver.js';
import type { TcpConnection } from './nodeTcpConnection.js';
import { TcpContext } from './nodeTcpContext.js';
import { DuplicateIdDetector } from './nodeTcpDuplicateIds.js';
import { type StreamLimits, TcpForwardStream, unopenedStream } from './nodeTcpForwardStream.js';
import { probeJoiningServer } from './nodeTcpHandshake.js';
import { TcpLinks } from './nodeTcpLink.js';
import { TcpListener } from './nodeTcpListener.js';
import { type TcpLimits, type TcpOptions, tcpLimits } from './nodeTcpOptions.js';
import {
  challengeSecretsOf,
  createTokenCheck,
  validatePlainText,
  validateToken,
} from './nodeTcpSecurity.js';
import { TlsCredentials } from './nodeTls.js';

const knownTcpOptions: KnownOptions<TcpOptions> = {
  listen: true,
  tls: true,
  plainTextBeyondLoopback: true,
  clientToken: true,
  previousSecret: true,
  handshakeMs: true,
  reconnectMinMs: true,
  reconnectMaxMs: true,
  silenceMs: true,
  queueBytesMax: true,
  messageBytesMax: true,
  strangersMax: true,
  watchesMax: true,
  forward: true,
  client: true,
};

/**
 * Creates a TCP transport. It does no I/O until `open`, which also reports invalid options.
 *
 * @example
 * ```ts
 * import { tcpTransport, tlsFiles } from 'raftchart/node';
 *
 * // The `transport` of `createServer`.
 * export const transport = tcpTransport({
 *   listen: '0.0.0.0:7101',
 *   tls: tlsFiles({ ca: 'ca.pem', cert: 's1.pem', key: 's1.key' }),
 * });
 * ```
 */
export function tcpTransport(options: TcpOptions = {}): Transport {
  assertKnownOptions('tcpTransport', options, knownTcpOptions);
  return new TcpTransport(options);
}

class TcpTransport implements Transport {
  readonly messages$ = new Subject<Message>();
  readonly pieces$ = new Subject<ServerId>();
  readonly endings$ = new Subject<ServerId>();
  readonly notices$ = new Subject<TransportNotice>();
  readonly forwarded$ = new Subject<Forwarded>();
  readonly clients$ = new Subject<Forwarded>();
  readonly #options: TcpOptions;
  readonly #limits: TcpLimits;
  readonly #streamLimits: Readonly<Record<'forward' | 'client', StreamLimits>>;
  readonly #incomingConnections = new Map<ServerId, TcpConnection>();
  readonly #duplicateIdDetector = new DuplicateIdDetector();
  readonly #retainer = new BufferRetainer();
  readonly #closeCallbacks: (() => void)[] = [];
  #state: 'new' | 'opening' | 'open' | 'closing' | 'closed' = 'new';
  #context: TcpContext | undefined;
  #listener: TcpListener | undefined;
  #links: TcpLinks | undefined;

  constructor(options: TcpOptions) {
    this.#options = options;
    this.#limits = tcpLimits(options);
    this.#streamLimits = {
      forward: { ...this.#limits, ...this.#limits.forward },
      client: { ...this.#limits, ...this.#limits.client },
    };
  }

  get featureLevels(): ReadonlyMap<ServerId, number> | undefined {
    return this.#context?.handshake.knownServers.featureLevels;
  }

  statistics(): TransportStatistics | undefined {
    if (this.#listener === undefined) return undefined;
    const certificateExpiries = this.#context?.credentials?.expiries() ?? {};
    return { rejectedConnections: this.#listener.rejectedCount, certificateExpiries };
  }

  open(options: TransportOptions, done: (error: Error | undefined) => void): void {
    if (this.#state !== 'new')
      return failAsync(done, 'a transport can be opened only once; create another');
    const labeledAddresses: [string, Address][] = [];
    for (const [id, text] of Object.entries(options.servers)) {
      const address = parseAddress(text);
      if (address === undefined)
        return failAsync(done, invalidAddressMessage(`of server ${id}`, text));
      labeledAddresses.push([`of server ${id}`, address]);
    }
    const listenText = this.#options.listen ?? options.servers[options.serverId];
    const listenAddress = listenText === undefined ? undefined : parseAddress(listenText);
    if (listenAddress === undefined)
      return failAsync(done, invalidAddressMessage('to listen on', listenText));
    labeledAddresses.unshift(['to listen on', listenAddress]);
    const listensAtOwnAddress = listenText === options.servers[options.serverId];
    this.#validateAndListen(
      { ...options, listensAtOwnAddress },
      labeledAddresses,
      listenAddress,
      done,
    );
  }

  send(to: ServerId, group: number, message: Message): void {
    if (group === 0) return this.#links?.get(to)?.send(message);
    this.#context?.errorReporter.add(to, `only group 0 is supported, not group ${group}`);
  }

  forward(to: ServerId, term: number): ForwardStream {
    const link = this.#links?.get(to);
    if (this.#state !== 'open' || link === undefined) return unopenedStream;
    const context = this.#context!;
    const outgoing = context.dial(link.address, to);
    const dialer = context.handshake.dialerHandshake('forward', to);
    return new TcpForwardStream(outgoing, dialer, this.#streamLimits.forward, term);
  }

  reach(membership: Reach): void {
    if (this.#state !== 'open') return;
    this.#context!.handshake.knownServers.setMembership(membership);
    this.#links!.reconcile();
  }

  meet(serverId: ServerId, address: string, done: ProbeCallback): void {
    if (this.#state !== 'open') return failAsync(done, 'this transport is not open');
    const addressLabel = `of server ${serverId}`;
    const parsed = validateAddress(address) === undefined ? parseAddress(address) : undefined;
    const error =
      parsed === undefined
        ? invalidAddressMessage(addressLabel, address)
        : this.#validateAddress(addressLabel, parsed);
    if (error !== undefined) return queueMicrotask(() => done(new RangeError(error)));
    probeJoiningServer(this.#context!, serverId, parsed!, done);
  }

  close(done: () => void): void {
    if (this.#state === 'closed') return queueMicrotask(done);
    this.#closeCallbacks.push(done);
    if (this.#state === 'new') this.#markClosed();
    else if (this.#state === 'open') this.#shutDown();
    else this.#state = 'closing';
  }

  /** Validates the security options, and only then starts listening. */
  #validateAndListen(
    options: TransportOptions,
    labeledAddresses: readonly [string, Address][],
    listenAddress: Address,
    done: (error: Error | undefined) => void,
  ): void {
    const { tls } = this.#options;
    try {
      const validationError =
        validatePlainText(this.#options, labeledAddresses) ??
        validateToken(this.#options.clientToken) ??
        validateToken(this.#options.previousSecret);
      if (validationError !== undefined) return failAsync(done, validationError);
      const onTlsError = (reason: string) =>
        this.#emitNotice({ type: 'refused', peer: 'tls', reason });
      const credentials = tls === undefined ? undefined : new TlsCredentials(tls, onTlsError);
      const certificateError = credentials?.validateOwnCertificate(
        options.clusterId,
        options.serverId,
      );
      if (certificateError !== undefined) return failAsync(done, certificateError);
      this.#listen(options, listenAddress, credentials, done);
    } catch (error) {
      failAsync(done, (error as Error).message);
    }
  }

  #listen(
    options: TransportOptions,
    listenAddress: Address,
    credentials: TlsCredentials | undefined,
    done: (error: Error | undefined) => void,
  ): void {
    this.#state = 'opening';
    const notify = (notice: TransportNotice) => {
      this.#emitNotice(notice);
      if (notice.type === 'demandsProof' && notice.demandsProof)
        this.#context!.disconnectPeersWithoutProof();
    };
    const hasSecret = credentials === undefined && this.#options.clientToken !== undefined;
    const handshake = new Handshake(options, notify, createTokenCheck(this.#options), hasSecret);
    const errorReporter = new PeerErrorReporter((peer, reason) =>
      this.#emitNotice({ type: 'refused', peer, reason }),
    );
    const limits = this.#limits;
    const secrets = challengeSecretsOf(this.#options);
    this.#context = new TcpContext({ limits, handshake, errorReporter, credentials, secrets });
    this.#links = new TcpLinks(this.#context, options.serverId, (addressLabel, address) =>
      this.#validateAddress(addressLabel, address),
    );
    this.#listener = this.#createListener(this.#context);
    const peers = Object.entries(options.servers).flatMap(([id, text]) =>
      id === options.serverId ? [] : (parseAddress(text) ?? []),
    );
    this.#listener.open(listenAddress, peers, (error) => {
      if (this.#state === 'closing') this.#shutDown();
      else if (error !== undefined) this.#state = 'new';
      else this.#state = 'open';
      done(
        error ?? (this.#state === 'open' ? undefined : new Error('closed while it was opening')),
      );
      // Dial the peers only after `done` has run, because `done` may give this transport the
      // membership from the log.
      if (this.#state === 'open') this.#links!.reconcile();
    });
  }

  #createListener(context: TcpContext): TcpListener {
    const serve = (connection: TcpConnection, kind: 'forward' | 'client', from: string) => {
      const limits = this.#streamLimits[kind];
      const requests$ = kind === 'forward' ? this.forwarded$ : this.clients$;
      const options = { kind, limits, retainer: this.#retainer, requests$, pieces$: this.pieces$ };
      const reportError = (reason: string) => context.errorReporter.add(from, reason);
      connection.handler = new TcpForwardReceiver(connection, options, reportError);
    };
    return new TcpListener(context, {
      raft: (connection, from) => this.#receiveMessages(connection, from),
      forward: (connection, from) => serve(connection, 'forward', from),
      client: (connection) => serve(connection, 'client', connection.remoteHost),
    });
  }

  #receiveMessages(connection: TcpConnection, from: ServerId): void {
    let link = this.#links!.onIncomingConnection(from);
    connection.handler = {
      onMessage: (body) => {
        const bytes = mayCarryEntries(body) ? this.#retainer.retain(body) : body;
        const message = decodeMessage(new ByteReader(bytes), from);
        // A peer can connect before the log has its address.
        link ??= this.#links!.get(from);
        link?.markAlive(message);
        this.messages$.next(message);
      },
      onFragment: () => this.pieces$.next(from),
      onEnd: (reason, isProtocolError) => {
        if (isProtocolError) this.#context!.errorReporter.add(from, reason);
        if (this.#incomingConnections.get(from) !== connection) return;
        this.#incomingConnections.delete(from);
        this.endings$.next(from);
      },
    };
    // A peer that redials has abandoned its previous connection, even if that still looks open.
    const previous = this.#incomingConnections.get(from);
    this.#incomingConnections.set(from, connection);
    link?.redialIfSuspect(previous !== undefined);
    if (previous !== undefined) this.#replaceConnection(from, previous, connection);
  }

  #replaceConnection(from: ServerId, previous: TcpConnection, { remoteHost }: TcpConnection): void {
    const warning = this.#duplicateIdDetector.recordReplacement(
      from,
      previous.remoteHost,
      remoteHost,
      performance.now(),
    );
    if (warning !== undefined) this.#context!.errorReporter.add(from, warning);
    previous.close('replaced by a new connection');
  }

  #shutDown(): void {
    this.#state = 'closing';
    this.#links!.close();
    let openPartCount = 2;
    const onPartClosed = () => {
      openPartCount--;
      if (openPartCount === 0) this.#markClosed();
    };
    this.#listener!.close(onPartClosed);
    this.#context!.close(onPartClosed);
  }

  #markClosed(): void {
    this.#state = 'closed';
    for (const done of this.#closeCallbacks.splice(0)) done();
  }

  /** Returns an error message if the address must not be used without TLS. */
  #validateAddress(addressLabel: string, address: Address): string | undefined {
    return validatePlainText(this.#options, [[addressLabel, address]]);
  }

  #emitNotice(notice: TransportNotice): void {
    if (this.#state === 'opening' || this.#state === 'open') this.notices$.next(notice);
  }
}

function failAsync(done: (error: Error) => void, message: string): void {
  queueMicrotask(() => done(new Error(message)));
}
