/** The parsed options of the `raftchart mapreduce` subcommands. */
import type { Address } from '../../actors/transport/address.js';
import type { Parameters } from '../../services/mapReduce/job/app.js';
import type { ProtectionOptions } from '../cluster/config/securityOptions.js';

/** A running cluster's addresses and the client's credentials. */
export interface JobClusterOptions extends Omit<ProtectionOptions, 'tlsClientCa'> {
  readonly cluster: readonly Address[];
  readonly clusterName: string;
  readonly password?: string;
}

export interface MapReduceRunOptions extends Omit<JobClusterOptions, 'cluster'> {
  readonly cluster?: readonly Address[];
  readonly app: string;
  readonly set: Parameters;
  readonly reduce: number;
  /** The number of worker processes. Default: one per processor, or 0 if a cluster is given. */
  readonly workers?: number;
  readonly out: string;
  readonly splitBytes?: number;
  readonly taskTimeoutMs?: number;
  readonly taskLimitMs?: number;
  readonly attempts?: number;
  readonly skip?: boolean;
  readonly separator?: string;
  readonly encoding?: string;
  readonly memoryBytes: number;
}

export interface MapReduceWorkerOptions extends JobClusterOptions {
  readonly workers: number;
  readonly memoryBytes: number;
}

export interface StreamOptions {
  readonly app: string;
  readonly set: Parameters;
  /** The encoding of a mapper's input. */
  readonly encoding?: string;
  /** The text that a reducer prints between a key and its value. */
  readonly separator?: string;
}
