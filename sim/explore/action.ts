/**
 * Defines the actions of the model checker, named as in raft.tla. An action's name and the index of
 * its server or message are encoded as one number, so that a path can be stored for every state.
 */

/**
 * Maps each action to what it applies to: a server or a message. The key order defines the numeric
 * action codes.
 */
const actionTargets = {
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
  /** A message is delivered, and a copy stays in flight so that it can be delivered again. */
  DuplicateMessage: 'of a message',
  /**
   * A message is dropped. Dropping is equivalent to never delivering the message, except that a
   * dropped message no longer counts against the bound on messages in flight.
   */
  DropMessage: 'of a message',
} as const;

export type ActionName = keyof typeof actionTargets;

const actionNames = Object.keys(actionTargets) as ActionName[];

const indexesPerAction = 65_536;

/** Encodes an action on the server or in-flight message at `index`. */
export function encodeAction(name: ActionName, index: number): number {
  return actionNames.indexOf(name) * indexesPerAction + index;
}

export function actionNameOf(action: number): ActionName {
  return actionNames[Math.floor(action / indexesPerAction)]!;
}

export function actionIndexOf(action: number): number {
  return action % indexesPerAction;
}

export function isMessageAction(name: ActionName): boolean {
  return actionTargets[name] === 'of a message';
}
