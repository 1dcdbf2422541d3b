/** What applying an entry tells the local process. Events are not part of the replicated state. */

export interface StoreEvent {
  readonly type: string;
}
