/** The known bugs that the playground offers. Each id names a mutant of `properties/mutants`. */

export interface KnownBug {
  readonly id: string;
  readonly name: string;
  /** Tells the user how to provoke a lost write. Absent if the bug loses no write. */
  readonly hint?: string;
}

/** The invariant that the challenge asks to violate. */
export const lostWriteLaw = 'Nothing Acknowledged Is Lost';

export const knownBugs: readonly KnownBug[] = [
  {
    id: 'B8',
    name: 'Longest log wins',
    hint: 'Isolate the leader and write to it often. Let its successor commit, then kill that one.',
  },
  {
    id: 'B24',
    name: 'Leader counts unsynced entries',
    hint: 'Commit with a bare majority while the leader’s disk hangs. Cut that majority’s power.',
  },
  {
    id: 'B6',
    name: 'Votes count twice',
    hint: 'Cut off two servers that lack a write, and duplicate all messages.',
  },
  {
    id: 'B19',
    name: 'Follower always truncates',
    hint: 'Duplicate all messages, write several times, and kill the leader just as it commits.',
  },
  {
    id: 'B16',
    name: 'Commits entries of old terms',
    hint: 'Follow Figure 8, and isolate the leaders instead of killing them.',
  },
  { id: 'B36', name: 'Reads skip the majority check' },
];
