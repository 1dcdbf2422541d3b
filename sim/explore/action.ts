/**
 * The actions of the model, named as in raft.tla. An action is encoded as one number (its name, and
 * the index of a server or message), so that a path can be stored for every state.
 */

/** What each action applies to. The position in this list is the action's code. */
const meanings = {
  /** A server's election timer fires, and it starts a pre-vote. */
  Timeout: 'of a server',
  /** A server crashes and restarts from its durable state. */
  Restart: 'of a server',
  /** A client proposes one entry to a leader. */
  ClientRequest: 'of a server',
  /** A leader sends heartbeats (raft.tla AppendEntries). */
  HeartbeatTimer: 'of a server',
  /** A leader that has not heard from a quorum steps down (thesis §6.2). */
  CheckQuorum: 'of a server',
  /** The oldest pending write becomes durable. */
  Persisted: 'of a server',
  /** A message is delivered. */
  Receive: 'of a message',
  /** A message is delivered, and stays in flight. */
  DuplicateMessage: 'of a message',
  /** A message is dropped. Never delivering it is equivalent; this only frees space for others. */
  DropMessage: 'of a message',
} as const;

export type ActionName = keyof typeof meanings;

const names = Object.keys(meanings) as ActionName[];

/** Upper bound on the index of a server or message. */
const places = 65_536;

/** Encodes an action on the server or in-flight message at `index`. */
export function actionAt(name: ActionName, place: number): number {
  return names.indexOf(name) * places + place;
}

export function nameOf(action: number): ActionName {
  return names[Math.floor(action / places)]!;
}

export function placeOf(action: number): number {
  return action % places;
}

/** Whether the action applies to a message rather than to a server. */
export function isOfMessage(name: ActionName): boolean {
  return meanings[name] === 'of a message';
}
