/** The contract suite for `Disk` implementations, built-in or custom, for any test runner. */
import { fileFacts, growingFacts, readingFacts } from './diskFileFacts.js';
import { claimFacts, errorFacts, folderFacts } from './diskFolderFacts.js';
import type { DiskUnderTest } from './diskUnderTest.js';
import { type Runner, registerFacts } from './runner.js';

/**
 * Registers one test with `runner` for each guarantee of a {@link Disk}. Every test runs on a fresh
 * disk from `make`.
 */
export function diskContract(make: () => Promise<DiskUnderTest>, runner: Runner): void {
  const end = async (under: DiskUnderTest): Promise<void> => under.close?.();
  registerFacts(
    runner,
    { make, end },
    {
      'random-access files': fileFacts,
      'whole files': folderFacts,
      'growing files': growingFacts,
      'partial reads': readingFacts,
      'the folder lock': claimFacts,
      errors: errorFacts,
    },
  );
}
