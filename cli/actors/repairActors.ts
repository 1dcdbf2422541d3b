/** Implements the subcommands of `raftchart actors` that change instances. */

import type {
  ActorAdmin,
  AdminEvent,
  EraseRequest,
  RepairOperation,
  RepairOutcome,
  RepairRequest,
} from '../../services/platform/operations/admin/actorAdmin.js';
import { repeatedIdReason } from '../../services/platform/operations/admin/actorAdmin.js';
import { AdminHttpError } from '../../services/platform/operations/admin/httpAdmin.js';
import { badInput, CliError } from '../cliError.js';
import { leftColumn, textTable } from '../terminal/textTable.js';
import {
  type AdminOptions,
  type FilterOptions,
  filterOf,
  pageLength,
  printInstances,
  stateText,
  withAdmin,
} from './adminClient.js';

export interface RepairActorsOptions extends AdminOptions, FilterOptions {
  readonly all?: boolean;
  readonly dryRun?: boolean;
  readonly event?: AdminEvent;
  readonly id?: string;
  readonly messages?: boolean;
  readonly hadNoEffect?: boolean;
}

/** The text lists this many instances, those with problems first. `--json` lists all. */
const rowsMax = 100;

export async function repairActors(
  operation: RepairOperation,
  { machine, keys }: { readonly machine: string; readonly keys: readonly string[] },
  options: RepairActorsOptions,
): Promise<void> {
  const { all = false, dryRun = false, event, id, messages, hadNoEffect } = options;
  const filter = filterOf(options);
  const hasFilter = Object.values(filter).some((value) => value !== undefined);
  if ([keys.length > 0, hasFilter, all].filter(Boolean).length !== 1)
    throw badInput('give either keys, or a filter such as --state, or --all');
  let instances: readonly RepairOutcome[] = [];
  const repair = async (target: RepairRequest) => {
    const request = { ...target, dryRun, event: event!, id, messages, hadNoEffect };
    const result = await withAdmin(options, (admin) => admin[operation](request));
    instances = instances.concat(result.instances);
    return result;
  };
  let isComplete = false;
  try {
    for (const key of keys) await repair({ machine, key });
    isComplete = keys.length > 0;
    for (let cursor: string | undefined; !isComplete;) {
      const result = await repair({ where: { ...filter, machine }, limit: pageLength, cursor });
      if (result.isAborted) throw new CliError('gave up early; more instances may match');
      ({ cursor } = result);
      isComplete = cursor === undefined;
    }
  } finally {
    const lines = outcomeLines(instances, dryRun);
    if (operation === 'retry' && options.deadLetters === true && messages !== true)
      lines.push('To deliver the dead letters, add --messages.');
    // Print what was done also if a later request has failed.
    if (isComplete || instances.length > 0)
      printInstances(options, { instances, isComplete }, lines);
  }
  const failures = instances.filter(
    (it) => hasFailed(it) || (keys.length > 0 && isWronglySkipped(operation, it)),
  ).length;
  if (failures > 0)
    throw new CliError(`${operation} failed for ${failures} of ${instances.length}`);
}

/** An instance that is named by its key must exist. It must also take an event, now or earlier. */
function isWronglySkipped(
  operation: RepairOperation,
  { outcome, value, reason }: RepairOutcome,
): boolean {
  if (outcome !== 'skipped') return false;
  return operation === 'send' ? reason !== repeatedIdReason : value === undefined;
}

export async function startActor(
  request: Parameters<ActorAdmin['start']>[0],
  options: AdminOptions,
): Promise<void> {
  const { instances } = await withAdmin(options, (admin) => admin.start(request));
  printInstances(options, { instances, isComplete: true }, outcomeLines(instances, false));
  if (instances.some(hasFailed)) throw new CliError('start failed');
}

function hasFailed({ outcome }: RepairOutcome): boolean {
  return !['done', 'planned', 'skipped'].includes(outcome);
}

function outcomeLines(instances: readonly RepairOutcome[], isDryRun: boolean): string[] {
  if (instances.length === 0) return ['No instance matches.'];
  const rows = instances
    .toSorted((a, b) => Number(hasFailed(b)) - Number(hasFailed(a)))
    .slice(0, rowsMax)
    .map(({ key, outcome, value, reason = '' }) => [key, outcome, stateText(value), reason]);
  const counts = new Map<string, number>();
  for (const { outcome } of instances) counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
  const totals = [...counts].map(([outcome, count]) => `${count} ${outcome}`).join(', ');
  return [
    ...textTable(['key', 'outcome', 'state', 'note'].map(leftColumn), rows),
    ...(instances.length > rowsMax ? [`and ${instances.length - rowsMax} more`] : []),
    `${totals}${isDryRun ? '; this dry run has changed nothing' : ''}`,
  ];
}

/** How long the command waits for servers that are at work, in ms. */
const waitMsMax = 30 * 60_000;

/** Implements `raftchart actors erase`. */
export async function eraseActors(request: EraseRequest, options: AdminOptions): Promise<void> {
  const endMs = performance.now() + waitMsMax;
  const { isComplete, problems } = await withAdmin(options, async (admin) => {
    let result = await admin.erase!(request).catch(async (error: unknown) => {
      if (!(error instanceof AdminHttpError) || ![404, 405].includes(error.status)) throw error;
      // This fails too if the server has no actors.
      await admin.machines();
      throw new CliError(`${options.http} runs a release of raftchart that cannot erase`);
    });
    while (result.cursor !== undefined && performance.now() < endMs)
      result = await admin.erase!({ cursor: result.cursor });
    return result;
  });
  const success = 'Erased from the files of all servers. Earlier backups still have the data.';
  printInstances(options, { isComplete, problems }, isComplete ? [success] : problems);
  if (!isComplete)
    throw new CliError('the erasure is not complete; remove the cause, and repeat it');
}
