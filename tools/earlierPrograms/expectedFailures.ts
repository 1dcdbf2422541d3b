/**
 * The programs of the previous release that fail with this one, each with its upgrade step in the
 * changelog. Any other failure is a break. Empty the list when `previousRelease` changes.
 */

export interface ExpectedFailure {
  /** A quotation from the changelog of this release, which identifies the upgrade step. */
  readonly step: string;
  /** The name of each program, or a start of it that is unique. */
  readonly programs: readonly string[];
}

export const expectedFailures: readonly ExpectedFailure[] = [];
