/** Mutants that inject bugs into taking a consistent backup, and into restoring it. */
import type { Mutant } from './mutant.js';
import { keyValueSpace } from './searchSpace.js';

const cutFile = 'services/backup/consistentCut.ts';
const breaks = ['Consistent Backup'];

export const backupMutants: readonly Mutant[] = [
  {
    id: 'backup-group-by-group',
    bug: 'A backup captures each group on its own, without a common instant.',
    text: [{ file: cutFile, find: "links.length === 1 ? 'freeze'", replace: "links ? 'freeze'" }],
  },
  {
    id: 'backup-not-validated',
    bug: 'A backup trusts the pauses, although a pause can expire or end with its leader.',
    unitTest: 'services/backup/backup.test.ts',
    text: [
      {
        file: cutFile,
        find: 'if (changedGroup === undefined) return',
        replace: 'if (links) return',
      },
    ],
  },
  {
    id: 'restore-keeps-identity',
    bug: 'A restored group keeps the id and the sites of its original.',
    text: [
      {
        file: 'services/backup/restoredMetadata.ts',
        find: '{ identity: { id: cluster.idOf(group) } }',
        replace: '{ identity }',
      },
    ],
  },
].map((mutant) => ({ ...mutant, breaks, searchSpace: keyValueSpace }));
