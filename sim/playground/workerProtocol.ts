/** The messages between the page and its workers. */
import type { Recording, Scenario } from './recording.js';

export type WorkerRequest =
  /** Validates and runs a schedule file. */
  | { readonly type: 'record'; readonly file: string; readonly bug: string | undefined }
  /** Tries the cases from `first` on, until one loses a write or `count` have been tried. */
  | {
      readonly type: 'search';
      readonly bug: string | undefined;
      readonly first: number;
      readonly count: number;
    };

export type WorkerResponse =
  | { readonly type: 'recorded'; readonly recording: Recording }
  | { readonly type: 'failed'; readonly reason: string }
  /** Progress of a search. `tried` counts from case 0. */
  | { readonly type: 'searching' | 'shrinking' | 'notFound'; readonly tried: number }
  /** `partsBefore` is the number of faults and requests before shrinking. */
  | { readonly type: 'found'; readonly scenario: Scenario; readonly partsBefore: number };
