/**
 * The transport: carries Raft messages between servers, and requests from clients and followers.
 *
 * This file defines the port. Raft messages are best effort: they may be lost, delayed, duplicated
 * or reordered, but are never altered or misattributed. Requests travel on separate ordered
 * streams. Each is sent at most once and gets exactly one response, which is *not done* if the
 * request certainly had no effect, and *unknown* if the connection ended after it was sent.
 *
 * Parts:
 * - `handshake.ts`, `handshakeFormat.ts`, `knownServers.ts`, `peerIdentity.ts`: version
 *   negotiation, authentication and admission. Shared by both implementations below.
 * - `memoryTransport.ts`: an in-process network.
 * - `tcp/nodeTcpTransport.ts`: TCP with optional mutual TLS (`tcp/nodeTls.ts`). Each server dials
 *   one outgoing link per peer (`nodeTcpLink.ts`) and accepts the links of the others
 *   (`nodeTcpListener.ts`). Links reconnect with exponential backoff and jitter.
 * - `tcp/nodeTcpConnection.ts`: framing and write coalescing. Long messages are fragmented, so that
 *   votes and heartbeats can overtake them.
 * - `forwardFormat.ts`, `tcp/nodeTcpForwardStream.ts`, `tcp/nodeForwardReceiver.ts`: the encoding,
 *   the sending end and the receiving end of request streams, with backpressure.
 * - `tcp/nodeTcpClient.ts`: the native client, which discovers members and fails over.
 * - `../wire/`: the encoding of frames and Raft messages; see docs/internals/wire.md.
 *
 * Invariants:
 * - Nothing is delivered before the handshake has succeeded.
 * - A peer from another cluster or bootstrap is rejected. So is a known server with a new store id,
 *   because it has forgotten its votes and could elect a second leader.
 * - `send` never blocks or throws. Queues are bounded: on overflow, messages are dropped and
 *   requests get *not done*.
 * - The transport never retries. Raft resends messages, and client sessions resend requests.
 *
 * Limits: a transport serves one Raft group. Without TLS, peers can prove a shared secret
 * (`tcp/nodeChallenge.ts`, `proofPolicy.ts`), but their traffic is unprotected, so plain TCP is
 * restricted to loopback unless explicitly allowed. A TCP message has at most 16 MiB by default.
 */

import type { Observable, Unsubscribable } from 'rxjs';
import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import type { RequestOutcome } from '../../machines/state/outcome.js';
import type { OutboundRpc } from '../observing/rpcs.js';
import type { SkippedEntry } from '../wire/skippedEntries.js';

/** The identity of the server that opens a transport, and its initial peers. */
export interface TransportOptions {
  /** Peers with a different cluster id are rejected. */
  readonly clusterId: string;
  /** This server's id. */
  readonly serverId: ServerId;
  /** The id of this server's store, which peers learn in the handshake. */
  readonly storeId: string;
  /** A fingerprint of the initial members, if known. Peers with a different one are rejected. */
  readonly founding?: string | undefined;
  /** The entries that this server has skipped. Members that have not are rejected. */
  readonly skipped?: readonly SkippedEntry[] | undefined;
  /** Addresses by server id, including this server's, in the format of the transport. */
  readonly servers: Readonly<Record<ServerId, string>>;
  /** The store ids that peers presented before. A peer with a different store id is rejected. */
  readonly knownStores: Readonly<Record<ServerId, string>>;
  /** Returns this server's time in ms since 1970, which is sent in the handshake. */
  readonly wallMs?: (() => number) | undefined;
  /** Returns the feature level to announce in a handshake. Default: that of this release. */
  readonly featureLevel?: (() => number) | undefined;
  /**
   * Whether this is a joining server that has no configuration yet. It admits every server of its
   * cluster, and replies to the address that the other server announces in the handshake.
   */
  readonly isNewcomer?: boolean | undefined;
  /** What the latest notice `demandsProof` has said, also before a restart. Default: false. */
  readonly demandsProof?: boolean | undefined;
  /** Whether this server has never met a peer. Default: false. */
  readonly isNew?: boolean | undefined;
  /** Whether the server listens at its own address in `servers`. If so, that list is current. */
  readonly listensAtOwnAddress?: boolean | undefined;
}

/**
 * The cluster membership according to a server's log. Once the membership has changed, it
 * determines the transport's peers.
 */
export interface Reach {
  /** Addresses by server id, including this server's. */
  readonly servers: Readonly<Record<ServerId, string>>;
  /** The store ids that the log records. A peer with a different store id is rejected. */
  readonly stores: Readonly<Record<ServerId, string>>;
  /** Permanently removed servers. They are rejected, and informed of their removal. */
  readonly retired: readonly ServerId[];
  /** The minimum feature level of a peer. An older server is rejected: it would misread the log. */
  readonly level: number;
  /** A fingerprint of the cluster's initial members. Peers with a different one are rejected. */
  readonly founding: string;
  /** Log index of this configuration. */
  readonly index: number;
  /**
   * Log index of the latest configuration that is known to be committed. A peer with a higher
   * `index` is admitted even if unknown. Default: `index`.
   */
  readonly committedIndex?: number | undefined;
}

/** A joining server (future learner), as it describes itself in the handshake. */
export interface Newcomer {
  readonly storeId: string;
  /** The highest feature level that the joining server's release supports. */
  readonly featureLevel: number;
}

/** An event that the transport reports to the server or its operator. */
export type TransportNotice =
  /** The first handshake with a peer is complete. The server should persist its store id. */
  | { readonly type: 'metStore'; readonly serverId: ServerId; readonly storeId: string }
  /** Whether peers must prove the shared secret from now on. The server should persist that. */
  | { readonly type: 'demandsProof'; readonly demandsProof: boolean }
  /** A connection was rejected or failed. `reason` is one line, and includes any remedy. */
  | { readonly type: 'refused'; readonly peer: string; readonly reason: string }
  /** A peer sent its wall time, in ms since 1970. */
  | { readonly type: 'toldTime'; readonly serverId: ServerId; readonly wallMs: number }
  /** `peer` reports that this server was permanently removed from the cluster. */
  | { readonly type: 'removed'; readonly peer: ServerId };

/**
 * A request to a server. Commands, queries, session requests and membership changes need the
 * leader. Any server can serve a `watch` (a long-poll query) and `members` (the members according
 * to its own log). `../routing/backupRequests.ts` describes `backup` and `pause`.
 */
export interface ForwardRequest {
  readonly kind:
    | 'command'
    | 'newerCommand'
    | 'level4Command'
    | 'level5Command'
    | 'query'
    | 'openSession'
    | 'closeSession'
    | 'watch'
    | 'members'
    | 'changeMembers'
    | 'backup'
    | 'pause';
  /** The session id for the log entry, an integer of up to 53 bits; 0 without a session. */
  readonly sessionId: number;
  /**
   * The command's sequence number within its session. Without a session, it is either 0 or a tag.
   * The tag lets the forwarding server recognize its command when it applies the entry, so a long
   * result need not be sent back to it.
   *
   * In a `members` request, this is the configuration index that the requester already knows.
   * Unless it is 0, the server responds only once its own index differs.
   *
   * In a `watch`, a number above 0 asks to keep the watch open. It is the longest time between two
   * responses to such watches on one connection, in ms.
   */
  readonly sequence: number;
  /** The session's lowest unacknowledged sequence number; 0 without a session. */
  readonly firstUnacknowledged: number;
  /** The opaque payload: an encoded command or query, or a membership change as JSON. */
  readonly bytes: Uint8Array;
  /**
   * The size limit for a query's result, in bytes. A longer result is omitted, because the
   * requester can compute it from its own state. If the transport does not carry this field,
   * results are always sent in full.
   */
  readonly answerBytesMax?: number | undefined;
  /**
   * How much longer the sender of a command waits for its result, in ms. The leader refuses what it
   * cannot finish in that time. If the transport drops this field, forwarded commands wait.
   */
  readonly timeoutMs?: number | undefined;
}

/** A request received from another server or a client, with the means to respond. */
export interface Forwarded extends ForwardRequest {
  /** Only the leader of this term may process the request. Undefined means any leader. */
  readonly term: number | undefined;
  /** @internal Identifies the connection, for its turn at the leader and for open watches. */
  readonly link?: object;
  /** Sends the response, unless one was sent already or the requester is gone. */
  answer(answer: ForwardAnswer): void;
  /** Calls `run` once if the requester disconnects, or already has, before the response is sent. */
  whenGone(run: () => void): void;
  /**
   * Calls `run` when the requester can accept a response. Queries are evaluated only then, so
   * results do not pile up for a client that does not read. If this method is absent, a response
   * may be sent at any time.
   */
  whenWritable?(run: () => void): void;
}

/** The response to a request. A new session's id is the index of the entry that opened it. */
export type ForwardAnswer =
  /**
   * `done`: the request was executed at log index `index`, and `bytes` holds the result. If
   * `isLeftOut` is true, the result was omitted because it exceeded `answerBytesMax`; any server
   * that has applied `index` can compute it.
   */
  | RequestOutcome<{
      readonly index: number;
      readonly bytes: Uint8Array;
      readonly isLeftOut?: boolean | undefined;
    }>
  /** The state machine threw, identically on every server. `message` is not sanitized. */
  | { readonly type: 'threw'; readonly message: string }
  /** The request's session is gone, and whether the command was applied is unknown. */
  | { readonly type: 'expired'; readonly reason: string };

/**
 * An ordered stream of requests to one server. Each request is sent at most once. When the stream
 * ends, pending requests get the response `unknown`, and later ones get `notDone`.
 *
 * Once a command has got `notDone`, all later commands of the stream should get it too. Otherwise
 * one of them can overtake the retry of the rejected command. A leader's refusal for overload is
 * exempt, because it is not retried.
 */
export interface ForwardStream {
  /**
   * Sends a request. `answer` is called exactly once, asynchronously. It gets `notDone` if the
   * request was not sent or the peer has no subscriber on `forwarded$`. It gets `unknown` if the
   * request may have arrived but the response is lost.
   */
  request(request: ForwardRequest, answer: (answer: ForwardAnswer) => void): void;
  /** Closes the stream. Idempotent. */
  close(): void;
}

/** What a transport reports for monitoring. */
export interface TransportStatistics {
  /** Incoming connections that failed their handshake, or exceeded a limit. */
  readonly rejectedConnections: number;
  /** When the certificates in use expire, in ms since 1970, by purpose. Empty without TLS. */
  readonly certificateExpiries: Readonly<Record<string, number>>;
}

/**
 * One server's network interface. The observables exist before `open` and never error. Values that
 * arrive while there is no subscriber are lost.
 *
 * Connections start with a handshake of cluster, server and store ids. A peer is rejected, with a
 * notice on both ends, if it is from another cluster or bootstrap, is unknown, or has a different
 * store id than before: a server that lost its store must not vote. The known peers are `servers`,
 * or those given to `reach` once the membership has changed.
 *
 * Test an implementation with `transportContract` from `raftchart/testing`.
 */
export interface Transport {
  /** Listens, and calls back once. An error has a one-line message with a remedy. */
  open(options: TransportOptions, done: (error: Error | undefined) => void): void;
  /** Incoming messages, in order of arrival. Never emits synchronously from `send`. */
  readonly messages$: Observable<Message>;
  /**
   * Emits the sender's id for each received fragment of a long message, which shows that the sender
   * is alive. Emits '' for a fragment of a request. Absent if the transport does not report
   * fragments.
   */
  readonly pieces$?: Observable<ServerId>;
  /** Emits a peer's id when its incoming connection ends without being replaced by a new one. */
  readonly endings$?: Observable<ServerId>;
  /** Notices for the server and its operator. */
  readonly notices$: Observable<TransportNotice>;
  /** Each peer's feature level, from its latest handshake. Undefined if all run one release. */
  readonly featureLevels?: ReadonlyMap<ServerId, number> | undefined;
  /** Returns statistics for monitoring, or undefined if the transport has not been opened. */
  statistics?(): TransportStatistics | undefined;
  /** Requests that other servers forward to this one. */
  readonly forwarded$: Observable<Forwarded>;
  /** Requests from native clients. Never emits if the transport does not accept clients. */
  readonly clients$: Observable<Forwarded>;
  /**
   * Sends a message, best effort; never throws or blocks. The message is dropped if the transport
   * is not open, or if `to` is unknown, unreachable or this server. It arrives unchanged, except
   * that the receiver sets `atMs`.
   *
   * `group` is reserved and must be 0; a message with another value is dropped. Each Raft group has
   * its own transport.
   */
  send(to: ServerId, group: number, message: Message): void;
  /**
   * Subscribes to the server's outbound RPCs, for a transport that handles them as a stream. The
   * server calls this once before `open`, and unsubscribes when it stops. If this method is absent,
   * the server calls `send` for each RPC.
   */
  subscribeTo?(outbound$: Observable<OutboundRpc>): Unsubscribable;
  /** Opens a request stream to the server `to`, which is expected to be the leader of `term`. */
  forward(to: ServerId, term: number): ForwardStream;
  /**
   * Sets the cluster membership. Connections with non-members are closed and new ones are rejected,
   * unless the peer has a newer configuration. Connections with remaining members are untouched.
   *
   * The server calls this whenever the log's configuration changes, even if the members stay the
   * same. It also calls it at startup, from the callback of `open`, before any peer is dialed. If a
   * transport lacks this method, only the servers that it was opened with can become members.
   */
  reach?(reach: Reach): void;
  /**
   * Probes a server that is about to be added or moved: connects, runs the handshake, and
   * disconnects. A server may probe itself. Calls back once. The callback gets a one-line error if
   * the probed server is unreachable, has another id, is from another cluster, or has a different
   * store id than before. The error is a RangeError if this transport can never use the address.
   */
  meet?(
    serverId: ServerId,
    address: string,
    done: (error: Error | undefined, newcomer?: Newcomer) => void,
  ): void;
  /** Closes all connections; no message is delivered after `done`. May be called repeatedly. */
  close(done: () => void): void;
}
