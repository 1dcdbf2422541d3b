/** Names the kill test's independent random streams. The ids differ from those in sim/random.ts. */
export const randomStreams = {
  quiet: 100,
  follower: 101,
  key: 102,
  server: 103,
  victim: 104,
  slots: 105,
  account: 106,
  soak: 107,
} as const;
