/** Defines a case: an adverse condition under which raftchart's and etcd's leaders are killed. */
import type { EtcdOptions } from '../../harness/etcdCluster.js';
import type { ProcessCluster } from '../../harness/processCluster.js';

export interface KillCase {
  /** One line for the help and the output. */
  readonly description: string;
  /** A module that Node preloads in each raftchart server. */
  readonly preload?: URL;
  readonly startBackground?: (context: BackgroundContext) => Promise<BackgroundLoad>;
  /** Returns how to run etcd under the same condition, as far as possible. */
  readonly etcd: () => EtcdSetup;
}

export interface EtcdSetup extends EtcdOptions {
  /** If set, etcd runs without the condition, for this reason. */
  readonly unsupportedReason?: string;
  /** Whether that makes the comparison meaningless. */
  readonly isUnfair?: boolean;
}

export interface BackgroundContext {
  readonly cluster: ProcessCluster;
  readonly client: SystemClient;
  /** For process logs. */
  readonly folder: string;
}

/** Sends requests to one server of raftchart or etcd. */
export interface SystemClient {
  /** Writes once through the server at `port`. Rejects on failure or an unknown outcome. */
  set(port: number, key: string, value: string): Promise<void>;
  /** Requests each of `keys` from the server at `port`, and never reads the responses. */
  openSlowReader(port: number, keys: readonly string[]): Promise<{ close(): void }>;
}

export interface BackgroundLoad {
  /** The keys that the load wrote, which are read at the end. */
  readonly keys: readonly string[];
  readonly stop: () => Promise<void>;
  /** Returns a line for each wrong value. */
  verify(values: ReadonlyMap<string, string>): readonly string[];
}
