/** The clients of the cases, for raftchart and for etcd. */
import { connect } from 'node:net';
import { RespClient } from '../../cluster/respClient.js';
import { encodeRespCommand } from '../../cluster/respLoad.js';
import { EtcdClient } from './etcdClient.js';
import type { SystemClient } from './killCase.js';

const responseTimeoutMs = 5_000;

export const redisClient: SystemClient = {
  async set(port, key, value) {
    const client = new RespClient(port);
    try {
      await client.command('SET', key, value);
    } finally {
      client.close();
    }
  },
  async openSlowReader(port, keys) {
    // Without a data listener, Node stops reading after a few kilobytes.
    const socket = connect({ host: '127.0.0.1', port });
    socket.on('error', () => {});
    for (const key of keys) socket.write(encodeRespCommand('GET', key));
    return { close: () => void socket.destroy() };
  },
};

export const etcdClient: SystemClient = {
  async set(port, key, value) {
    const client = await EtcdClient.connect(port, responseTimeoutMs);
    try {
      await client.put(key, value, responseTimeoutMs);
    } finally {
      client.close();
    }
  },
  async openSlowReader(port, keys) {
    const client = await EtcdClient.connect(port, responseTimeoutMs);
    for (const key of keys) client.getWithoutReading(key);
    return client;
  },
};
