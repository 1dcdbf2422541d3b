/**
 * The handshake: what a server states about itself when a connection opens, and what it checks
 * about its peer.
 *
 * A server's identity includes its data folder. If a known server presents a new store id, that
 * server has lost its votes and acknowledged entries. It could help to elect a second leader, and
 * is therefore rejected until an operator intervenes. Clients are anonymous, and may only send
 * requests.
 */

import type { ServerId } from '../../machines/state/entry.js';
import { oneLine, quoted } from '../basics/sanitizeText.js';
import { floorLevel, ownFeatureLevel, ownRelease } from '../capabilities.js';
import { wireVersion } from '../wire/wire.js';
import type { ConnectionKind, HandshakeReply, Hello } from './handshakeFormat.js';
import { type HandshakeRefusal } from './handshakeFormat.js';
import { KnownServers, type PeerInfo } from './knownServers.js';
import { peerRejectionPrefix } from './peerErrorReporter.js';
import {
  certificateName,
  isCertified,
  type PeerIdentity,
  plainTextIdentity,
  validateServerIdentity,
} from './peerIdentity.js';
import { ProofPolicy } from './proofPolicy.js';
import type { Newcomer, Transport, TransportNotice, TransportOptions } from './transport.js';

export const wireVersions = { lowest: wireVersion, highest: wireVersion } as const;

/** This release's constant handshake fields. `recoveryEpoch` (manual recoveries) is always 0. */
export const fixedHandshakeFields = {
  recoveryEpoch: 0,
  featureLevel: ownFeatureLevel,
} as const;

const addressRemedy = 'check the addresses of the servers';
const secretRemedy =
  'give all servers the same password or client token, and upgrade them; ' +
  'to change the secret, use --previous-secret';

/** The steps of a handshake, as performed by the side that opens the connection (the dialer). */
export interface DialerHandshake {
  /** Returns the first frame to send. */
  hello(): Hello;
  /** Checks the peer's certificate before anything is sent. Returns a rejection reason, if any. */
  validatePeerIdentity(peerIdentity: PeerIdentity): string | undefined;
  /** Checks the peer's reply. Returns a rejection reason, if any. */
  validateReply(reply: HandshakeReply, peerIdentity: PeerIdentity): string | undefined;
}

/** Receives the result of probing a joining server (`Transport.meet`). */
export type ProbeCallback = Parameters<NonNullable<Transport['meet']>>[2];

/** Decides whether a client without a client certificate is admitted with this token. */
export type ClientTokenCheck = (token: string) => boolean;

/** Performs all handshakes of one server, incoming and outgoing. Records each peer's store id. */
export class Handshake {
  readonly knownServers: KnownServers;
  readonly #options: TransportOptions;
  readonly #notify: (notify: TransportNotice) => void;
  readonly #isClientAllowed: ClientTokenCheck;
  readonly #proofPolicy: ProofPolicy;

  /**
   * `notify` is called when a handshake reveals a store id, a time or this server's removal.
   * `hasSecret` says whether peers authenticate themselves by proving a shared secret.
   */
  constructor(
    options: TransportOptions,
    notify: (notify: TransportNotice) => void,
    isClientAllowed: ClientTokenCheck = () => false,
    hasSecret = false,
  ) {
    this.knownServers = new KnownServers(options);
    this.#options = options;
    this.#notify = notify;
    this.#isClientAllowed = isClientAllowed;
    this.#proofPolicy = new ProofPolicy({
      ...options,
      hasSecret,
      knownServers: this.knownServers,
      onChange: (demandsProof) => notify({ type: 'demandsProof', demandsProof }),
    });
  }

  /** Returns the cluster and the id under which this server answers a hello of this kind. */
  identityFor(kind: ConnectionKind): Pick<Hello, 'clusterId' | 'receiverId'> {
    const { clusterId, serverId } = this.#options;
    return { clusterId, receiverId: kind === 'client' ? '' : serverId };
  }

  /** Returns the first handshake frame that this server sends when it connects to `receiverId`. */
  hello(kind: ConnectionKind, receiverId: ServerId): Hello {
    const { clusterId, serverId, storeId, skipped } = this.#options;
    const skips = skipped?.map(({ index, members }) => ({
      index,
      bindsReceiver: members.includes(receiverId),
    }));
    return {
      lowestVersion: wireVersions.lowest,
      highestVersion: wireVersions.highest,
      kind,
      clusterId,
      serverId,
      storeId,
      receiverId,
      ...this.#ownFields(),
      token: '',
      founding: this.knownServers.founding,
      ...this.knownServers.ownAddress,
      wallMs: Math.max(0, Math.floor(this.#options.wallMs?.() ?? 0)),
      ...(skips && { skips }),
    };
  }

  /** Validates `hello` from a peer with the given TLS identity, and returns the reply. */
  replyTo(hello: Hello, peerIdentity: PeerIdentity = plainTextIdentity): HandshakeReply {
    const isClient = hello.kind === 'client';
    const sender = isClient ? 'the client or worker' : quoted(hello.serverId);
    const tooOld = validateFeatureLevel(sender, hello.featureLevel, isClient);
    if (tooOld !== undefined) return { type: 'refused', reason: tooOld };
    if (!isClient && !this.#proofPolicy.admits(peerIdentity.hasProof === true)) {
      const reason = `${quoted(hello.serverId)} has not proved the secret; ${secretRemedy}`;
      return { type: 'refused', reason };
    }
    const rejection =
      this.#validateVersion(hello) ??
      (isClient ? undefined : this.#validateCluster(hello, peerIdentity));
    if (rejection !== undefined) return { type: 'refused', reason: rejection };
    const refusal = isClient ? this.#validateClient(hello, peerIdentity) : undefined;
    if (refusal !== undefined) return refusal;
    // A `removed` reply makes the peer stop permanently, so send it only after checking that the
    // peer belongs to this cluster.
    if (!isClient && this.knownServers.isRetired(hello.serverId))
      return { type: 'refused', reason: removalMessage(hello.serverId), cause: 'removed' };
    const isPeer = !isClient && !this.#isOwnProbe(hello);
    const reason = isPeer ? this.#validateServer(hello) : undefined;
    if (reason !== undefined) return { type: 'refused', reason };
    if (isPeer) this.#recordPeer(hello.serverId, hello, peerIdentity);
    if (hello.kind === 'raft' && hello.wallMs > 0)
      this.#notify({ type: 'toldTime', serverId: hello.serverId, wallMs: hello.wallMs });
    const { serverId, storeId } = this.#options;
    const version = Math.min(hello.highestVersion, wireVersions.highest);
    return { type: 'accepted', version, serverId, storeId, ...this.#ownFields() };
  }

  #ownFields(): Pick<Hello, 'recoveryEpoch' | 'featureLevel'> {
    const featureLevel = this.#options.featureLevel?.() ?? ownFeatureLevel;
    return { ...fixedHandshakeFields, featureLevel };
  }

  /** Returns the steps of a handshake on a connection that this server opens to `receiverId`. */
  dialerHandshake(kind: ConnectionKind, receiverId: ServerId): DialerHandshake {
    const { clusterId } = this.#options;
    return {
      hello: () => this.hello(kind, receiverId),
      validatePeerIdentity: (peerIdentity) =>
        validateServerIdentity(peerIdentity, clusterId, receiverId),
      validateReply: (reply, peerIdentity) => this.validateReply(reply, receiverId, peerIdentity),
    };
  }

  /**
   * Returns the steps of a handshake with a joining server. `onReply` receives that server's store
   * id and feature level.
   */
  joinHandshake(receiverId: ServerId, onReply: (joiningServer: Newcomer) => void): DialerHandshake {
    return {
      ...this.dialerHandshake('forward', receiverId),
      // Omit this server's address. Otherwise the joining server would connect to this server
      // before becoming a member.
      hello: () => ({ ...this.hello('forward', receiverId), address: '' }),
      validateReply: (reply, peerIdentity) => {
        const reason = this.#validateResponder(reply, receiverId, peerIdentity);
        if (reason !== undefined || reply.type === 'refused') return reason;
        const { storeId, featureLevel } = reply;
        onReply({ storeId, featureLevel });
        return this.knownServers.validateStoreId(receiverId, storeId);
      },
    };
  }

  /** Checks the reply and records its store id. Returns a rejection reason, if any. */
  validateReply(
    reply: HandshakeReply,
    receiverId: ServerId,
    peerIdentity: PeerIdentity = plainTextIdentity,
  ): string | undefined {
    const isRemoval = reply.type === 'refused' && reply.cause === 'removed';
    if (isRemoval && this.#proofPolicy.admits(peerIdentity.hasProof === true))
      this.#notify({ type: 'removed', peer: receiverId });
    const rejection = this.#validateResponder(reply, receiverId, peerIdentity);
    if (rejection !== undefined || reply.type === 'refused') return rejection;
    const peerInfo = this.knownServers.infoFromReply(receiverId, reply);
    const reason = this.knownServers.validatePeer(receiverId, peerInfo);
    if (reason === undefined) this.#recordPeer(receiverId, peerInfo, peerIdentity);
    return reason;
  }

  /** Returns a rejection reason unless the reply is an acceptance from `receiverId`. */
  #validateResponder(
    reply: HandshakeReply,
    receiverId: ServerId,
    { hasProof = false }: PeerIdentity,
  ): string | undefined {
    const reason = validateAcceptance(reply);
    if (reason !== undefined || reply.type === 'refused') return reason;
    if (reply.serverId !== receiverId)
      return `the server at its address is ${quoted(reply.serverId)}; ${addressRemedy}`;
    if (this.#proofPolicy.admits(hasProof)) return undefined;
    return `it has not proved the secret; ${secretRemedy}`;
  }

  #validateVersion(hello: Hello): string | undefined {
    const localName = quoted(this.#options.serverId);
    const remoteName = hello.kind === 'client' ? 'the client' : quoted(hello.serverId);
    const { lowest, highest } = wireVersions;
    if (hello.highestVersion >= lowest && hello.lowestVersion <= highest) return undefined;
    return (
      `no common wire version: ${remoteName} speaks ${hello.lowestVersion} to ` +
      `${hello.highestVersion}, ${localName} ${lowest} to ${highest}; upgrade the older one`
    );
  }

  /**
   * Authenticates a client. If that fails, the rejection reason reveals neither the server's nor
   * the cluster's name. Servers of this cluster are admitted as clients too, since they send
   * requests to other groups.
   */
  #validateClient(hello: Hello, peerIdentity: PeerIdentity): HandshakeRefusal | undefined {
    const isServer = isCertified(peerIdentity.names ?? new Set(), this.#options.clusterId, '');
    if (
      !peerIdentity.isClient &&
      !isServer &&
      !peerIdentity.hasProof &&
      !this.#isClientAllowed(hello.token)
    ) {
      const reason =
        hello.token === '' && hello.nonce === undefined
          ? 'a client needs a token, or a certificate of the client CA; it presented neither' +
            (peerIdentity.names === undefined ? ' (by default, the token is the password)' : '')
          : 'the client token is wrong';
      return { type: 'refused', reason, cause: 'unauthenticated' };
    }
    const { clusterId, serverId } = this.#options;
    if (hello.clusterId === clusterId) return undefined;
    const helloCluster = quoted(hello.clusterId);
    const membership = `${quoted(serverId)} belongs to cluster ${quoted(clusterId)}`;
    const reason = `${membership}, not to ${helloCluster}`;
    return { type: 'refused', reason, cause: 'otherCluster', clusterId };
  }

  #validateCluster(hello: Hello, peerIdentity: PeerIdentity): string | undefined {
    const { clusterId, serverId } = this.#options;
    const remoteName = quoted(hello.serverId);
    const reason = validateServerIdentity(peerIdentity, clusterId, hello.serverId);
    if (reason !== undefined) return reason;
    if (hello.clusterId === clusterId) return this.#validateBootstrap(hello);
    return (
      `${quoted(serverId)} belongs to cluster ${quoted(clusterId)}, ` +
      `${remoteName} to ${quoted(hello.clusterId)}; ${addressRemedy}`
    );
  }

  /** Whether this server connected to itself, which a leader does to test its new address. */
  #isOwnProbe({ kind, serverId, receiverId, storeId }: Hello): boolean {
    const ownOptions = this.#options;
    const isOwnId = serverId === ownOptions.serverId && receiverId === ownOptions.serverId;
    return kind === 'forward' && isOwnId && storeId === ownOptions.storeId;
  }

  #validateServer(hello: Hello): string | undefined {
    const { serverId } = this.#options;
    const localName = quoted(serverId);
    if (hello.receiverId !== serverId)
      return `this is ${localName}, not ${quoted(hello.receiverId)}; ${addressRemedy}`;
    if (hello.serverId === serverId)
      return `two servers call themselves ${localName}; give each an id of its own`;
    return this.#validateSkips(hello) ?? this.knownServers.validatePeer(hello.serverId, hello);
  }

  /**
   * Rejects a peer if only one of the two servers has skipped an entry, while the other was a
   * member. The other one may apply the entry, and their states would differ.
   */
  #validateSkips({ serverId: peerId, skips = [] }: Hello): string | undefined {
    const { serverId, skipped = [] } = this.#options;
    const isIn = (list: readonly { index: number }[], index: number) =>
      list.some((skip) => skip.index === index);
    const ownOnly = skipped.find((own) => own.members.includes(peerId) && !isIn(skips, own.index));
    const peerOnly = skips.find((skip) => skip.bindsReceiver && !isIn(skipped, skip.index));
    const index = (ownOnly ?? peerOnly)?.index;
    if (index === undefined) return undefined;
    const [skipper, other] = (ownOnly ? [serverId, peerId] : [peerId, serverId]).map(quoted);
    return (
      `${skipper} has skipped entry ${index}, and ${other} has not; stop ${other} and run ` +
      `"raftchart skip --entry ${index}" on its folder, or replace it`
    );
  }

  /**
   * Rejects a peer whose cluster was bootstrapped separately. The logs of the two clusters start
   * alike and then diverge, so the longer log would overwrite committed entries of the shorter log.
   * Both servers report the same error message.
   */
  #validateBootstrap(hello: Hello): string | undefined {
    const { serverId } = this.#options;
    const { founding } = this.knownServers;
    if (founding === '' || hello.founding === '' || founding === hello.founding) return undefined;
    const localName = `${quoted(serverId)} was bootstrapped with ${quoted(founding)}`;
    const remoteName = `${quoted(hello.serverId)} was bootstrapped with ${quoted(hello.founding)}`;
    return (
      `${[localName, remoteName].sort().join(', ')}: these are two clusters; start each with ` +
      'its own servers, or bootstrap one for all of them in new folders, and copy the keys there'
    );
  }

  #recordPeer(serverId: ServerId, peerInfo: PeerInfo, { hasProof = false }: PeerIdentity): void {
    this.#proofPolicy.recordPeer(serverId, hasProof, peerInfo.featureLevel);
    if (this.knownServers.recordPeer(serverId, peerInfo))
      this.#notify({ type: 'metStore', serverId, storeId: peerInfo.storeId });
  }
}

function removalMessage(serverId: ServerId): string {
  const server = quoted(serverId);
  return `${server} was permanently removed from this cluster; to join again it needs another id`;
}

/** Returns a rejection reason, with the remedy, if the other side is below the floor. */
function validateFeatureLevel(name: string, level: number, isClient = false): string | undefined {
  if (level >= floorLevel) return undefined;
  const remedy = isClient
    ? 'upgrade its raftchart'
    : 'if it holds that level, run "raftchart finalize" first; ' +
      'otherwise stop all servers, upgrade them, and start them again';
  return (
    `${name} has feature level ${level}, but raftchart ${ownRelease} needs at least ` +
    `${floorLevel}; ${remedy}`
  );
}

/** Returns an error message if the reply is a rejection, or comes from an unsupported release. */
export function validateAcceptance(reply: HandshakeReply): string | undefined {
  if (reply.type === 'refused') return `${peerRejectionPrefix}${oneLine(reply.reason)}`;
  if (reply.version >= wireVersions.lowest && reply.version <= wireVersions.highest)
    return validateFeatureLevel(quoted(reply.serverId), reply.featureLevel);
  return `it chose wire version ${reply.version}, which this release does not support`;
}

/** A client's handshake. With TLS, the token is sent only after the certificate is verified. */
export class ClientHandshake implements DialerHandshake {
  readonly #clusterId: string;
  readonly #token: string;
  /** The server's feature level, once it has replied. */
  featureLevel: number | undefined;
  /** Set if the handshake has failed in a way that no retry cures. */
  lastingFailure: LastingFailure | undefined;

  /** `token` is empty if the client has none. */
  constructor(clusterId: string, token: string) {
    this.#clusterId = clusterId;
    this.#token = token;
  }

  hello(): Hello {
    return {
      lowestVersion: wireVersions.lowest,
      highestVersion: wireVersions.highest,
      kind: 'client',
      clusterId: this.#clusterId,
      serverId: '',
      storeId: '',
      receiverId: '',
      ...fixedHandshakeFields,
      token: this.#token,
      founding: '',
      address: '',
      configurationIndex: 0,
      wallMs: 0,
    };
  }

  validatePeerIdentity({ names }: PeerIdentity): string | undefined {
    if (names === undefined || isCertified(names, this.#clusterId, '')) return undefined;
    this.lastingFailure = {};
    const namePrefix = certificateName(this.#clusterId, '');
    return `its certificate is for no server of this cluster: it needs the name ${namePrefix}<id>`;
  }

  validateReply(reply: HandshakeReply, peerIdentity: PeerIdentity): string | undefined {
    const reason = validateAcceptance(reply);
    if (reply.type === 'refused' && reply.cause !== undefined)
      this.lastingFailure = { clusterId: reply.clusterId };
    if (reason !== undefined || reply.type === 'refused') return reason;
    this.featureLevel = reply.featureLevel;
    const mismatch = validateServerIdentity(peerIdentity, this.#clusterId, reply.serverId);
    if (mismatch !== undefined) this.lastingFailure = {};
    return mismatch;
  }
}

export interface LastingFailure {
  /** The name of the server's cluster, if the client has asked for another. */
  readonly clusterId?: string | undefined;
}
