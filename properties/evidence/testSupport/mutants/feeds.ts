/** Mutants of feeds of changes: readers that silently miss a change. */

import { feedLaw } from '../searches/cluster/workloads/reading/feeds.js';
import type { Mutant } from './mutant.js';
import { mutant } from './replicated.js';

export const feedMutants: readonly Mutant[] = [
  mutant(
    'feed-ignores-lost-removals',
    'A cursor stays valid although the records of later removals are gone.',
    [feedLaw],
    ['reads/feeds/readFeed.ts', 'since < feed.shards', 'Infinity < feed.shards'],
  ),
  mutant(
    'feed-page-skips-a-version',
    'A full page counts the first change that it leaves out as delivered.',
    [feedLaw],
    [
      'reads/feeds/readFeed.ts',
      'return { changes, until };',
      'return { changes, until: item.version };',
    ],
  ),
].map((it) => ({ ...it, searchSpace: 'cluster/feeds' }));
