/** Puts the kill test's load on etcd. Only the times of the acknowledgements are evaluated. */
import { EtcdClient } from '../cases/etcdClient.js';
import {
  type AppendConnection,
  connectTimeoutMs,
  FailoverAppender,
  type FailoverOptions,
} from './appender.js';

/** etcd has no append, so each tag overwrites the previous one. */
export class EtcdAppender extends FailoverAppender {
  constructor(options: FailoverOptions) {
    super(connectEtcd, options);
  }
}

async function connectEtcd(
  port: number,
  responseTimeoutMs: number,
): Promise<AppendConnection | undefined> {
  const client = await EtcdClient.connect(port, connectTimeoutMs).catch(() => undefined);
  return (
    client && {
      append: (key, text) =>
        client.put(key, text, responseTimeoutMs).then(
          () => ({ type: 'done' }),
          ({ message }: Error) => ({ type: 'unknown', reason: message }),
        ),
      close: () => client.close(),
    }
  );
}
