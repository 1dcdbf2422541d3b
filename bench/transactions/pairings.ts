/** What is measured of transactions, and against what. */
import { type GrpcOperation, openGrpcLoad } from '../cluster/grpcLoad.js';
import { concatenate, putAllRequest, rangeToRequest } from '../cluster/grpcMessage.js';
import type { Load } from '../cluster/load.js';
import {
  encodeCommand,
  okReplyBytes,
  openRespLoad,
  operations,
  type RespOperation,
  valueReplyBytes,
} from '../cluster/respLoad.js';
import { allKeys, value, valueBytes } from '../cluster/workload.js';
import type { KeysOfGroups } from './keysOfGroups.js';

/** A transactional workload, and the baseline that it is compared with. */
export interface Pairing {
  readonly name: string;
  readonly rivalName: string;
  /** Regression threshold for the throughput relative to the baseline. */
  readonly ratioMin: number;
  open(port: number): Promise<Load>;
  openRival(ports: { readonly own: number; readonly etcd: number }): Promise<Load>;
}

const outstanding = 64;
const connections = 8;

/** Returns the comparisons in the order in which they are measured. */
export function pairings(keys: KeysOfGroups): readonly Pairing[] {
  return [writesOfTwo(keys), readsOfThree(keys), execOfOne];
}

const open = (operation: RespOperation) => (port: number) =>
  openRespLoad(operation, { port, connections, outstanding });
const openEtcd = (operation: GrpcOperation) => (ports: { readonly etcd: number }) =>
  openGrpcLoad(operation, ports.etcd, connections, outstanding);

function writesOfTwo(keys: KeysOfGroups): Pairing {
  return {
    name: 'MSET over two groups',
    rivalName: 'etcd, a transaction of two puts',
    ratioMin: 1.2,
    open: open({
      name: 'MSET',
      encode: (key) => encodeCommand('MSET', ...keys.spread(key, 2).flatMap((one) => [one, value])),
      replyBytes: okReplyBytes,
    }),
    openRival: openEtcd({
      name: 'transaction',
      method: 'Txn',
      encode: (key) => putAllRequest([key, nextKey(key, 1)], value),
      answerBytesMin: 0,
    }),
  };
}

function readsOfThree(keys: KeysOfGroups): Pairing {
  return {
    name: 'MGET over three groups',
    rivalName: 'etcd, a range of three keys',
    ratioMin: 1.3,
    open: open({
      name: 'MGET',
      encode: (key) => encodeCommand('MGET', ...keys.spread(key, 3)),
      replyBytes: '*3\r\n'.length + 3 * valueReplyBytes,
    }),
    openRival: openEtcd({
      name: 'range',
      method: 'Range',
      encode: (key) => rangeToRequest(key, nextKey(key, 3)),
      // The last keys have fewer than two successors.
      answerBytesMin: valueBytes,
    }),
  };
}

const execOfOne: Pairing = {
  name: 'EXEC within one group',
  rivalName: 'SET',
  ratioMin: 0.7,
  open: open({
    name: 'EXEC',
    encode: (key) =>
      concatenate([encodeCommand('MULTI'), operations.set.encode(key), encodeCommand('EXEC')]),
    commands: 3,
    replyBytes: '*1\r\n'.length + okReplyBytes,
  }),
  openRival: ({ own }) => open(operations.set)(own),
};

/** Returns the key `distance` positions later, or a string above all keys if there is none. */
function nextKey(key: string, places: number): string {
  return allKeys[allKeys.indexOf(key) + places] ?? key.replace('key:0', 'key:1');
}
