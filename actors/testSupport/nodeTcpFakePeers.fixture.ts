/**
 * Misbehaving peers for TCP transport tests: a raw client that sends arbitrary bytes, and a server
 * that accepts every handshake and then stays silent.
 */

import { connect, type Server, type Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { onTestFinished } from 'vitest';
import { awaitConnection, eventually, openPair } from '../../testing/contracts/transportPair.js';
import { floorLevel } from '../capabilities.js';
import { encodeHello, encodeReply, type Hello } from '../transport/handshakeFormat.js';
import type { TcpOptions } from '../transport/tcp/nodeTcpOptions.js';
import type { TlsOptions } from '../transport/tcp/nodeTls.js';
import { ByteWriter } from '../wire/bytes.js';
import { beginFrame, endFrame, type FrameHandler, FrameReader } from '../wire/frame.js';
import {
  closeRawServer,
  loopback,
  pairOf,
  startRawServer,
  type TcpPair,
} from './nodeTcpPair.fixture.js';

/** Returns a frame whose body is produced by `write`. */
export function frame(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  const start = beginFrame(writer);
  write(writer);
  endFrame(writer, start);
  return writer.finish();
}

/** Returns the hello frame that server b sends to server a, with `overrides` applied. */
export function helloFrame(overrides: Partial<Hello> = {}): Uint8Array {
  const versions = {
    lowestVersion: 1,
    highestVersion: 1,
    recoveryEpoch: 0,
    featureLevel: floorLevel,
  };
  const names = { clusterId: 'contract', serverId: 'b', storeId: 'store of b', receiverId: 'a' };
  const emptyFields = { token: '', founding: '', address: '', configurationIndex: 0, wallMs: 0 };
  const hello: Hello = { ...versions, ...names, ...emptyFields, kind: 'raft', ...overrides };
  return frame((writer) => encodeHello(writer, hello));
}

/** A client that sends raw bytes and collects the frames that it receives. */
export class RawClient {
  readonly socket: Socket;
  readonly frames: Uint8Array[] = [];
  isClosed = false;
  /** Serial number of the server's certificate. */
  serverSerialNumber: string | undefined;

  /** With `tls`, the server's certificate is not verified. */
  constructor(port: number, tls?: TlsOptions) {
    const reader = new FrameReader();
    if (tls === undefined) this.socket = connect(port, loopback);
    else {
      const socket = connectTls({ ...tls, port, host: loopback, rejectUnauthorized: false });
      socket.on('secureConnect', () => {
        this.serverSerialNumber = socket.getPeerX509Certificate()?.serialNumber;
      });
      this.socket = socket;
    }
    this.socket.on('data', (chunk: Buffer) => reader.push(chunk, (body) => this.frames.push(body)));
    this.socket.on('error', () => {});
    this.socket.on('close', () => {
      this.isClosed = true;
    });
  }

  send(bytes: Uint8Array): void {
    this.socket.write(bytes);
  }
}

/** A server that completes handshakes and then sends nothing. */
export interface SilentServer {
  readonly server: Server;
  readonly sockets: Socket[];
}

/** Listens as server b, accepts every handshake, and then sends nothing. */
export async function startSilentServer(
  pair: TcpPair,
  onFrame: FrameHandler = () => {},
): Promise<SilentServer> {
  const sockets: Socket[] = [];
  const names = { serverId: 'b', storeId: 'store of b' };
  const reply = {
    type: 'accepted',
    version: 1,
    ...names,
    recoveryEpoch: 0,
    featureLevel: floorLevel,
  } as const;
  const server = await startRawServer((socket) => {
    sockets.push(socket);
    const reader = new FrameReader();
    let isFirst = true;
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) =>
      reader.push(chunk, (body, part) => {
        if (isFirst) socket.write(frame((writer) => encodeReply(writer, reply)));
        else onFrame(body, part);
        isFirst = false;
      }),
    );
  }, pair.ports.b);
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy();
    await closeRawServer(server);
  });
  return { server, sockets };
}

/** Starts a TLS server that counts the bytes it receives. */
export async function startTlsServer(
  tls: TlsOptions,
  port: number,
): Promise<{ receivedBytes: number }> {
  const listener = { receivedBytes: 0 };
  const sockets: Socket[] = [];
  const server = createTlsServer({ ...tls, rejectUnauthorized: false }, (socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => {
      listener.receivedBytes += chunk.length;
    });
  });
  server.on('tlsClientError', () => {});
  await new Promise<void>((resolve) => server.listen(port, loopback, resolve));
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy();
    await closeRawServer(server);
  });
  return listener;
}

/** Returns a connected pair, and collects the rejection reasons of server a. */
export async function connectedPair(
  options: TcpOptions = {},
): Promise<TcpPair & { reasons: string[] }> {
  const pair = await pairOf(options);
  const reasons: string[] = [];
  pair.a.notices$.subscribe((notice) => {
    if (notice.type === 'refused') reasons.push(`${notice.peer}: ${notice.reason}`);
  });
  await openPair(pair);
  await awaitConnection(pair.b, 'b', pair.a, 'a');
  return { ...pair, reasons };
}

/** Waits until the raw client is disconnected, and checks that the pair still communicates. */
export async function expectClosedAndPairHealthy(
  pair: TcpPair,
  rawClient: RawClient,
): Promise<void> {
  await eventually(() => rawClient.isClosed, 'the raw client is disconnected');
  await awaitConnection(pair.b, 'b', pair.a, 'a');
  await awaitConnection(pair.a, 'a', pair.b, 'b');
}

/** Returns deterministic pseudo-random bytes (xorshift32). */
export function randomBytes(length: number, seed: number): Uint8Array<ArrayBuffer> {
  let state = seed;
  return Uint8Array.from({ length }, () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state & 0xff;
  });
}
