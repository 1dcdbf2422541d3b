/** The messages between the page and its workers. */
import type { Recording, Scenario } from './recording.js';

export type WorkerRequest =
  /** Validates and runs a schedule file. */
  | { readonly type: 'record'; readonly file: string; readonly bug: string | undefined }
  /** Searches for a lost write in up to `count` generated schedules, starting at number `first`. */
  | {
      readonly type: 'search';
      readonly bug: string | undefined;
      readonly first: number;
      readonly count: number;
    };

export type WorkerResponse =
  | { readonly type: 'recorded'; readonly recording: Recording }
  | { readonly type: 'failed'; readonly reason: string }
  /** The progress of a search. `tried` includes the schedules of earlier requests. */
  | { readonly type: 'searching' | 'shrinking' | 'notFound'; readonly tried: number }
  /** A failing scenario. `partsBefore` is its number of faults and requests before shrinking. */
  | { readonly type: 'found'; readonly scenario: Scenario; readonly partsBefore: number };
