/** What makes the death of a leader harder, for raftchart and for what it is compared with. */
import type { EtcdOptions } from '../../cluster/etcdServers.js';
import type { KillableServers } from '../killableServers.js';

export interface KillCase {
  /** What is the matter, in a line. */
  readonly what: string;
  /** The address of a module that Node runs first in each server of raftchart. */
  readonly preload?: URL;
  /** Begins what goes on beside the load. */
  readonly beside?: (site: BesideSite) => Promise<Beside>;
  /** How etcd gets the same, as far as it can. */
  readonly etcd: () => EtcdShare;
}

/** How etcd is run. */
export interface EtcdShare extends EtcdOptions {
  /** Why it runs without any of the difficulty, if it does. */
  readonly without?: string;
  /** Whether a comparison would then say nothing. */
  readonly isUnfair?: boolean;
}

/** The cluster that something goes on beside, and a way to it. */
export interface BesideSite {
  readonly cluster: KillableServers;
  readonly client: SystemClient;
  /** For the logs of processes. */
  readonly folder: string;
}

/** How the servers of a system are written to and asked, one by one. */
export interface SystemClient {
  /** Writes once through the server at `port`; rejects where that failed, or may have. */
  set(port: number, key: string, value: string): Promise<void>;
  /** Asks the server at `port` for each of `keys`, and reads nothing until it is closed. */
  ignoreAnswers(port: number, keys: readonly string[]): Promise<{ close(): void }>;
}

export interface Beside {
  /** What it has written, to be read at the end. */
  readonly keys: readonly string[];
  /** Answers when it has ended. */
  stop(): Promise<void>;
  /** A line for each value that is not what it has to be. */
  verify(values: ReadonlyMap<string, string>): readonly string[];
}
