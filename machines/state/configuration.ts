/**
 * Defines cluster membership, including joint configurations (§6), and encodes it for the log.
 *
 * Normally only `members` is set. During a change `outgoing` holds the old members, and every
 * decision needs a majority of each set.
 */
import type { ServerId } from './entry.js';

export interface Member {
  readonly id: ServerId;
  /** The random id of the server's data folder; empty until the server has reported it. */
  readonly storeId: string;
  /** The address that peers connect to, for example `127.0.0.1:7101`. */
  readonly address: string;
  /** A learner receives the log and does not vote (thesis §4.2.1). */
  readonly role: 'voter' | 'learner';
}

/** The fields of a configuration that record current and past membership changes. */
export interface ChangeRecord {
  /** The target voter ids of the membership change in progress, so a new leader can resume it. */
  readonly wanted: readonly ServerId[];
  /** The ids of removed servers. Ids are never reused, so a new server inherits no old votes. */
  readonly retired: readonly ServerId[];
  /** The feature level that every member must support; 1 until the first membership change. */
  readonly level: number;
  /**
   * The bootstrap fingerprint, which identifies the cluster's initial members. Servers that join
   * later learn it from here. It is empty until the first membership change.
   */
  readonly founding: string;
}

export interface Configuration extends ChangeRecord {
  /** Index of the entry that holds this configuration; 0 if there is none. */
  readonly index: number;
  readonly members: readonly Member[];
  /** The old members of a joint configuration; otherwise empty. */
  readonly outgoing: readonly Member[];
  /** The voter ids that quorums are computed from: one list, or two in a joint configuration. */
  readonly voters: readonly (readonly ServerId[])[];
}

const noChanges: ChangeRecord = { wanted: [], retired: [], level: 1, founding: '' };

export function configuration(
  index: number,
  members: readonly Member[],
  outgoing: readonly Member[] = [],
  changes: Partial<ChangeRecord> = {},
): Configuration {
  const memberSets = outgoing.length === 0 ? [members] : [members, outgoing];
  const voters = memberSets.map((memberSet) =>
    memberSet.filter((member) => member.role === 'voter').map((member) => member.id),
  );
  return { index, members, outgoing, voters, ...noChanges, ...changes };
}

/** The empty configuration of a server that has not been bootstrapped. */
export const noConfiguration = configuration(0, []);

/** Returns the ids of all voters and learners, including outgoing members, without duplicates. */
export function serversOf(config: Configuration): readonly ServerId[] {
  return [...new Set([...config.members, ...config.outgoing].map((member) => member.id))];
}

/** The serialized fields of a configuration. The log entry supplies `index`. */
export type ConfigurationContent = Pick<Configuration, 'members' | 'outgoing'> &
  Partial<ChangeRecord>;

/** Whether the members have ever changed. Only then does the log know their current addresses. */
export function hasChangedMembers({ level }: Pick<Configuration, 'level'>): boolean {
  return level > noChanges.level;
}

/**
 * Encodes a configuration entry. JSON is used because these entries are rare and small, and
 * readable text helps with debugging. Until the first membership change, only `members` and
 * `outgoing` are written. This preserves the format of the first release.
 */
export function encodeConfiguration(config: ConfigurationContent): Uint8Array {
  const { members, outgoing, wanted, retired, level = noChanges.level, founding } = config;
  const changes = hasChangedMembers({ level }) ? { wanted, retired, level, founding } : {};
  return new TextEncoder().encode(JSON.stringify({ members, outgoing, ...changes }));
}

/**
 * Decodes what {@link encodeConfiguration} wrote. `index` is the index of the log entry that holds
 * `bytes`.
 */
export function decodeConfiguration(index: number, bytes: Uint8Array): Configuration {
  const content = JSON.parse(new TextDecoder().decode(bytes)) as ConfigurationContent;
  const { members, outgoing, wanted, retired, level, founding } = { ...noChanges, ...content };
  return configuration(index, members, outgoing, { wanted, retired, level, founding });
}
