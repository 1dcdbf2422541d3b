/** Mutants of feeds of changes: readers that silently miss a change. */

import { connectedReaderLaw, feedLaw } from '../searches/cluster/workloads/reading/feeds.js';
import type { Mutant } from './mutant.js';
import { mutant } from './replicated.js';

const tableMutants = [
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
      'item.version > until) return until;',
      'item.version > until) return item.version;',
    ],
  ),
].map((it) => ({ ...it, searchSpace: 'cluster/feeds' }));

const retentionMutants = [
  mutant(
    'feed-ignores-its-readers',
    'A leader drops the removals that a connected reader has yet to read.',
    [connectedReaderLaw],
    ['leader/feedRetention.ts', 'Math.min(revision, since', 'Math.max(revision, since'],
  ),
  mutant(
    'feed-waits-for-stuck-reader',
    'The lease of a reader never ends.',
    [connectedReaderLaw],
    ['leader/feedRetention.ts', 'endMs <= nowMs', 'endMs <= -nowMs'],
  ),
].map((it) => ({ ...it, searchSpace: 'cluster/feedReaders' }));

export const feedMutants: readonly Mutant[] = [...tableMutants, ...retentionMutants];
