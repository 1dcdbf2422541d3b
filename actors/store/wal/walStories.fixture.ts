/** What is done to stores that are ended at every operation of their disk. */
import type { WalLimits } from './walLimits.js';

/** What is done to a store, one after the other, each when the one before was answered. */
export type Act =
  | { do: 'append'; from: number; to: number; term: number }
  | { do: 'snapshot'; index: number }
  /** A snapshot that comes from a leader, and the log that begins anew behind it. */
  | { do: 'install'; index: number; term: number }
  | { do: 'meet' }
  | { do: 'compact'; index: number };

/** What is done to a store with such segments. */
export interface Story {
  readonly limits: WalLimits;
  readonly acts: readonly Act[];
}

const long: readonly Act[] = [
  { do: 'append', from: 1, to: 9, term: 1 },
  { do: 'meet' },
  { do: 'append', from: 7, to: 12, term: 2 }, //   7 to 9 are replaced
  { do: 'snapshot', index: 8 },
  { do: 'compact', index: 6 }, //                  what follows 6 is kept for others
  { do: 'append', from: 13, to: 18, term: 2 },
  { do: 'append', from: 16, to: 17, term: 3 },
  { do: 'install', index: 30, term: 4 }, //        nothing of the log remains
  { do: 'append', from: 31, to: 38, term: 4 },
  { do: 'compact', index: 30 },
  { do: 'snapshot', index: 36 },
  { do: 'append', from: 38, to: 45, term: 5 },
  { do: 'compact', index: 36 }, //                 the second generation
  { do: 'append', from: 44, to: 50, term: 6 },
  { do: 'install', index: 47, term: 7 }, //        another 47 than in the log
  { do: 'append', from: 48, to: 56, term: 7 },
  { do: 'snapshot', index: 54 },
  { do: 'compact', index: 54 },
  { do: 'append', from: 57, to: 60, term: 7 },
];

/** The same in short, for segments of which there are many. */
const short: readonly Act[] = [
  { do: 'append', from: 1, to: 3, term: 1 },
  { do: 'meet' },
  { do: 'append', from: 3, to: 4, term: 2 },
  { do: 'snapshot', index: 3 },
  { do: 'compact', index: 2 },
  { do: 'install', index: 6, term: 3 },
  { do: 'append', from: 7, to: 9, term: 3 },
  { do: 'compact', index: 6 },
  { do: 'snapshot', index: 8 },
  { do: 'append', from: 9, to: 11, term: 4 },
  { do: 'compact', index: 8 },
  { do: 'install', index: 10, term: 5 },
  { do: 'append', from: 11, to: 11, term: 5 },
  { do: 'compact', index: 10 },
  { do: 'append', from: 12, to: 12, term: 5 },
];

/** By what the segments are. */
export const stories: Readonly<Record<string, Story>> = {
  'small segments': {
    limits: { segmentBytes: 2048, segmentRecordsMax: Number.POSITIVE_INFINITY },
    acts: long,
  },
  'one-record segments': { limits: { segmentBytes: 2048, segmentRecordsMax: 1 }, acts: short },
};
