/** Workloads for the test that crashes a store at every disk operation. */
import type { WalLimits } from './walLimits.js';

/** One step of a workload. Each step starts when the previous one has completed. */
export type WorkloadStep =
  | { do: 'append'; from: number; to: number; term: number }
  | { do: 'snapshot'; index: number }
  /** Installs a snapshot from a leader and resets the log to it. */
  | { do: 'install'; index: number; term: number }
  | { do: 'meet' }
  | { do: 'compact'; index: number };

/** A sequence of steps, and the segment limits to run it with. */
export interface Workload {
  readonly limits: WalLimits;
  readonly steps: readonly WorkloadStep[];
}

const longWorkload: readonly WorkloadStep[] = [
  { do: 'append', from: 1, to: 9, term: 1 },
  { do: 'meet' },
  { do: 'append', from: 7, to: 12, term: 2 }, // overwrites 7 to 9
  { do: 'snapshot', index: 8 },
  { do: 'compact', index: 6 }, // keeps the entries after 6 for followers
  { do: 'append', from: 13, to: 18, term: 2 },
  { do: 'append', from: 16, to: 17, term: 3 },
  { do: 'install', index: 30, term: 4 }, // discards the whole log
  { do: 'append', from: 31, to: 38, term: 4 },
  { do: 'compact', index: 30 },
  { do: 'snapshot', index: 36 },
  { do: 'append', from: 38, to: 45, term: 5 },
  { do: 'compact', index: 36 }, // compacts a second time
  { do: 'append', from: 44, to: 50, term: 6 },
  { do: 'install', index: 47, term: 7 }, // conflicts with entry 47 of the log
  { do: 'append', from: 48, to: 56, term: 7 },
  { do: 'snapshot', index: 54 },
  { do: 'compact', index: 54 },
  { do: 'append', from: 57, to: 60, term: 7 },
];

/** A shorter workload, for limits that produce many segments. */
const shortWorkload: readonly WorkloadStep[] = [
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

/** The workloads, keyed by a description of their segments. */
export const workloads: Readonly<Record<string, Workload>> = {
  'small segments': {
    limits: { segmentBytes: 2048, segmentRecordsMax: Number.POSITIVE_INFINITY },
    steps: longWorkload,
  },
  'one-record segments': {
    limits: { segmentBytes: 2048, segmentRecordsMax: 1 },
    steps: shortWorkload,
  },
};
