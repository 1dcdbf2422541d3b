/** The bugs that a playground user can inject. Each id names one of the project's mutants. */

export interface KnownBug {
  readonly id: string;
  readonly name: string;
  /** Tells the user how to provoke a lost write. Absent if the bug loses no write. */
  readonly hint?: string;
}

/** The name of the invariant that the playground challenges the user to violate. */
export const lostWriteLaw = 'Nothing Acknowledged Is Lost';

export const knownBugs: readonly KnownBug[] = [
  {
    id: 'B8',
    name: 'Longest log wins',
    hint:
      'Isolate the leader, and write to it eight times. Once its successor has committed a ' +
      'write, kill that one and a follower. Then end the isolation.',
  },
  {
    id: 'B24',
    name: 'Leader counts unsynced entries',
    hint:
      'Isolate two followers, hang the leader’s disk, and write three times. Cut the power of ' +
      'the other three servers. Then restart the old leader, and end the isolation and the hang. ' +
      'It can take a second try.',
  },
  {
    id: 'B6',
    name: 'Votes count twice',
    hint:
      'Duplicate all messages. Cut two followers off from the other three servers, but not from ' +
      'each other. Then write.',
  },
  {
    id: 'B19',
    name: 'Follower always truncates',
    hint:
      'Write, delay the four messages with that entry by 100 ms, and write again. Step forward ' +
      'until the leader commits both entries, and kill it at once.',
  },
  {
    id: 'B16',
    name: 'Commits entries of old terms',
    hint:
      'This needs messages of one entry each, as in lesson 4. Open that lesson, switch this bug ' +
      'on, and play to the end.',
  },
  { id: 'B36', name: 'Reads skip the majority check' },
];
