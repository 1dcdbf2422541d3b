/** Events that the store emits to the local process as it applies an entry. Not replicated. */

export type StoreEvent = Published | RegistrationUpdated | RegistrationExpired;

export interface Published {
  readonly type: 'published';
  readonly topic: string;
  readonly message: Uint8Array;
  /** The registration ids of the processes that subscribe to the topic or to a matching pattern. */
  readonly recipients: readonly string[];
}

export interface RegistrationUpdated {
  readonly type: 'registrationUpdated';
  readonly id: string;
  readonly sequence: number;
  /** The process has received all messages of the entries before this index. */
  readonly receivedIndex: number;
}

export interface RegistrationExpired {
  readonly type: 'registrationExpired';
  readonly id: string;
}
