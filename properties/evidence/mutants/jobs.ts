/** Mutants of MapReduce jobs. `mapReduceMutants.all.test.ts` has more, on fixed schedules. */
import type { Mutant } from './mutant.js';
import { replaceIn } from './sourceReplacement.js';

export const jobMutants: readonly Mutant[] = [
  {
    id: 'task-counted-twice',
    bug: 'A late attempt of a finished task counts again.',
    breaks: ['Jobs Match One Program'],
    searchSpace: 'mapreduce',
    text: replaceIn(
      'services/mapReduce/job/jobTasks.ts',
      '(attempt) => attempt.task !== task',
      '(attempt) => attempt.token !== token',
    ),
  },
];
