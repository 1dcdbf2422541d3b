/**
 * The handshake: what a server states about itself when a connection opens, and what it checks
 * about its peer.
 *
 * A server's identity includes its data folder. A known server id with a new store id has lost its
 * votes and acknowledged entries, and could elect a second leader, so it is rejected until an
 * operator intervenes. Clients are anonymous, and may only send requests.
 */
import { membersLevel } from '../../machines/change.js';
import type { ServerId } from '../../machines/entry.js';
import { oneLine, quoted } from '../oneLine.js';
import { wireVersion } from '../wire/wire.js';
import type { ConnectionKind, Hello, Reply } from './handshakeFormat.js';
import { isCertified, nothingProven, objectionToServer, type Proof } from './handshakeProof.js';
import { KnownServers, type Said } from './knownServers.js';
import { refusesUs } from './refusals.js';
import type { Newcomer, TransportNotice, TransportOptions } from './transport.js';

/** The range of wire versions that this release supports. */
export const wireVersions = { lowest: wireVersion, highest: wireVersion } as const;

/**
 * The feature level that introduced entries and requests of kind `newerCommand`, and version 2 of
 * the rules of replicated machines (`services/replicated/rules.ts`).
 */
export const newerCommandLevel = 2;

/** Fields that this release sends in every hello and reply. */
export const selfDescription = { recoveryEpoch: 0, featureLevel: membersLevel } as const;

/** The dialer's side of a handshake. */
export interface Introduction {
  /** Returns the first frame to send. */
  hello(): Hello;
  /** Checks the peer's certificate before anything is sent. Returns a rejection reason, if any. */
  objectionToProof(proof: Proof): string | undefined;
  /** Checks the peer's reply. Returns a rejection reason, if any. */
  objectionToReply(reply: Reply, proof: Proof): string | undefined;
  /** The peer's feature level, once it has replied. */
  readonly featureLevel?: number | undefined;
}

/** Decides whether a client without a client certificate is admitted with this token. */
export type MayEnter = (token: string, isLocal?: boolean) => boolean;

/** One server's side of all its handshakes. Records the store id of each peer. */
export class Handshake {
  readonly known: KnownServers;
  readonly #options: TransportOptions;
  readonly #notice: (notice: TransportNotice) => void;
  readonly #mayEnter: MayEnter;

  /**
   * `notify` receives a notice for a newly seen store, a peer's time, and this server's removal.
   */
  constructor(
    options: TransportOptions,
    notice: (notice: TransportNotice) => void,
    mayEnter: MayEnter = () => false,
  ) {
    this.known = new KnownServers(options);
    this.#options = options;
    this.#notice = notice;
    this.#mayEnter = mayEnter;
  }

  /** Returns the hello that this server sends when it dials `receiverId`. */
  hello(kind: ConnectionKind, receiverId: ServerId): Hello {
    const { clusterId, serverId, storeId } = this.#options;
    return {
      lowestVersion: wireVersions.lowest,
      highestVersion: wireVersions.highest,
      kind,
      clusterId,
      serverId,
      storeId,
      receiverId,
      ...selfDescription,
      token: '',
      founding: this.known.founding,
      ...this.known.place,
      wallMs: Math.max(0, Math.floor(this.#options.wallMs?.() ?? 0)),
    };
  }

  /** Validates `hello` from a peer with the given TLS identity, and returns the reply. */
  answer(hello: Hello, proof: Proof = nothingProven): Reply {
    const isClient = hello.kind === 'client';
    const stranger =
      this.#objectionToVersion(hello) ??
      (isClient ? this.#objectionToClient(hello, proof) : this.#objectionToCluster(hello, proof));
    if (stranger !== undefined) return { type: 'refused', reason: stranger };
    // This reply stops the peer permanently, so send it only after the cluster checks have passed.
    if (!isClient && this.known.isRetired(hello.serverId))
      return { type: 'refused', reason: removalOf(hello.serverId), cause: 'removed' };
    const reason = isClient ? undefined : this.#objectionToServer(hello);
    if (reason !== undefined) return { type: 'refused', reason };
    if (!isClient) this.#remember(hello.serverId, hello);
    if (hello.kind === 'raft' && hello.wallMs > 0)
      this.#notice({ type: 'toldTime', serverId: hello.serverId, wallMs: hello.wallMs });
    const { serverId, storeId } = this.#options;
    const version = Math.min(hello.highestVersion, wireVersions.highest);
    return { type: 'accepted', version, serverId, storeId, ...selfDescription };
  }

  /** Returns the dialer's side of a handshake with `receiverId`. */
  introduction(kind: ConnectionKind, receiverId: ServerId): Introduction {
    const { clusterId } = this.#options;
    return {
      hello: () => this.hello(kind, receiverId),
      objectionToProof: (proof) => objectionToServer(proof, clusterId, receiverId),
      objectionToReply: (reply) => this.objectionToReply(reply, receiverId),
    };
  }

  /**
   * Like `dialerHandshake`, for a server to be added. `onReply` receives its store id and level.
   */
  firstMeeting(receiverId: ServerId, met: (newcomer: Newcomer) => void): Introduction {
    return {
      ...this.introduction('forward', receiverId),
      // Omit the address, or the joining server would dial back before it is a member.
      hello: () => ({ ...this.hello('forward', receiverId), address: '' }),
      objectionToReply: (reply) => {
        const objection = objectionToAnswerer(reply, receiverId);
        if (objection !== undefined || reply.type === 'refused') return objection;
        const { storeId, featureLevel } = reply;
        met({ storeId, featureLevel });
        return this.known.objectionToStore(receiverId, storeId);
      },
    };
  }

  /**
   * Checks the reply of `receiverId` and records its store id. Returns a rejection reason, if any.
   */
  objectionToReply(reply: Reply, receiverId: ServerId): string | undefined {
    if (reply.type === 'refused' && reply.cause === 'removed')
      this.#notice({ type: 'removed', peer: receiverId });
    const stranger = objectionToAnswerer(reply, receiverId);
    if (stranger !== undefined || reply.type === 'refused') return stranger;
    const said = this.known.answered(receiverId, reply);
    const objection = this.known.objectionTo(receiverId, said);
    if (objection === undefined) this.#remember(receiverId, said);
    return objection;
  }

  #objectionToVersion(hello: Hello): string | undefined {
    const own = quoted(this.#options.serverId);
    const other = hello.kind === 'client' ? 'the client' : quoted(hello.serverId);
    const { lowest, highest } = wireVersions;
    if (hello.highestVersion >= lowest && hello.lowestVersion <= highest) return undefined;
    return (
      `no common wire version: ${other} speaks ${hello.lowestVersion} to ` +
      `${hello.highestVersion}, ${own} ${lowest} to ${highest}; upgrade the older one`
    );
  }

  /**
   * Authenticates a client. The rejection of an unauthenticated client reveals no names. Servers of
   * this cluster are admitted too, since they act as clients of other groups.
   */
  #objectionToClient(hello: Hello, proof: Proof): string | undefined {
    const isServer = isCertified(proof.names ?? new Set(), this.#options.clusterId, '');
    if (!proof.isClient && !isServer && !this.#mayEnter(hello.token, proof.isLocal))
      return hello.token === ''
        ? 'a client needs a token, or a certificate of the client CA; it presented neither'
        : 'the client token is wrong';
    const { clusterId, serverId } = this.#options;
    if (hello.clusterId === clusterId) return undefined;
    const wanted = quoted(hello.clusterId);
    return `${quoted(serverId)} belongs to cluster ${quoted(clusterId)}, not to ${wanted}`;
  }

  /** Checks that the peer belongs to this cluster. */
  #objectionToCluster(hello: Hello, proof: Proof): string | undefined {
    const { clusterId, serverId } = this.#options;
    const other = quoted(hello.serverId);
    const objection = objectionToServer(proof, clusterId, hello.serverId);
    if (objection !== undefined) return objection;
    if (hello.clusterId === clusterId) return this.#objectionToFounding(hello);
    return (
      `${quoted(serverId)} belongs to cluster ${quoted(clusterId)}, ` +
      `${other} to ${quoted(hello.clusterId)}; check the addresses of the servers`
    );
  }

  #objectionToServer(hello: Hello): string | undefined {
    const { serverId } = this.#options;
    const own = quoted(serverId);
    if (hello.receiverId !== serverId)
      return `this is ${own}, not ${quoted(hello.receiverId)}; check the addresses of the servers`;
    if (hello.serverId === serverId)
      return `two servers call themselves ${own}; give each an id of its own`;
    return this.known.objectionTo(hello.serverId, hello);
  }

  /**
   * Rejects a peer from a separate bootstrap. The two logs start alike and then diverge, so the
   * longer one would overwrite committed entries of the other. Both sides produce the same message.
   */
  #objectionToFounding(hello: Hello): string | undefined {
    const { serverId } = this.#options;
    const { founding } = this.known;
    if (founding === '' || hello.founding === '' || founding === hello.founding) return undefined;
    const own = `${quoted(serverId)} was bootstrapped with members ${quoted(founding)}`;
    const other = `${quoted(hello.serverId)} was bootstrapped with members ${quoted(hello.founding)}`;
    return (
      `${[own, other].sort().join(', ')}: these are two clusters; start each with its own ` +
      'servers, or bootstrap one for all of them in new folders, and copy the keys there'
    );
  }

  #remember(serverId: ServerId, said: Said): void {
    if (this.known.remember(serverId, said))
      this.#notice({ type: 'metStore', serverId, storeId: said.storeId });
  }
}

function removalOf(serverId: ServerId): string {
  const server = quoted(serverId);
  return `${server} was permanently removed from this cluster; to join again it needs another id`;
}

/** Checks that the reply is an acceptance from `receiverId`. Returns a rejection reason, if any. */
function objectionToAnswerer(reply: Reply, receiverId: ServerId): string | undefined {
  const refusal = objectionToVerdict(reply);
  if (refusal !== undefined || reply.type === 'refused' || reply.serverId === receiverId)
    return refusal;
  return `the server at its address is ${quoted(reply.serverId)}; check the addresses of the servers`;
}

/** Checks that the reply accepts with a supported version. Returns a rejection reason, if any. */
export function objectionToVerdict(reply: Reply): string | undefined {
  if (reply.type === 'refused') return `${refusesUs}${oneLine(reply.reason)}`;
  if (reply.version >= wireVersions.lowest && reply.version <= wireVersions.highest)
    return undefined;
  return `it chose wire version ${reply.version}, which this release does not support`;
}
