import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Load, LoadGenerator } from './closedLoop.js';
import { grpcGenerator } from './grpcLoad.js';
import { putRequest } from './grpcMessage.js';
import { encodeRespCommand, respGenerator } from './respLoad.js';
import { benchValue, keyName } from './workload.js';

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanUp of cleanups.splice(0)) cleanUp();
});

function listen(server: Server): Promise<number> {
  accepted = 0;
  server.on('connection', () => accepted++);
  cleanups.push(() => server.close());
  return new Promise((resolve) => {
    server.listen(0, '127.0.0.1', () => resolve((server.address() as AddressInfo).port));
  });
}

/** Counts the connections that the servers of a test have accepted. */
let accepted = 0;

async function open(generator: LoadGenerator, port: number, outstanding: number): Promise<Load> {
  const load = await generator.open(port, 'set', outstanding);
  cleanups.push(() => load.close());
  return load;
}

/**
 * A fake Redis that replies to every SET with `reply`, one event-loop tick later so that requests
 * accumulate.
 */
function fakeRedis(reply: string, onRequests: (count: number) => void = () => {}): Promise<number> {
  const requestBytes = encodeRespCommand('SET', keyName(0), benchValue).length;
  return listen(
    createServer((socket: Socket) => {
      let partialBytes = 0;
      socket.on('error', () => {});
      socket.on('data', (chunk) => {
        const count = Math.floor((partialBytes + chunk.length) / requestBytes);
        partialBytes = (partialBytes + chunk.length) % requestBytes;
        onRequests(count);
        setImmediate(() => socket.write(reply.repeat(count)));
      });
    }),
  );
}

describe('a closed loop in the Redis protocol', () => {
  it('sends the requested number of operations, within the outstanding limit', async () => {
    let requests = 0;
    let batchMax = 0;
    const port = await fakeRedis('+OK\r\n', (count) => {
      requests += count;
      batchMax = Math.max(batchMax, count);
    });
    const load = await open(respGenerator(1), port, 8);
    expect((await load.run({ operations: 1000 })).operations).toBe(1000);
    expect(requests).toBe(1000);
    expect(batchMax).toBe(8);
  });

  it('divides the outstanding requests among its connections', async () => {
    let batchMax = 0;
    const port = await fakeRedis('+OK\r\n', (count) => {
      batchMax = Math.max(batchMax, count);
    });
    const load = await open(respGenerator(64), port, 64);
    expect((await load.run({ operations: 100 })).operations).toBe(100);
    expect({ accepted, together: batchMax }).toEqual({ accepted: 64, together: 1 });
  });

  it('fails on an error reply, and quotes it', async () => {
    const load = await open(respGenerator(1), await fakeRedis('-ERR full\r\n'), 2);
    await expect(load.run({ operations: 10 })).rejects.toThrow('ERR full');
  });

  it('fails if the server closes the connection', async () => {
    const port = await listen(createServer((socket) => socket.once('data', () => socket.end())));
    const load = await open(respGenerator(1), port, 2);
    await expect(load.run({ operations: 10 })).rejects.toThrow('closed the connection');
  });
});

/**
 * A gRPC server built on `node:http2` that responds with `message`. An empty message means failure.
 */
function fakeGrpc(
  message: Buffer,
  onCall: (path: string, request: Buffer) => void,
): Promise<number> {
  const server = createHttp2Server();
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    const parts: Buffer[] = [];
    stream.on('data', (part: Buffer) => parts.push(part));
    stream.on('end', () => {
      onCall(String(headers[':path']), Buffer.concat(parts));
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.end(message);
    });
  });
  return listen(server);
}

describe('a closed loop of gRPC calls', () => {
  it('sends calls that an HTTP/2 server understands', async () => {
    const paths = new Set<string>();
    const requests = new Set<string>();
    let calls = 0;
    const port = await fakeGrpc(Buffer.alloc(5), (path, request) => {
      calls++;
      paths.add(path);
      requests.add(request.toString('hex'));
    });
    const load = await open(grpcGenerator(2), port, 8);
    expect((await load.run({ operations: 500 })).operations).toBe(500);
    // Each connection starts with one extra call, which is not counted.
    expect(calls).toBe(502);
    expect([...paths]).toEqual(['/etcdserverpb.KV/Put']);
    expect(requests).toContain(Buffer.from(putRequest(keyName(0), benchValue)).toString('hex'));
    expect(requests.size).toBe(500);
  });

  it('opens a TCP connection for each outstanding call if asked to', async () => {
    const load = await open(grpcGenerator(64), await fakeGrpc(Buffer.alloc(5), () => {}), 64);
    await load.run({ operations: 128 });
    expect(accepted).toBe(64);
  });

  it('fails if a call ends without a message', async () => {
    const port = await fakeGrpc(Buffer.alloc(0), () => {});
    const load = await open(grpcGenerator(1), port, 2);
    await expect(load.run({ operations: 10 })).rejects.toThrow('etcd rejected a set');
  });
});
