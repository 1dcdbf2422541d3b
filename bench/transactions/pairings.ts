/** What is measured of transactions, and against what. */
import { type GrpcOperation, openGrpcLoad } from '../cluster/grpcLoad.js';
import { concatenate, putAllRequest, rangeToRequest } from '../cluster/grpcMessage.js';
import type { Load } from '../cluster/load.js';
import {
  encodeRespCommand,
  okReplyBytes,
  openRespLoad,
  type RespOperation,
  respOperations,
  valueReplyBytes,
} from '../cluster/respLoad.js';
import { benchKeys, benchValue, valueBytes } from '../cluster/workload.js';
import type { CrossGroupKeys } from './keysOfGroups.js';

/** A transactional workload, and the baseline that it is compared with. */
export interface Comparison {
  readonly name: string;
  readonly baselineName: string;
  /** Regression threshold for the throughput relative to the baseline. */
  readonly ratioMin: number;
  open(port: number): Promise<Load>;
  openBaseline(ports: { readonly raftchart: number; readonly etcd: number }): Promise<Load>;
}

const outstanding = 64;
const connections = 8;

/** Returns the comparisons in the order in which they are measured. */
export function comparisons(keys: CrossGroupKeys): readonly Comparison[] {
  return [twoGroupWrites(keys), threeGroupReads(keys), singleGroupExec];
}

const respLoadOf = (operation: RespOperation) => (port: number) =>
  openRespLoad(operation, { port, connections, outstanding });
const etcdLoadOf = (operation: GrpcOperation) => (ports: { readonly etcd: number }) =>
  openGrpcLoad(operation, ports.etcd, connections, outstanding);

function twoGroupWrites(keys: CrossGroupKeys): Comparison {
  return {
    name: 'MSET over two groups',
    baselineName: 'etcd, a transaction of two puts',
    ratioMin: 1.2,
    open: respLoadOf({
      name: 'MSET',
      encode: (key) =>
        encodeRespCommand(
          'MSET',
          ...keys.acrossGroups(key, 2).flatMap((groupKey) => [groupKey, benchValue]),
        ),
      replyBytes: okReplyBytes,
    }),
    openBaseline: etcdLoadOf({
      name: 'transaction',
      method: 'Txn',
      encode: (key) => putAllRequest([key, nextKey(key, 1)], benchValue),
      responseBytesMin: 0,
    }),
  };
}

function threeGroupReads(keys: CrossGroupKeys): Comparison {
  return {
    name: 'MGET over three groups',
    baselineName: 'etcd, a range of three keys',
    ratioMin: 1.3,
    open: respLoadOf({
      name: 'MGET',
      encode: (key) => encodeRespCommand('MGET', ...keys.acrossGroups(key, 3)),
      replyBytes: '*3\r\n'.length + 3 * valueReplyBytes,
    }),
    openBaseline: etcdLoadOf({
      name: 'range',
      method: 'Range',
      encode: (key) => rangeToRequest(key, nextKey(key, 3)),
      // The last keys have fewer than two successors.
      responseBytesMin: valueBytes,
    }),
  };
}

const singleGroupExec: Comparison = {
  name: 'EXEC within one group',
  baselineName: 'SET',
  ratioMin: 0.7,
  open: respLoadOf({
    name: 'EXEC',
    encode: (key) =>
      concatenate([
        encodeRespCommand('MULTI'),
        respOperations.set.encode(key),
        encodeRespCommand('EXEC'),
      ]),
    commands: 3,
    replyBytes: '*1\r\n'.length + okReplyBytes,
  }),
  openBaseline: ({ raftchart: own }) => respLoadOf(respOperations.set)(own),
};

/** Returns the key `distance` positions later, or a string above all keys if there is none. */
function nextKey(key: string, distance: number): string {
  return benchKeys[benchKeys.indexOf(key) + distance] ?? key.replace('key:0', 'key:1');
}
