/** A minimal etcd client: gRPC calls over one `node:http2` connection. */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { putRequest, rangeRequest } from '../../cluster/grpcMessage.js';

export class EtcdClient {
  readonly #session: ClientHttp2Session;

  /** Connects to a loopback port. Rejects if the handshake takes longer than `timeoutMs`. */
  static async connect(port: number, timeoutMs: number): Promise<EtcdClient> {
    const session = connect(`http://127.0.0.1:${port}`);
    const timer = setTimeout(() => session.destroy(new Error('connection timed out')), timeoutMs);
    try {
      await new Promise((resolve, reject) => {
        session.once('remoteSettings', resolve);
        // This listener is never removed, so it swallows later session errors. That is harmless,
        // because the affected calls fail with errors of their own.
        session.on('error', reject);
        session.once('close', () => reject(new Error(`port ${port} closed the connection`)));
      });
    } finally {
      clearTimeout(timer);
    }
    return new EtcdClient(session);
  }

  private constructor(session: ClientHttp2Session) {
    this.#session = session;
  }

  /** Resolves when the write is acknowledged. Rejects on an error or a timeout. */
  async put(key: string, value: string, timeoutMs: number): Promise<void> {
    const call = this.#call('Put', putRequest(key, value));
    call.resume();
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => call.destroy(new Error('response timed out')), timeoutMs);
      let failure = 'the connection is closed';
      const readStatus = (headers: Readonly<Record<string, unknown>>): void => {
        const status = headers['grpc-status'];
        if (status !== undefined) failure = status === '0' ? '' : String(headers['grpc-message']);
      };
      // A failed call returns no message, and has its status in the response headers, not the
      // trailers.
      call.on('response', readStatus);
      call.on('trailers', readStatus);
      call.on('error', ({ message }: Error) => {
        failure = message;
      });
      call.on('close', () => {
        clearTimeout(timer);
        if (failure === '') resolve();
        else reject(new Error(failure));
      });
    });
  }

  /** Requests a value and never reads the response. */
  getWithoutReading(key: string): void {
    this.#call('Range', rangeRequest(key)).on('error', () => {});
  }

  close(): void {
    this.#session.destroy();
  }

  #call(method: 'Put' | 'Range', message: Uint8Array): ClientHttp2Stream {
    const call = this.#session.request({
      ':method': 'POST',
      ':path': `/etcdserverpb.KV/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    call.end(message);
    return call;
  }
}
