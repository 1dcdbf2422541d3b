/**
 * `raftchart member`: lists or changes the members of a cluster, and prints the progress. The
 * cluster carries out a change on its own, so the command can be interrupted and repeated.
 */

import type { MembersChange } from '../../../actors/membersFormat.js';
import { backoffMs } from '../../../actors/time/retry.js';
import { isSameAddress } from '../../../actors/transport/address.js';
import { CliError } from '../../cliError.js';
import { repeatUntilAborted } from '../../polling.js';
import type { JsonOption } from '../../terminal/printResult.js';
import { createProgressPrinter } from '../../terminal/progressPrinter.js';
import { StopSignals } from '../../terminal/stopSignals.js';
import { sendAdminCommand, unknownOutcomeExitCode } from '../client/redisClient.js';
import { changeForGroup, type GroupOptions, selectGroups } from '../client/selectGroups.js';
import { changeProgressText, membersDocument, membersTable } from './membersReport.js';
import { fetchMembersView, isSettled, type MembersView, targetVoters } from './membersView.js';

export type MemberOptions = GroupOptions & JsonOption;

/**
 * Prints the members. If a membership change is in progress, also prints what it is waiting for.
 * Rejects with a {@link CliError} on failure.
 */
export async function listMembers(options: MemberOptions): Promise<void> {
  const views = new Map<string | undefined, MembersView>();
  const groups = await selectGroups(options);
  const results = await Promise.allSettled(groups.map(fetchMembersView));
  for (const [i, result] of results.entries())
    if (result.status === 'fulfilled') views.set(groups[i]!.group, result.value);
  if (options.json !== true) printTables(views, groups.length > 1);
  else if (views.size > 0) printDocument(views);
  const failure = results.find((result) => result.status === 'rejected');
  if (failure !== undefined) throw failure.reason;
}

function printTables(
  views: ReadonlyMap<string | undefined, MembersView>,
  hasTitles: boolean,
): void {
  for (const [group, view] of views) {
    if (hasTitles) console.log(`group ${group}`);
    for (const line of membersTable(view)) console.log(line);
    const text = changeProgressText(view);
    if (text !== undefined) console.log(`a change to ${targetVoters(view).join(', ')}: ${text}`);
  }
}

/**
 * Applies a membership change to each selected group in turn, and waits for it to complete. A
 * change that is already in progress or done is not started again. Rejects with a {@link CliError}
 * if the change is invalid or a signal interrupts the wait.
 */
export async function changeMembers(change: MembersChange, options: MemberOptions): Promise<void> {
  const stopSignals = new StopSignals();
  const views = new Map<string | undefined, MembersView>();
  try {
    const groups = await selectGroups(options, change);
    for (const groupOptions of groups) {
      const { group } = groupOptions;
      const groupChange = groups.length === 1 ? change : changeForGroup(group, change);
      const label = options.group === undefined ? group : undefined;
      views.set(group, await changeGroup(groupChange, groupOptions, stopSignals.signal, label));
    }
    if (options.json === true) printDocument(views);
  } finally {
    stopSignals.dispose();
  }
}

/** Prints the first group's membership as JSON, with a list of all groups if there are several. */
function printDocument(views: ReadonlyMap<string | undefined, MembersView>): void {
  const documents = [...views].map(([group, view]) => [group, membersDocument(view)] as const);
  const groups = documents.length === 1 ? {} : { groups: Object.fromEntries(documents) };
  console.log(JSON.stringify({ ...documents[0]![1], ...groups }));
}

/** Changes one group's membership. The printed result starts with `groupLabel`, if any. */
async function changeGroup(
  change: MembersChange,
  options: MemberOptions,
  signal: AbortSignal,
  groupLabel: string | undefined,
): Promise<MembersView> {
  const viewBefore = await fetchMembersView(options);
  const isAlreadyRequested = reflectsChange(viewBefore, change);
  const index = isAlreadyRequested
    ? viewBefore.index
    : await startChange(change, viewBefore, options);
  const viewAfter = await waitUntilSettled(index, options, signal);
  if (!reflectsChange(viewAfter, change))
    throw new CliError(`the change was reverted: ${describeMembers(viewAfter)}`);
  const outcome = isAlreadyRequested && isSettled(viewBefore) ? 'already done' : 'done';
  const parts = [groupLabel || [], outcome, describeMembers(viewAfter)].flat();
  if (options.json !== true) console.log(parts.join(': '));
  return viewAfter;
}

const describeMembers = (view: MembersView): string =>
  `the members are ${targetVoters(view).join(', ')}`;

/** Whether the membership reflects `change`, or will after the change in progress. */
function reflectsChange(
  view: MembersView,
  { add = {}, remove = [], move = {} }: MembersChange,
): boolean {
  const voters = targetVoters(view);
  const isVoterAt = ([id, address]: readonly [string, string]): boolean =>
    voters.includes(id) &&
    view.members.some((member) => member.id === id && isSameAddress(member.address, address));
  const isRemoved = (id: string): boolean =>
    !voters.includes(id) &&
    (view.retired.includes(id) || view.members.some((member) => member.id === id));
  return (
    [...Object.entries(add), ...Object.entries(move)].every(isVoterAt) && remove.every(isRemoved)
  );
}

/** Starts the change, and returns its log index. */
async function startChange(
  change: MembersChange,
  { from, index: ifIndex }: MembersView,
  { group, ...access }: MemberOptions,
): Promise<number> {
  const args = ['CHANGE', JSON.stringify({ ...change, ifIndex }), group];
  const reply = await sendAdminCommand(from, args, access);
  if (reply.type === 'text') return Number(reply.text);
  throw new CliError(
    reply.type === 'error' ? reply.text.replace(/^ERR /u, '') : 'unexpected reply',
  );
}

/**
 * Prints the progress of a membership change until the cluster reports a settled configuration at
 * log index `index` or later. A configuration is settled if it is committed and has no change in
 * progress.
 */
async function waitUntilSettled(
  index: number,
  options: MemberOptions,
  signal: AbortSignal,
): Promise<MembersView> {
  const printProgress = options.json === true ? () => {} : createProgressPrinter();
  const completion = new AbortController();
  let finalView: MembersView | undefined;
  await repeatUntilAborted(
    backoffMs('progress'),
    AbortSignal.any([signal, completion.signal]),
    async () => {
      const view = await fetchMembersView(options);
      const text = view.index < index ? 'the change is being logged' : changeProgressText(view);
      if (text !== undefined) return printProgress(text);
      finalView = view;
      completion.abort();
    },
  );
  if (finalView !== undefined) return finalView;
  const advice = 'see "raftchart member list", or repeat the command to wait for it';
  throw new CliError(`the change continues in the background; ${advice}`, {
    exitCode: unknownOutcomeExitCode,
  });
}
