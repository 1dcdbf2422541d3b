/** Implements `raftchart actors list --deploy`. */
import {
  codeText,
  type GroupProgress,
} from '../../services/platform/operations/admin/deployProgress.js';
import { badInput } from '../cliError.js';
import { leftColumn, textTable } from '../terminal/textTable.js';
import { type AdminOptions, printInstances, withAdmin } from './adminClient.js';

export async function showDeploy(
  machine: string | undefined,
  options: AdminOptions,
): Promise<void> {
  if (machine !== undefined) throw badInput('--deploy covers all machines, so name none');
  const progress = await withAdmin(options, (admin) => admin.deploy!());
  printInstances(options, progress, [
    ...progress.groups.flatMap(groupLines),
    `The deploy is ${progress.isComplete ? 'complete' : 'not complete'}.`,
  ]);
}

function groupLines(group: GroupProgress): string[] {
  const { name, instances, processes, waits } = group;
  const rows = processes.map((it) => [
    it.id,
    it.role,
    `${codeText(it)}${it.code === 'other' ? ' (not active)' : ''}`,
    it.startedAtMs === undefined ? '' : new Date(it.startedAtMs).toISOString(),
  ]);
  const details = [
    ...(rows.length === 0
      ? []
      : textTable(['process', 'role', 'code', 'started'].map(leftColumn), rows)),
    ...waits.map(({ kind, text }) => `${kind}: ${text}`),
  ];
  const migrated =
    instances && `; ${instances.migrated} of ${instances.total} instances are up to date`;
  return [
    `${name}: ${codeText(group)}${migrated ?? ''}`,
    ...details.map((line) => `  ${line}`),
    '',
  ];
}
