/**
 * The kinds of transaction anomalies, with the names from Adya's classification. The first four
 * concern a single read. The others are cycles in the dependency graph.
 */
export type AnomalyName =
  /** A transaction's read contradicts its own earlier reads or appends. */
  | 'internal inconsistency'
  /** A transaction read a value that an aborted transaction wrote (G1a). */
  | 'aborted read'
  /** A transaction read only some of another's appends to one key (G1b). */
  | 'intermediate read'
  /** Two reads of a list disagree on its order, or one contains a value that was never appended. */
  | 'incompatible order'
  /** Appends of two transactions are interleaved (G0). */
  | 'dirty write'
  /** Transactions read each other's writes (G1c). */
  | 'circular information flow'
  /** Two transactions read the same version of a key, and both wrote to it. */
  | 'lost update'
  /** A transaction saw some of another's writes but not the rest (G-single). */
  | 'read skew'
  /** Each of two transactions read a key that the other then changed (G2). */
  | 'write skew'
  /** Two transactions saw independent writes in opposite orders. */
  | 'long fork'
  /**
   * Any other cycle with anti-dependencies (G2). In an anti-dependency, a transaction missed a
   * write of the next transaction in the cycle.
   */
  | 'anti-dependency cycle'
  /** The history is serializable, but a transaction missed a write that had already completed. */
  | 'stale read'
  /** The history is serializable, but only in an order that contradicts real time. */
  | 'order against time';

/** The kind of dependency by which one transaction precedes another. */
export type DependencyKind =
  /** Write dependency (ww): the other transaction appended after this one. */
  | 'written over'
  /** Read dependency (wr): the other transaction read this one's append. */
  | 'read'
  /** Anti-dependency (rw): the other transaction appended a value that this one did not see. */
  | 'not seen'
  /** Real-time order: the other transaction began after this one ended. */
  | 'time';

/** One edge of a dependency cycle: a transaction, and why it precedes the next one in the cycle. */
export interface WitnessStep {
  readonly transaction: number;
  readonly why: DependencyKind;
  readonly key?: string;
}

export type TransactionVerdict =
  | { readonly verdict: 'strictlySerializable' }
  | {
      readonly verdict: 'violated';
      readonly anomaly: AnomalyName;
      /** A one-line description of the anomaly. */
      readonly explanation: string;
      /** A shortest dependency cycle, as evidence. The last transaction precedes the first. */
      readonly witness: readonly WitnessStep[];
    };
