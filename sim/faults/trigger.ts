/** Defines fault triggers (the type `Deed`): the server actions that a fault can wait for. */

/** Every trigger, with a description of when a server fires it. */
export const triggerDescriptions = {
  voter: 'it grants a vote',
  elected: 'it wins an election',
  committer: 'it commits as leader',
  answerer: 'it commits a client command as leader',
  deposed: 'it loses leadership',
  starter: 'it has just started',
  writer: 'it writes entries to its disk',
  truncator: 'it truncates a log suffix that its leader does not have',
  brink: 'its sync leaves an entry one server short of a quorum',
  quorum: 'its sync makes an entry durable on a quorum, before the leader knows',
  receiver: 'it receives the first or last chunk of a snapshot',
  snapshotter: 'it commits a snapshot to disk, its own or its leader’s',
  turner: 'its log is about to switch to a new segment',
  remover: 'it has deleted a log segment that a snapshot covers',
} as const;

/** A trigger for a fault: the next server that votes (`voter`), wins (`elected`), and so on. */
export type Deed = keyof typeof triggerDescriptions;

export function isTrigger(target: unknown): target is Deed {
  return typeof target === 'string' && target in triggerDescriptions;
}
