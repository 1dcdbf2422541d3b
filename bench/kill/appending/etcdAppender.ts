/** Puts the kill test's load on etcd. Only the times of the acknowledgements are evaluated. */
import { EtcdClient } from '../cases/etcdClient.js';
import {
  type Connection,
  connectMsMax,
  RovingAppender,
  type RovingOptions,
} from './rovingAppender.js';

/** etcd has no append, so each tag overwrites the previous one. */
export class EtcdAppender extends RovingAppender {
  constructor(options: RovingOptions) {
    super(connectEtcd, options);
  }
}

async function connectEtcd(port: number, answerMsMax: number): Promise<Connection | undefined> {
  const client = await EtcdClient.connect(port, connectMsMax).catch(() => undefined);
  return (
    client && {
      append: (key, text) =>
        client.put(key, text, answerMsMax).then(
          () => ({ type: 'done' }),
          ({ message }: Error) => ({ type: 'unknown', reason: message }),
        ),
      close: () => client.close(),
    }
  );
}
