/** Events that applying an entry reports to the local process. They are not replicated state. */

export type StoreEvent = Published | RegistrationUpdated | RegistrationExpired;

export interface Published {
  readonly type: 'published';
  readonly topic: string;
  readonly message: Uint8Array;
  /** The registrations that have subscribed to the topic, or to a pattern that matches it. */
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
