/** The public form of `TcpClient`. It is a file of its own because `connect` must not load RxJS. */
import type { Observable } from 'rxjs';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import { Subject } from '../../observing/rxjsImports.js';
import type { ResponseCallback } from '../pendingRequests.js';
import type { ForwardRequest, TransportNotice } from '../transport.js';
import { knownConnectionOptions, TcpClient, type TcpClientOptions } from './nodeTcpClient.js';

/** Sends a client's requests to a cluster. */
export interface TcpClientPort {
  /** Sends a request once connected. Calls `done` exactly once, asynchronously. */
  request(request: ForwardRequest, done: ResponseCallback): void;
  /** Emits connection errors, reporting each distinct reason only once. */
  readonly notices$: Observable<TransportNotice>;
  /** Fails all pending requests, and calls back once all sockets are closed. Idempotent. */
  close(done?: () => void): void;
}

const knownTcpClientOptions: KnownOptions<TcpClientOptions> = {
  ...knownConnectionOptions,
  servers: true,
  previousSecret: true,
};

/**
 * Creates a client port, which dials on the first request. Throws for invalid options.
 *
 * @example
 * ```ts
 * import { createClient } from 'raftchart';
 * import { tcpClientPort } from 'raftchart/node';
 *
 * const port = tcpClientPort({ cluster: 'shop', servers: ['127.0.0.1:7401'] });
 * const client = createClient({ port }); // It connects at its first request.
 * await client.stop();
 * ```
 */
export function tcpClientPort(options: TcpClientOptions): TcpClientPort {
  assertKnownOptions('tcpClientPort', options, knownTcpClientOptions);
  const client = new TcpClient(options);
  const notices$ = new Subject<TransportNotice>();
  client.onNotice = (notice) => notices$.next(notice);
  return Object.assign(client, { notices$ });
}
