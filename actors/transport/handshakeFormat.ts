/**
 * Binary encoding of the handshake frames, as specified in `docs/internals/wire.md`.
 *
 * These frames negotiate the wire version, so their layout must stay compatible forever. Later
 * versions may only append fields, and readers ignore trailing bytes. The shorter hellos of old
 * releases are decoded too, so that their senders can be refused with the remedy.
 */
import type { ServerId } from '../../machines/state/entry.js';
import { ByteReader, type ByteWriter } from '../wire/bytes.js';
import { withWireErrors } from '../wire/wireError.js';

/** The purposes of a connection. The wire code is the index in this list plus one. */
export const connectionKinds = [
  'raft', // Carries Raft messages from the side that opened the connection.
  'forward', // Carries requests that a server forwards to the leader, and their responses.
  'client', // Carries the requests of a native client, and their responses.
] as const;

export type ConnectionKind = (typeof connectionKinds)[number];

/** The first frame of a connection, sent by the side that opened it (the dialer). */
export interface Hello {
  readonly lowestVersion: number;
  readonly highestVersion: number;
  readonly kind: ConnectionKind;
  readonly clusterId: string;
  /** The dialer's server id. If the dialer is a client, this and `storeId` are empty. */
  readonly serverId: ServerId;
  readonly storeId: string;
  /** The server that the sender expects to reach. Empty for a client, which accepts any server. */
  readonly receiverId: ServerId;
  /** Number of times that the cluster was manually recovered from a lost quorum. */
  readonly recoveryEpoch: number;
  /** The highest feature level that the sender supports. */
  readonly featureLevel: number;
  /** The client's secret; empty if there is none. */
  readonly token: string;
  /**
   * The cluster's fingerprint, which identifies its initial members. Empty if the dialer is a
   * client or does not know it.
   */
  readonly founding: string;
  /**
   * The dialer's own address, as recorded in its log. Empty for a client, and until the first
   * membership change.
   */
  readonly address: string;
  /** Index of the configuration entry that `address` comes from; 0 if there is none. */
  readonly configurationIndex: number;
  /** The sender's time in ms since 1970; 0 for a client. */
  readonly wallMs: number;
  /** The entries that the dialer has skipped. Absent if there are none. */
  readonly skips?: readonly AnnouncedSkip[];
  /** A random text, with which the dialer asks for a challenge. Release 0.8.0 ignores it. */
  readonly nonce?: string;
}

export interface AnnouncedSkip {
  readonly index: number;
  /** Whether the receiver was a member at that time, and so must have skipped the entry too. */
  readonly bindsReceiver: boolean;
}

/** Maximum token length in bytes, so that a hello fits in its frame. */
export const tokenBytesMax = 1024;

/** The listener's response to a hello: an acceptance with its own identity, or a rejection. */
export type HandshakeReply =
  | {
      readonly type: 'accepted';
      /** The negotiated wire version. */
      readonly version: number;
      readonly serverId: ServerId;
      readonly storeId: string;
      readonly recoveryEpoch: number;
      readonly featureLevel: number;
    }
  | {
      readonly type: 'refused';
      readonly reason: string;
      /**
       * `removed`: the dialer was permanently removed from this cluster. The other causes are for
       * clients.
       */
      readonly cause?: (typeof refusalCauses)[number] | undefined;
      /** With `otherCluster`: the name of the listener's cluster. */
      readonly clusterId?: string;
    };

/** Maximum body size of a handshake frame, in bytes. */
export const handshakeBytesMax = 4096;

/** Default timeout for completing the handshake, in ms. */
export const handshakeMsDefault = 5_000;

/** `RAFT` in ASCII, read as a little-endian u32. */
const magic = 0x54_46_41_52;

const refusedCode = 0;
const acceptedCode = 1;
const challengeCode = 2;

/** The code after the reason in a rejection is the index in this list plus one, or 0. */
const refusalCauses = ['removed', 'unauthenticated', 'otherCluster'] as const;

export type HandshakeRefusal = Extract<HandshakeReply, { readonly type: 'refused' }>;

export function encodeHello(writer: ByteWriter, hello: Hello): void {
  writer.u32(magic);
  writer.u8(hello.lowestVersion);
  writer.u8(hello.highestVersion);
  writer.u8(connectionKinds.indexOf(hello.kind) + 1);
  writer.text(hello.clusterId);
  writer.text(hello.serverId);
  writer.text(hello.storeId);
  writer.text(hello.receiverId);
  writer.u53(hello.recoveryEpoch);
  writer.u32(hello.featureLevel);
  writer.text(hello.token);
  writer.text(hello.founding);
  writer.text(hello.address);
  writer.u53(hello.configurationIndex);
  writer.u53(hello.wallMs);
  const { skips = [] } = hello;
  writer.u8(skips.length);
  for (const { index, bindsReceiver } of skips) {
    writer.u53(index);
    writer.u8(Number(bindsReceiver));
  }
  writer.text(hello.nonce ?? '');
}

/** Decodes a hello. Throws a WireError for invalid input. */
export function decodeHello(body: Uint8Array): Hello {
  return withWireErrors(() => {
    const reader = new ByteReader(body);
    readMagic(reader);
    const lowestVersion = reader.u8();
    const highestVersion = reader.u8();
    const kindCode = reader.u8();
    const kind = connectionKinds[kindCode - 1];
    if (kind === undefined) throw new RangeError(`unknown connection kind ${kindCode}`);
    return {
      lowestVersion,
      highestVersion,
      kind,
      clusterId: reader.text(),
      serverId: reader.text(),
      storeId: reader.text(),
      receiverId: reader.text(),
      recoveryEpoch: reader.u53(),
      featureLevel: reader.u32(),
      token: reader.text(),
      founding: reader.remaining > 0 ? reader.text() : '',
      ...(reader.remaining > 0
        ? { address: reader.text(), configurationIndex: reader.u53() }
        : { address: '', configurationIndex: 0 }),
      wallMs: reader.remaining > 0 ? reader.u53() : 0,
      ...readSkips(reader),
      ...readNonce(reader),
    };
  });
}

function readSkips(reader: ByteReader): Pick<Hello, 'skips'> {
  const length = reader.remaining > 0 ? reader.u8() : 0;
  const readSkip = () => ({ index: reader.u53(), bindsReceiver: reader.u8() === 1 });
  return length === 0 ? {} : { skips: Array.from({ length }, readSkip) };
}

function readNonce(reader: ByteReader): Pick<Hello, 'nonce'> {
  const nonce = reader.remaining > 0 ? reader.text() : '';
  return nonce === '' ? {} : { nonce };
}

export function encodeReply(writer: ByteWriter, reply: HandshakeReply): void {
  writer.u32(magic);
  if (reply.type === 'refused') {
    writer.u8(refusedCode);
    writer.text(reply.reason);
    writer.u8(reply.cause === undefined ? 0 : refusalCauses.indexOf(reply.cause) + 1);
    if (reply.cause === 'otherCluster') writer.text(reply.clusterId ?? '');
    return;
  }
  writer.u8(acceptedCode);
  writer.u8(reply.version);
  writer.text(reply.serverId);
  writer.text(reply.storeId);
  writer.u53(reply.recoveryEpoch);
  writer.u32(reply.featureLevel);
}

/** Decodes a reply. Throws a WireError for invalid input. */
export function decodeReply(body: Uint8Array): HandshakeReply {
  return withWireErrors(() => {
    const reader = new ByteReader(body);
    readMagic(reader);
    const code = reader.u8();
    if (code === refusedCode) {
      const reason = reader.text();
      const cause = reader.remaining > 0 ? refusalCauses[reader.u8() - 1] : undefined;
      if (cause === 'otherCluster')
        return { type: 'refused', reason, cause, clusterId: reader.text() };
      return { type: 'refused', reason, ...(cause && { cause }) };
    }
    if (code !== acceptedCode) throw new RangeError(`unknown reply code ${code}`);
    return {
      type: 'accepted',
      version: reader.u8(),
      serverId: reader.text(),
      storeId: reader.text(),
      recoveryEpoch: reader.u53(),
      featureLevel: reader.u32(),
    };
  });
}

/** Encodes a frame of a challenge: the listener's nonce, or the proofs of either side. */
export function encodeChallenge(writer: ByteWriter, values: readonly string[]): void {
  writer.u32(magic);
  writer.u8(challengeCode);
  writer.u8(values.length);
  for (const value of values) writer.text(value);
}

/** Returns the values of a challenge's frame, or undefined for a reply. Throws a WireError. */
export function decodeChallenge(body: Uint8Array): readonly string[] | undefined {
  return withWireErrors(() => {
    const reader = new ByteReader(body);
    readMagic(reader);
    if (reader.u8() !== challengeCode) return undefined;
    return Array.from({ length: reader.u8() }, () => reader.text());
  });
}

function readMagic(reader: ByteReader): void {
  if (reader.u32() !== magic) throw new RangeError('not a handshake frame');
}
