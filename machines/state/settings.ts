/** The protocol's tunable timeouts and limits, with their defaults and validation. */

/** Timeouts (in ms) and limits of the protocol. See {@link defaultSettings} for the defaults. */
export interface Settings {
  /** The leader's heartbeat interval. */
  readonly heartbeatMs: number;
  /**
   * Whether a leader with nothing to replicate sends fewer heartbeats, to save processor time: one
   * per 45 % of the minimum election timeout, and at least half as many as usual.
   */
  readonly slowIdleHeartbeats?: boolean;
  /**
   * After a commit, the leader waits this long for new entries that can carry the commit index to
   * the followers. If none arrive, it sends a heartbeat.
   */
  readonly commitNoticeMs: number;
  /** The lower bound of the random election timeout (§5.2). */
  readonly electionTimeoutMinMs: number;
  /** The upper bound of the random election timeout. */
  readonly electionTimeoutMaxMs: number;
  /** The lower bound of the random delay before retrying a lost election or pre-vote. */
  readonly retryMinMs: number;
  /** The upper bound of the random delay before retrying a lost election or pre-vote. */
  readonly retryMaxMs: number;
  /** Maximum number of entries in one AppendEntries request. */
  readonly entriesPerMessageMax: number;
  /** Maximum payload bytes in one request. A larger entry is sent alone. */
  readonly bytesPerMessageMax: number;
  /** The maximum number of unacknowledged AppendEntries requests with entries, per follower. */
  readonly messagesInFlightMax: number;
  /** Maximum unacknowledged payload bytes, per follower. */
  readonly bytesInFlightMax: number;
  /**
   * Whether the leader sends entries immediately only to a quorum, and in batches to the other
   * followers. This saves CPU time but has two costs. The other followers apply entries up to one
   * heartbeat later. Also, the failure of a server in the quorum delays commits by
   * `commitNoticeMs`.
   */
  readonly thrifty?: boolean;
  /** Maximum bytes of uncommitted commands. A larger command is accepted if it is the only one. */
  readonly uncommittedBytesMax: number;
  /**
   * A snapshot is taken once this many bytes have been applied since the last snapshot. If the last
   * snapshot is larger than this value, that snapshot's size is the threshold instead. Each entry
   * counts as its payload plus 128 bytes. Replicated machines use a quarter of the snapshot's size,
   * and lower this setting and the next to what their `maxmemory` leaves for the log.
   */
  readonly snapshotAfterBytes: number;
  /** A snapshot is taken once this many entries have been applied since the last snapshot. */
  readonly snapshotAfterEntries: number;
  /** Maximum size of a snapshot chunk sent to a follower. */
  readonly chunkBytesMax: number;
  /** Maximum number of entries kept after compaction, for slow followers. */
  readonly trailingEntriesMax: number;
  /** Maximum total size of the entries kept after compaction. */
  readonly trailingBytesMax: number;
  /**
   * Whether the leader serves reads under a lease, without a heartbeat round. A lease lasts for the
   * shortest minimum election timeout in its quorum, and at most 200 ms. Servers may differ in this
   * setting and in their timeouts.
   */
  readonly leaseReads: boolean;
  /** Maximum drift between monotonic clocks, in percent. Leases are shortened by this much. */
  readonly clockDriftPercentMax: number;
}

/**
 * The longest lease, in ms. It is no setting, because a server that restarts with other settings
 * must know how long a lease that it has granted can last.
 */
export const leaseMsMax = 200;

export const defaultSettings: Settings = {
  heartbeatMs: 50,
  slowIdleHeartbeats: false,
  commitNoticeMs: 10,
  electionTimeoutMinMs: 200,
  electionTimeoutMaxMs: 400,
  retryMinMs: 20,
  retryMaxMs: 120,
  entriesPerMessageMax: 1_024,
  bytesPerMessageMax: 256 * 1_024,
  messagesInFlightMax: 64,
  bytesInFlightMax: 4 * 1_024 * 1_024,
  thrifty: false,
  uncommittedBytesMax: 64 * 1_024 * 1_024,
  snapshotAfterBytes: 64 * 1_024 * 1_024,
  snapshotAfterEntries: 500_000,
  chunkBytesMax: 128 * 1_024,
  trailingEntriesMax: 4_096,
  trailingBytesMax: 8 * 1_024 * 1_024,
  leaseReads: false,
  clockDriftPercentMax: 10,
};

/** Validates settings. Returns a one-line error message, or undefined if they are valid. */
export function settingsFlaw(settings: Settings): string | undefined {
  for (const [name, value] of Object.entries(settings)) {
    if (typeof value !== 'number') continue;
    const isTrailingLimit = name === 'trailingEntriesMax' || name === 'trailingBytesMax';
    const minimum = isTrailingLimit || name === 'clockDriftPercentMax' ? 0 : 1;
    if (!(value >= minimum)) return `${name}: ${value} must be a number of at least ${minimum}`;
  }
  const invertedPair = orderedPairs.find(
    ([lowerSetting, upperSetting]) => settings[lowerSetting] > settings[upperSetting],
  );
  if (invertedPair !== undefined) {
    const [lowerSetting, upperSetting] = invertedPair;
    return (
      `${lowerSetting}: ${settings[lowerSetting]} is more ` +
      `than ${upperSetting}, ${settings[upperSetting]}`
    );
  }
  if (2 * settings.heartbeatMs > settings.electionTimeoutMinMs) {
    return (
      `heartbeatMs: ${settings.heartbeatMs} is more than half of electionTimeoutMinMs, ` +
      `${settings.electionTimeoutMinMs}: one lost heartbeat would trigger an election`
    );
  }
  const { clockDriftPercentMax } = settings;
  return clockDriftPercentMax < 100
    ? undefined
    : `clockDriftPercentMax: ${clockDriftPercentMax} leaves no lease at all`;
}

/** Pairs of settings in which the first must not exceed the second. */
const orderedPairs = [
  ['electionTimeoutMinMs', 'electionTimeoutMaxMs'],
  ['retryMinMs', 'retryMaxMs'],
  ['commitNoticeMs', 'heartbeatMs'],
  ['bytesPerMessageMax', 'bytesInFlightMax'],
] as const;
