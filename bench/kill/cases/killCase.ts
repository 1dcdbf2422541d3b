/**
 * Defines a case: an adverse condition under which the leaders of raftchart and etcd are killed.
 */
import type { EtcdOptions } from '../../cluster/etcdServers.js';
import type { KillableServers } from '../killableServers.js';

export interface KillCase {
  /** One line for the help and the output. */
  readonly what: string;
  /** A module that Node preloads in each raftchart server. */
  readonly preload?: URL;
  /** Starts the background load. */
  readonly beside?: (site: BesideSite) => Promise<Beside>;
  /** Returns how to run etcd under the same condition, as far as possible. */
  readonly etcd: () => EtcdShare;
}

export interface EtcdShare extends EtcdOptions {
  /** If set, etcd runs without the condition, for this reason. */
  readonly without?: string;
  /** Whether that makes the comparison meaningless. */
  readonly isUnfair?: boolean;
}

export interface BesideSite {
  readonly cluster: KillableServers;
  readonly client: SystemClient;
  /** For process logs. */
  readonly folder: string;
}

/** Sends requests to one server of raftchart or etcd. */
export interface SystemClient {
  /**
   * Writes once through the server at `port`. Rejects if the write failed or its outcome is
   * unknown.
   */
  set(port: number, key: string, value: string): Promise<void>;
  /** Requests each of `keys` from the server at `port`, and never reads the responses. */
  ignoreAnswers(port: number, keys: readonly string[]): Promise<{ close(): void }>;
}

export interface Beside {
  /** The keys that the load wrote, which are read at the end. */
  readonly keys: readonly string[];
  stop(): Promise<void>;
  /** Returns a line for each wrong value. */
  verify(values: ReadonlyMap<string, string>): readonly string[];
}
