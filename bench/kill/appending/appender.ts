/**
 * The interface through which workers append, and a base class for clients that fail over to
 * another server after any error and never resend.
 */

/**
 * The outcome of an append. *Done*: applied exactly once; `length` is the value's new length, if
 * the client reports it. *Not done*: never takes effect. *Unknown*: takes effect at most once.
 */
export type AppendOutcome =
  | { readonly type: 'done'; readonly length?: number }
  | { readonly type: 'notDone' | 'unknown'; readonly reason: string };

/** A client of the cluster that performs one append at a time. */
export interface Appender {
  /** Resolves with true when an append can be sent, or with false once the appender is closed. */
  whenReady(): Promise<boolean>;
  /** Appends `text` to the value of `key`. Always resolves. */
  append(key: string, text: string): Promise<AppendOutcome>;
  /** An append in flight ends as *unknown*. */
  close(): void;
}
