/**
 * Ids that give each kind of random choice in the kill test its own sequence of numbers from
 * `draw`. They differ from the ids in sim/random.ts.
 */
export const randomStreams = {
  quiet: 100,
  follower: 101,
  key: 102,
  server: 103,
  victim: 104,
  slots: 105,
  account: 106,
} as const;
