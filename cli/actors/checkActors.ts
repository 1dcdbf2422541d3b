/** `raftchart actors check`: tries a module's machines on a backup or a running cluster. */
import { RaftError } from '../../actors/raftError.js';
import type { ActiveStates } from '../../services/platform/operations/admin/actorAdmin.js';
import type { DeployConsequence } from '../../services/replicated/admin/consequences.js';
import { findUnfitInstances } from '../../services/replicated/admin/findUnfitInstances.js';
import { definitionOf } from '../../services/replicated/replicate.js';
import { badInput, CliError } from '../cliError.js';
import { openInput } from '../cluster/backup/streams.js';
import { loadMachinesModule } from '../machines/machinesModule.js';
import { countText } from '../terminal/formatCount.js';
import { type AdminOptions, printInstances, stateText, withAdmin } from './adminClient.js';

export interface CheckActorsOptions extends AdminOptions {
  readonly backup?: string;
}

/** How many instances or consequences the text lists. The JSON document has all. */
const listedMax = 100;

const signs = {
  move: '~',
  start: '+',
  cancel: '-',
  fire: '!',
  reschedule: '~',
  send: '+',
  lack: '?',
  enter: '+',
  skip: '?',
  lose: '-',
  block: '!',
  keep: '?',
};

function consequenceText({ machine, kind, subject, count, keys }: DeployConsequence): string {
  const examples = keys.map((key) => JSON.stringify(key)).concat(count > keys.length ? '…' : []);
  const action = `${kind} ${subject}${kind === 'fire' ? ' at once' : ''}`;
  return `${signs[kind]} ${count} of ${machine} will ${action} (${examples.join(', ')})`;
}

function rollbackText(consequences: readonly DeployConsequence[], isSameVersion: boolean): string {
  const remedy = 'to go back, deploy the old charts with a higher `version` and `migrate`';
  return isSameVersion && !consequences.some(({ kind }) => kind === 'block')
    ? 'the states of these instances will fit a plain rollback'
    : `a plain rollback will not fit; ${remedy}`;
}

function shorten(lines: readonly string[]): string[] {
  const rest = lines.length - listedMax;
  return lines.slice(0, listedMax).concat(rest > 0 ? `and ${rest} more; --json lists all` : []);
}

/** Prints what a deploy would do, and then rejects if some instances could not follow. */
export async function checkActors(file: string, options: CheckActorsOptions): Promise<void> {
  const { machines } = await loadMachinesModule(file);
  const { backup } = options;
  const checking =
    backup === undefined
      ? withAdmin(options, (admin) => findUnfitInstances(machines, admin))
      : findUnfitInstances(machines, openInput(backup));
  const report = await checking.catch((error: Error) => {
    if (error instanceof RaftError) throw new CliError(`${file}: ${error.message}`);
    throw backup === undefined ? error : badInput(`${backup}: ${error.message}`, error);
  });
  const { version, instanceCount, unfit, shortage, removedActivities, consequences = [] } = report;
  const lines = shorten(consequences.map(consequenceText));
  if (consequences.some(({ kind }) => kind === 'lack'))
    lines.push('a deploy fills in no fields: read them with a default, or add them in `migrate`');
  if (consequences.some(({ kind }) => kind === 'keep'))
    lines.push('a delay function moves no pending timer; to move an `after`, rename its delay');
  const refusals = unfit.map(
    ({ machine, key, state, reason }) =>
      `${machine}/${key} in ${stateText(state as ActiveStates) || 'its only state'}: ${reason}`,
  );
  for (const line of shorten(refusals)) lines.push(line);
  const isSameVersion = version === machines.version;
  const target = isSameVersion
    ? `version ${version}`
    : `from version ${version} to ${machines.version}`;
  const total = countText(instanceCount, 'instance');
  if (unfit.length === 0 && (consequences.length > 0 || !isSameVersion))
    lines.push(rollbackText(consequences, isSameVersion));
  if (unfit.length === 0 && shortage === undefined) lines.push(`${total} can follow ${target}`);
  else if (unfit.length > 0 && isSameVersion)
    lines.push('to convert them, raise `version` and add `migrate`');
  if (!isSameVersion && definitionOf(machines).options.migratePayloads === undefined) {
    const remedy = 'list those with a new meaning in `migratePayloads`';
    lines.unshift(`older events, messages, inputs and outputs will arrive unchanged; ${remedy}`);
  }
  if (removedActivities !== undefined) {
    const remedy = 'if any has `workerOnly`, keep one old worker until all groups run the new code';
    lines.unshift(`new workers will lack ${removedActivities.join(', ')}; ${remedy}`);
  }
  for (const name of report.newWorkflows ?? []) {
    const remedy = `call start() first, or set create: { ${name}: true }`;
    const problem = `${name} gains a final state or reads its input`;
    lines.unshift(`${problem}, so events will not create its instances; ${remedy}`);
  }
  for (const name of report.stoppingChildren ?? []) {
    const remedy = "to let it run on, give it on: { '@cancelled': {} }";
    lines.unshift(
      `from feature level 10, a cancelled child of the machine ${name} stops; ${remedy}`,
    );
  }
  printInstances(options, report, lines);
  if (unfit.length > 0) throw new CliError(`${unfit.length} of ${total} cannot follow ${target}`);
  if (shortage !== undefined) throw new CliError(`${total} cannot follow ${target}: ${shortage}`);
}
