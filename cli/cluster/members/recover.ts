/**
 * `raftchart recover`: makes one server the only member after a majority of its cluster is lost.
 * The command first reports which data may be lost, and changes nothing without `--accept-loss`.
 */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type FolderSurvey, surveyFolder } from '../../../actors/membership/inspectDataFolder.js';
import {
  isSoleMember,
  recoverAsSoleMember,
  validateRecovery,
} from '../../../actors/membership/recovery.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import { maxOf } from '../../../machines/basics/arrays.js';
import { serversOf } from '../../../machines/state/configuration.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { wrapText } from '../../terminal/wrapText.js';
import {
  groupNamed,
  readFolderContent,
  readGroupFolders,
  readStoredGroups,
} from '../config/dataFolder.js';

export interface RecoverOptions {
  /** The folder of the surviving server. */
  readonly data: string;
  /** The only group to recover. Default: all groups in the folder. */
  readonly group?: string;
  /** Whether the user accepts the possible data loss. If not, the command is a dry run. */
  readonly acceptLoss?: boolean;
  readonly json?: boolean;
}

/**
 * For each group in the folder, prints its state, the data that may be lost, and the action taken.
 * Rejects with a {@link CliError} on failure.
 */
export async function recover(options: RecoverOptions): Promise<void> {
  const { data, group: name, acceptLoss = false, json } = options;
  const groups = await readGroupFolders(data);
  const folders =
    name === undefined
      ? [data, ...groups.map(({ folder }) => folder)]
      : [groupNamed(await readStoredGroups(data), name).folder];
  const inspections: InspectedFolder[] = [];
  for (const folder of folders) {
    inspections.push({
      folder,
      survey: await inspectRecoverableFolder(folder),
      writtenMs: await lastWrittenMs(folder),
    });
  }
  if (acceptLoss) assertSameVoters(inspections);
  const isDone = acceptLoss || inspections.every(({ survey }) => isSoleMember(survey));
  const print = (lines: readonly string[]) => {
    if (json !== true) for (const line of lines) console.log(line);
  };
  for (const group of inspections) await recoverGroup(group, acceptLoss, print);
  if (json === true) {
    const [first, ...others] = inspections.map((group) => recoveryDocument(group, isDone));
    console.log(JSON.stringify(others.length === 0 ? first : { ...first, groups: others }));
  }
  if (isDone) return;
  throw new CliError('nothing was changed; to do it, repeat the command with --accept-loss');
}

/** Throws if the groups have different voters, since some of them may still have a majority. */
function assertSameVoters(inspections: readonly InspectedFolder[]): void {
  const surveys = inspections.map(({ survey }) => survey);
  const voters = surveys.map(({ configuration }) => configuration.voters.flat().sort().join(', '));
  if (new Set(voters).size === 1) return;
  const list = surveys.map(({ identity }, i) => `${identity.clusterId}: ${voters[i]}`).join('; ');
  throw new CliError(
    `nothing was changed: the groups have different voters (${list}), so some may be healthy; ` +
      'run the command with --group for each group that has lost its majority',
  );
}

async function recoverGroup(
  inspectedFolder: InspectedFolder,
  acceptLoss: boolean,
  print: (lines: readonly string[]) => void,
): Promise<void> {
  const { folder, survey } = inspectedFolder;
  print(surveyLines(inspectedFolder));
  if (!isSoleMember(survey)) {
    print(lossLines(inspectedFolder));
    if (!acceptLoss) return print(adviceLines(inspectedFolder));
  }
  // Recover even if this is the only member. Its folder may be an old copy, in which case its slots
  // must be reconciled with the other groups.
  if (acceptLoss && !isAwaitingRestart(survey)) {
    await promisify(recoverAsSoleMember)(walStore({ disk: nodeDisk(folder) }), survey).catch(
      throwAsCliError,
    );
  }
  print(nextStepLines(inspectedFolder));
}

/** Whether the server has not run since an earlier recovery. */
function isAwaitingRestart(survey: FolderSurvey): boolean {
  return isSoleMember(survey) && survey.lastKinds.join() === 'recovery,configuration';
}

async function inspectRecoverableFolder(folder: string): Promise<FolderSurvey> {
  // Check for an empty or missing folder first, because `surveyFolder` would create a missing one.
  const content = await readFolderContent(folder);
  const survey =
    content.type === 'empty'
      ? undefined
      : await promisify(surveyFolder)(nodeDisk(folder)).catch(throwAsCliError);
  if (survey === undefined) {
    throw new CliError(`${folder} holds no server; name the folder of a surviving one with --data`);
  }
  const rejection = validateRecovery(survey);
  if (rejection === undefined) return survey;
  throw new CliError(`${rejection}; recover the cluster from the folder of a member`);
}

/** Returns the latest modification time of the log and snapshot files. */
async function lastWrittenMs(folder: string): Promise<number> {
  const files = (await readdir(folder)).filter((name) => /\.(log|snap)$/u.test(name));
  const times = files.map(async (name) => (await stat(join(folder, name))).mtimeMs);
  return maxOf([0, ...(await Promise.all(times))]);
}

export interface InspectedFolder {
  readonly folder: string;
  readonly survey: FolderSurvey;
  readonly writtenMs: number;
}

function surveyLines({ folder, survey, writtenMs }: InspectedFolder): string[] {
  const { identity, currentTerm, last, commitIndex, configuration } = survey;
  return [
    `server ${identity.serverId} of cluster ${identity.clusterId}, in ${folder}`,
    `  last written  ${timeText(writtenMs)}`,
    `  members       ${serversOf(configuration).join(', ')}`,
    `  term          ${currentTerm}`,
    `  last entry    ${last.index}, of term ${last.term}`,
    `  committed     up to ${commitIndex} for certain`,
  ];
}

/** Describes which data is lost if the surviving server becomes the only member. */
function lossLines({ survey }: InspectedFolder): string[] {
  const { identity, last, commitIndex } = survey;
  const id = identity.serverId;
  const firstUncertainIndex = commitIndex + 1;
  const uncertainEntriesText =
    firstUncertainIndex === last.index
      ? `entry ${firstUncertainIndex}`
      : `entries ${firstUncertainIndex} to ${last.index}`;
  return [
    '',
    `If ${id} continues alone`,
    ...bulletLines([
      `entries after ${last.index} are lost, even if they were acknowledged to clients`,
      ...(firstUncertainIndex > last.index
        ? []
        : [
            `${uncertainEntriesText} will be committed, even if clients were notified of a failure`,
          ]),
      `${otherMembersText(survey)} can never come back ` +
        `under the same id; new servers can join ${id}`,
      'in a cluster of several groups, this group serves nothing until all others have told it ' +
        'which slots they own; "raftchart shards check" then lists the slots that have lost data',
    ]),
  ];
}

/** Lists what the operator should check before repeating the command with `--accept-loss`. */
function adviceLines({ survey }: InspectedFolder): string[] {
  const id = survey.identity.serverId;
  return [
    '',
    'First',
    ...bulletLines([
      'look for the other folders: nothing is lost if a majority of the servers can start',
      'of several folders, recover the one whose last entry has the highest term, and ' +
        'among those the highest index',
      `remove the old folders of ${otherMembersText(survey)}: if a majority of them starts while ` +
        `${id} is down, they revive the old cluster beside this one`,
    ]),
  ];
}

function nextStepLines({ survey }: InspectedFolder): string[] {
  return [
    '',
    ...wrapText(
      `${survey.identity.serverId} is the only member. Start it as before, with "raftchart ` +
        'serve". Then start new servers with "raftchart serve --join", which says how to add them.',
    ),
  ];
}

function bulletLines(items: readonly string[]): string[] {
  return items.flatMap((text) => wrapText(`- ${text}`, '  '));
}

/** Returns the JSON form of the report. `isAlone` is true if the server is now the only member. */
function recoveryDocument(inspectedFolder: InspectedFolder, isAlone: boolean): object {
  const { folder, writtenMs } = inspectedFolder;
  const { identity, currentTerm, last, commitIndex, configuration } = inspectedFolder.survey;
  return {
    cluster: identity.clusterId,
    server: identity.serverId,
    folder,
    lastWrittenMs: Math.round(writtenMs),
    term: currentTerm,
    lastIndex: last.index,
    lastTerm: last.term,
    commitIndex,
    members: serversOf(configuration),
    isAlone,
  };
}

function otherMembersText({ identity, configuration }: FolderSurvey): string {
  const others = serversOf(configuration).filter((id) => id !== identity.serverId);
  return others.join(others.length === 2 ? ' and ' : ', ');
}

/** Formats a time as `2026-12-21 10:58:03 UTC`. */
function timeText(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace('T', ' ')
    .replace(/\.\d+Z$/u, ' UTC');
}
