/** The status report of a key-value server. */
import type { Status } from '../../../../actors/observing/status.js';
import type { ServerId } from '../../../../machines/state/entry.js';

/** The reply of RAFTCHART STATUS: the Raft `Status` plus the service's own fields. */
export interface KvReport extends Omit<Status, 'leaderId' | 'transferTo'> {
  readonly leaderId: ServerId | null;
  readonly transferTo: ServerId | null;
  /** Why the latest snapshot failed, or null. */
  readonly snapshotError: string | null;
  /** Present while a snapshot that RAFTCHART SNAPSHOT started is being written. */
  readonly isSnapshotPending?: true;
  /** Memory used by the data and its limit, in bytes. A limit of 0 means none. */
  readonly dataBytes: number;
  readonly dataBytesMax: number;
  /** The servers over their memory limit. If there are any, writes that add data are rejected. */
  readonly fullServers: readonly ServerId[];
  readonly keys: number;
  readonly expires: number;
  /** A report for each group, if there are several. The other fields describe the first group. */
  readonly groups?: Readonly<Record<string, KvReport>>;
}
