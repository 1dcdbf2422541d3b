/** The contract suite for `Disk` implementations, built-in or custom, for any test runner. */
import { growingFileTests, partialReadTests, randomAccessTests } from './diskFileFacts.js';
import { errorCodeTests, folderLockTests, wholeFileTests } from './diskFolderFacts.js';
import type { DiskUnderTest } from './diskUnderTest.js';
import { type Runner, registerTests } from './runner.js';

/**
 * Registers one test with `runner` for each guarantee of a {@link Disk}. Every test runs on a fresh
 * disk from `make`.
 */
export function diskContract(make: () => Promise<DiskUnderTest>, runner: Runner): void {
  const end = async (subject: DiskUnderTest): Promise<void> => subject.close?.();
  registerTests(
    runner,
    { make, end },
    {
      'random-access files': randomAccessTests,
      'whole files': wholeFileTests,
      'growing files': growingFileTests,
      'partial reads': partialReadTests,
      'the folder lock': folderLockTests,
      errors: errorCodeTests,
    },
  );
}
