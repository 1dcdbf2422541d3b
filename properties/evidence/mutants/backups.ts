/** Mutants that inject bugs into taking a consistent backup, and into restoring it. */
import type { Mutant } from './mutant.js';
import { keyValueSpace } from './searchSpace.js';
import { replaceIn } from './sourceReplacement.js';

const cutFile = 'services/platform/operations/backup/consistentCut.ts';
const breaks = ['Consistent Backup'];

export const backupMutants: readonly Mutant[] = [
  {
    id: 'backup-group-by-group',
    bug: 'A backup captures each group on its own, without a common instant.',
    text: replaceIn(cutFile, "links.length === 1 ? 'freeze'", "links ? 'freeze'"),
  },
  {
    id: 'backup-not-validated',
    bug: 'A backup trusts the pauses, although a pause can expire or end with its leader.',
    unitTest: 'services/platform/operations/backup/backup.test.ts',
    text: replaceIn(cutFile, 'if (changedGroup === undefined) return', 'if (links) return'),
  },
  {
    id: 'restore-keeps-identity',
    bug: 'A restored group keeps the id and the sites of its original.',
    text: replaceIn(
      'services/platform/operations/backup/restoredMetadata.ts',
      '{ identity: { id: cluster.idOf(group) } }',
      '{ identity }',
    ),
  },
].map((mutant) => ({ ...mutant, breaks, searchSpace: keyValueSpace }));
