/** The public types of a feed of changes. */
import type { InstanceCondition } from '../../platform/operations/admin/actorAdmin.js';

/** The options of `changes`. */
export interface FeedOptions<Name extends string = string> {
  /** A machine that the option `feeds` of `replicate` names. */
  readonly machine: Name;
  /** The `cursor` of the last page that was processed. Without it, all instances come first. */
  readonly cursor?: string | undefined;
  /** The number of changes at which a page ends, from 1 to 1,000. Default: 100. */
  readonly limit?: number | undefined;
  /** Ends the iteration, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The latest state of an instance, or its removal. */
export type FeedChange<S> = {
  /** Identifies the key, also after its erasure. It has 40 hexadecimal digits. */
  readonly keyHash: string;
  /** Rises with each change of the key, also across its removal. */
  readonly version: number;
} & (
  | {
      /** An `expired` instance was removed after its retention, and has its final state here. */
      readonly type: 'changed' | 'expired';
      readonly key: string;
      readonly snapshot: S;
      readonly condition: InstanceCondition;
      /** The version of the machines that has stored the state. */
      readonly machinesVersion: number;
    }
  | { readonly type: 'forgotten'; readonly key: string; readonly snapshot?: undefined }
  | { readonly type: 'erased'; readonly key?: undefined; readonly snapshot?: undefined }
);

/** A page of a feed of changes. */
export interface FeedPage<S> {
  /** Apply them in this order. The list may be empty. */
  readonly changes: readonly FeedChange<S>[];
  /** Continues the feed after this page. */
  readonly cursor: string;
  /** Whether the reader has caught up: no shard had further changes when it was last read. */
  readonly isCurrent: boolean;
}
