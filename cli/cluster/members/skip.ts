/**
 * `raftchart skip`: takes one command out of the log of a stopped server. The command first shows
 * the entry, and changes nothing without `--accept-loss`.
 *
 * Each group numbers its own entries, so an index alone does not identify one. The command takes
 * the group from the progress note of the process that died, and never guesses.
 */

import { basename, dirname, resolve } from 'node:path';
import { promisify } from 'node:util';
import { notedIndexOf } from '../../../actors/applying/applyProgress.js';
import { oneLine } from '../../../actors/basics/sanitizeText.js';
import { type FolderSurvey, surveyFolder } from '../../../actors/membership/inspectDataFolder.js';
import {
  entryAt,
  isSkipped,
  skipEntry,
  validateSkip,
} from '../../../actors/membership/skipEntry.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { nodeProgressNote } from '../../../actors/store/nodeProgressNote.js';
import { decoder } from '../../../actors/wire/utf8.js';
import { serversOf } from '../../../machines/state/configuration.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { groupNamed, readStoredGroups, type StoredGroup } from '../config/dataFolder.js';

export interface SkipOptions {
  /** The folder of a stopped server, or of one of its groups. */
  readonly data: string;
  /** The index of the entry. */
  readonly entry: number;
  /** The group that has the entry. Default: the one that recorded a crash in it. */
  readonly group?: string;
  /** Whether to skip the entry although the folder shows that it did not stop this server. */
  readonly force?: boolean;
  /** Whether the user accepts the loss of the command. If not, nothing is changed. */
  readonly acceptLoss?: boolean;
}

interface InspectedGroup extends StoredGroup {
  readonly survey: FolderSurvey;
  readonly hasStoppedCleanly: boolean;
  /** The entry in which the process died, if this group recorded one. */
  readonly crashIndex: number | undefined;
}

/** How much of a command is shown, in bytes. */
const previewBytes = 200;

/** Prints the entry, and skips it. Rejects with a {@link CliError} unless it is skipped. */
export async function skip(options: SkipOptions): Promise<void> {
  const { data, entry: index, force, acceptLoss } = options;
  const groups = await inspectGroups(data);
  if (groups.length === 0) throw new CliError(`${data} holds no server; check --data`);
  const group = chooseGroup(groups, options);
  const { name, folder, survey } = group;
  console.log(`server ${survey.identity.serverId} of cluster ${name}, in ${folder}`);
  const rejection = validateSkip(survey, index);
  if (rejection !== undefined) throw new CliError(rejection);
  if (!isSkipped(survey, index)) {
    console.log(`  entry ${index}: ${entryText(survey, index)}`);
    const hasCrashed = group.crashIndex === index;
    console.log(`  this server recorded ${hasCrashed ? 'a' : 'no'} crash in this entry`);
    if (!hasCrashed && force !== true)
      assertPlausible(group, index, [...groups, ...(await inspectSiblings(data))]);
    if (acceptLoss !== true)
      throw new CliError('nothing was changed; to skip it, repeat the command with --accept-loss');
    await promisify(skipEntry)(nodeDisk(folder), index).catch(throwAsCliError);
  }
  const members = serversOf(survey.configuration).join(', ');
  const flag = groups.length > 1 ? `, with --group ${name}` : '';
  console.log(
    `Entry ${index} is skipped. Do the same for every member (${members})${flag}; start them.`,
  );
}

async function inspectGroups(data: string): Promise<readonly InspectedGroup[]> {
  const groups: InspectedGroup[] = [];
  for (const group of await readStoredGroups(data)) {
    const survey = await promisify(surveyFolder)(nodeDisk(group.folder)).catch(throwAsCliError);
    if (survey === undefined) continue;
    const note = nodeProgressNote(group.folder).read();
    const hasStoppedCleanly = note === undefined;
    groups.push({ ...group, survey, hasStoppedCleanly, crashIndex: notedIndexOf(note) });
  }
  return groups;
}

/** If `data` is the folder of an additional group, inspects all groups of its server. */
async function inspectSiblings(data: string): Promise<readonly InspectedGroup[]> {
  const parent = dirname(resolve(data));
  return basename(parent) === 'groups' ? inspectGroups(dirname(parent)) : [];
}

function chooseGroup(groups: readonly InspectedGroup[], options: SkipOptions): InspectedGroup {
  const { data, entry, group } = options;
  if (group !== undefined) return groupNamed(groups, group);
  const crashed = groups.filter(({ crashIndex }) => crashIndex === entry);
  const candidates = crashed.length > 0 ? crashed : groups;
  if (candidates.length === 1) return candidates[0]!;
  const list = candidates.map(({ name, folder }) => `${name} in ${folder}`).join(', ');
  throw new CliError(
    `nothing was changed: ${data} does not show which group died in entry ${entry}; ` +
      `name the group of the log line with --group (${list})`,
  );
}

/**
 * Throws if the folder shows that the entry did not stop this server. A missing record shows
 * nothing: a member may have died only once, or before it received the entry.
 */
function assertPlausible(group: InspectedGroup, index: number, all: readonly InspectedGroup[]) {
  const crashed = all.find(
    ({ survey, crashIndex }) =>
      crashIndex !== undefined && (crashIndex === index || !isSkipped(survey, crashIndex)),
  );
  const hasSurvived = group.hasStoppedCleanly && group.survey.commitIndex >= index;
  if (crashed === undefined && !hasSurvived) return;
  const evidence = crashed
    ? `died in entry ${crashed.crashIndex} of ${crashed.name}, in ${crashed.folder}`
    : 'stopped cleanly after the entry was committed';
  throw new CliError(
    `nothing was changed: this server ${evidence}; entry ${index} of ${group.name} may be an ` +
      'acknowledged write, and only --force skips it',
  );
}

function entryText(survey: FolderSurvey, index: number): string {
  const entry = entryAt(survey, index);
  if (entry === undefined) return `not received yet; this log ends with entry ${survey.last.index}`;
  const { term, kind, bytes } = entry;
  const preview = oneLine(decoder.decode(bytes.subarray(0, previewBytes)));
  return `term ${term}, kind ${kind}, ${bytes.length} bytes: ${preview}`;
}
