/** Limits the work of one list or count query. A client continues with further queries. */
export const scanLimits = {
  /** Each instance costs 1 to examine. */
  workPerScanMax: 10_000,
  /** Parsing this many characters of a state costs 1. */
  parsedLengthPerWork: 200,
  /** The most instances that a query sorts in memory. */
  sortedPerScanMax: 5_000,
} as const;
