/**
 * The TCP transport. See `../transport.ts` for an overview, and `docs/wire.md` for the protocol.
 *
 * Each server dials every other server and sends its messages on that connection, so a link has one
 * direction and one order. Forward streams use separate connections.
 */
import type { ServerId } from '../../../machines/entry.js';
import type { Message } from '../../../machines/messages.js';
import { Subject } from '../../observing/subject.js';
import { ByteReader } from '../../wire/bytes.js';
import { decodeMessage, mayCarryEntries } from '../../wire/wire.js';
import { type Address, notAnAddress, parseAddress } from '../address.js';
import { Keeper } from '../bufferRetention.js';
import { Handshake } from '../handshake.js';
import { Refusals } from '../refusals.js';
import type {
  Forwarded,
  ForwardStream,
  Reach,
  Transport,
  TransportNotice,
  TransportOptions,
} from '../transport.js';
import type { Connection } from './nodeTcpConnection.js';
import { TcpStation } from './nodeTcpContext.js';
import { TcpTwins } from './nodeTcpDuplicateIds.js';
import { mayEnter, plainTextFlaw, tokenFlaw } from './nodeTcpFlaw.js';
import { type SourceOptions, TcpForwardSource } from './nodeTcpForwardSource.js';
import { type StreamLimits, TcpForwardStream, unopenedStream } from './nodeTcpForwardStream.js';
import { type TcpLimits, type TcpOptions, tcpLimits } from './nodeTcpLimits.js';
import { TcpLinks } from './nodeTcpLinks.js';
import { TcpListener } from './nodeTcpListener.js';
import { type MeetingDone, meetServer } from './nodeTcpMeeting.js';
import { TlsCredentials } from './nodeTls.js';

/** Creates a TCP transport. It does no I/O until `open`, which also reports invalid options. */
export function tcpTransport(options: TcpOptions = {}): Transport {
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
  readonly #forwardLimits: StreamLimits;
  readonly #incoming = new Map<ServerId, Connection>();
  readonly #twins = new TcpTwins();
  readonly #keeper = new Keeper();
  readonly #whenClosed: (() => void)[] = [];
  #state: 'new' | 'opening' | 'open' | 'closing' | 'closed' = 'new';
  #station: TcpStation | undefined;
  #listener: TcpListener | undefined;
  #links: TcpLinks | undefined;

  constructor(options: TcpOptions) {
    this.#options = options;
    this.#limits = tcpLimits(options);
    this.#forwardLimits = { ...this.#limits, ...this.#limits.forward };
  }

  get featureLevels(): ReadonlyMap<ServerId, number> | undefined {
    return this.#station?.handshake.known.featureLevels;
  }

  open(options: TransportOptions, done: (error: Error | undefined) => void): void {
    if (this.#state !== 'new')
      return fail(done, 'a transport can be opened only once; create another');
    const places: [string, Address][] = [];
    for (const [id, text] of Object.entries(options.servers)) {
      const address = parseAddress(text);
      if (address === undefined) return fail(done, notAnAddress(`of server ${id}`, text));
      places.push([`of server ${id}`, address]);
    }
    const own = this.#options.listen ?? options.servers[options.serverId];
    const listenAt = own === undefined ? undefined : parseAddress(own);
    if (listenAt === undefined) return fail(done, notAnAddress('to listen on', own));
    places.unshift(['to listen on', listenAt]);
    this.#secure(options, places, listenAt, done);
  }

  send(to: ServerId, group: number, message: Message): void {
    if (group === 0) return this.#links?.get(to)?.send(message);
    this.#station?.refusals.add(to, `only group 0 is supported, not group ${group}`);
  }

  forward(to: ServerId, term: number): ForwardStream {
    const link = this.#links?.get(to);
    if (this.#state !== 'open' || link === undefined) return unopenedStream;
    const station = this.#station!;
    const dialed = station.dial(link.address, to);
    const introduction = station.handshake.introduction('forward', to);
    return new TcpForwardStream(dialed, introduction, this.#forwardLimits, term);
  }

  reach(reach: Reach): void {
    if (this.#state !== 'open') return;
    this.#station!.handshake.known.reach(reach);
    this.#links!.follow();
  }

  meet(serverId: ServerId, address: string, done: MeetingDone): void {
    if (this.#state !== 'open') return fail(done, 'this transport is not open');
    const place = parseAddress(address);
    if (place === undefined) return fail(done, notAnAddress(`of server ${serverId}`, address));
    const flaw = this.#flawOf(`of server ${serverId}`, place);
    if (flaw !== undefined) return fail(done, flaw);
    meetServer(this.#station!, serverId, place, done);
  }

  close(done: () => void): void {
    if (this.#state === 'closed') return queueMicrotask(done);
    this.#whenClosed.push(done);
    if (this.#state === 'new') this.#closed();
    else if (this.#state === 'open') this.#shut();
    else this.#state = 'closing';
  }

  /** Validates the security options, and only then starts listening. */
  #secure(
    options: TransportOptions,
    places: readonly [string, Address][],
    listenAt: Address,
    done: (error: Error | undefined) => void,
  ): void {
    const { tls } = this.#options;
    try {
      const flaw = plainTextFlaw(this.#options, places) ?? tokenFlaw(this.#options.clientToken);
      if (flaw !== undefined) return fail(done, flaw);
      const complain = (reason: string) => this.#notice({ type: 'refused', peer: 'tls', reason });
      const credentials = tls === undefined ? undefined : new TlsCredentials(tls, complain);
      const ownFlaw = credentials?.flawFor(options.clusterId, options.serverId);
      if (ownFlaw !== undefined) return fail(done, ownFlaw);
      this.#begin(options, listenAt, credentials, done);
    } catch (error) {
      fail(done, (error as Error).message);
    }
  }

  #begin(
    options: TransportOptions,
    listenAt: Address,
    credentials: TlsCredentials | undefined,
    done: (error: Error | undefined) => void,
  ): void {
    this.#state = 'opening';
    const notice = (told: TransportNotice) => this.#notice(told);
    const handshake = new Handshake(options, notice, mayEnter(this.#options));
    const refusals = new Refusals((peer, reason) =>
      this.#notice({ type: 'refused', peer, reason }),
    );
    const limits = this.#limits;
    this.#station = new TcpStation({ limits, handshake, refusals, credentials });
    this.#links = new TcpLinks(this.#station, options.serverId, (whose, address) =>
      this.#flawOf(whose, address),
    );
    this.#listener = this.#listenerOf(this.#station);
    this.#listener.open(listenAt, (error) => {
      if (this.#state === 'closing') this.#shut();
      else if (error !== undefined) this.#state = 'new';
      else this.#state = 'open';
      done(
        error ?? (this.#state === 'open' ? undefined : new Error('closed while it was opening')),
      );
      // The callback may have set the membership from the log, so dial only after it has run.
      if (this.#state === 'open') this.#links!.follow();
    });
  }

  #listenerOf(station: TcpStation): TcpListener {
    const { refusals } = station;
    const keeper = this.#keeper;
    const limits = this.#forwardLimits;
    const { pieces$ } = this;
    const requests$ = this.forwarded$;
    const servers: SourceOptions = { kind: 'forward', limits, keeper, requests$, pieces$ };
    const clients: SourceOptions = {
      kind: 'client',
      limits: { ...this.#limits, ...this.#limits.client },
      keeper,
      requests$: this.clients$,
      pieces$,
    };
    const serve = (connection: Connection, options: SourceOptions, from: string) => {
      const complain = (reason: string) => refusals.add(from, reason);
      connection.user = new TcpForwardSource(connection, options, complain);
    };
    return new TcpListener(station, {
      raft: (connection, from) => this.#receiveMessages(connection, from),
      forward: (connection, from) => serve(connection, servers, from),
      client: (connection) => serve(connection, clients, connection.remoteHost),
    });
  }

  #receiveMessages(connection: Connection, from: ServerId): void {
    const link = this.#links!.calledBy(from);
    connection.user = {
      frame: (body) => {
        const bytes = mayCarryEntries(body) ? this.#keeper.keep(body) : body;
        const message = decodeMessage(new ByteReader(bytes), from);
        link?.heard();
        this.messages$.next(message);
      },
      piece: () => this.pieces$.next(from),
      ended: (reason, isFault) => {
        if (isFault) this.#station!.refusals.add(from, reason);
        if (this.#incoming.get(from) !== connection) return;
        this.#incoming.delete(from);
        this.endings$.next(from);
      },
    };
    // A peer that redials has abandoned its previous connection, even if that still looks open.
    const before = this.#incoming.get(from);
    this.#incoming.set(from, connection);
    if (before !== undefined) this.#replace(from, before, connection);
  }

  #replace(from: ServerId, before: Connection, { remoteHost }: Connection): void {
    const twins = this.#twins.replaced(from, before.remoteHost, remoteHost, performance.now());
    if (twins !== undefined) this.#station!.refusals.add(from, twins);
    before.close('replaced by a new connection');
  }

  #shut(): void {
    this.#state = 'closing';
    this.#links!.close();
    let open = 2;
    const oneClosed = () => {
      open--;
      if (open === 0) this.#closed();
    };
    this.#listener!.close(oneClosed);
    this.#station!.close(oneClosed);
  }

  #closed(): void {
    this.#state = 'closed';
    for (const done of this.#whenClosed.splice(0)) done();
  }

  /** Returns an error message if the address must not be used without TLS. */
  #flawOf(whose: string, address: Address): string | undefined {
    return plainTextFlaw(this.#options, [[whose, address]]);
  }

  #notice(notice: TransportNotice): void {
    if (this.#state === 'opening' || this.#state === 'open') this.notices$.next(notice);
  }
}

function fail(done: (error: Error) => void, what: string): void {
  queueMicrotask(() => done(new Error(what)));
}
