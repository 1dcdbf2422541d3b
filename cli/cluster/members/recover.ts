/**
 * `raftchart recover`: makes one server the only member after a majority of its cluster is lost. It
 * first reports what may be lost, and changes nothing without `--accept-loss`.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { isAlone, objectionToRecovery, recoverAlone } from '../../../actors/membership/recovery.js';
import { type Survey, surveyFolder } from '../../../actors/membership/survey.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import { inspectGroups } from '../../../services/kv/nodeKvFolder.js';
import { Refusal, refuse } from '../../refusal.js';
import { folderContent } from '../foundCluster.js';
import {
  adviceLines,
  lossLines,
  nextStepLines,
  recoveryDocument,
  type SurveyedFolder,
  surveyLines,
} from './recoveryReport.js';

export interface RecoverOptions {
  /** The folder of the surviving server. */
  readonly data: string;
  /** Without this option, the command is a dry run. */
  readonly acceptLoss?: boolean;
  /** Prints one JSON document instead of text. */
  readonly json?: boolean;
}

/**
 * Prints the folder's state, the possible loss and the action taken, for each group in the folder.
 * Rejects with a {@link Refusal}.
 */
export async function recover({ data, acceptLoss = false, json }: RecoverOptions): Promise<void> {
  const groups = await promisify(inspectGroups)(data).catch(refuse);
  const folders = [data, ...groups.map(({ folder }) => folder)];
  const surveys: SurveyedFolder[] = [];
  for (const folder of folders) {
    surveys.push({
      folder,
      survey: await surveyRecoverable(folder),
      writtenMs: await lastWrittenMs(folder),
    });
  }
  const isDone = acceptLoss || surveys.every(({ survey }) => isAlone(survey));
  for (const group of surveys)
    await recoverGroup(group, acceptLoss, json === true ? () => {} : printLines);
  if (json === true) {
    const [first, ...others] = surveys.map((group) => recoveryDocument(group, isDone));
    console.log(JSON.stringify(others.length === 0 ? first : { ...first, groups: others }));
  }
  if (isDone) return;
  throw new Refusal('nothing was changed; to do it, repeat the command with --accept-loss');
}

function printLines(lines: readonly string[]): void {
  for (const line of lines) console.log(line);
}

async function recoverGroup(
  surveyed: SurveyedFolder,
  acceptLoss: boolean,
  print: (lines: readonly string[]) => void,
): Promise<void> {
  const { folder, survey } = surveyed;
  print(surveyLines(surveyed));
  if (!isAlone(survey)) {
    print(lossLines(surveyed));
    if (!acceptLoss) return print(adviceLines(surveyed));
    await promisify(recoverAlone)(walStore({ disk: nodeDisk(folder) }), survey).catch(refuse);
  }
  print(nextStepLines(surveyed));
}

async function surveyRecoverable(folder: string): Promise<Survey> {
  // Checked first, because the survey would create a missing folder.
  const content = await folderContent(folder);
  const survey =
    content.type === 'empty'
      ? undefined
      : await promisify(surveyFolder)(nodeDisk(folder)).catch(refuse);
  if (survey === undefined) {
    throw new Refusal(`${folder} holds no server; name the folder of a surviving one with --data`);
  }
  const rejection = objectionToRecovery(survey);
  if (rejection === undefined) return survey;
  throw new Refusal(`${rejection}; recover the cluster from the folder of a member`);
}

/** Returns the latest modification time of the log and snapshot files. */
async function lastWrittenMs(folder: string): Promise<number> {
  const files = (await readdir(folder)).filter((name) => /\.(log|snap)$/u.test(name));
  const times = files.map(async (name) => (await stat(join(folder, name))).mtimeMs);
  return Math.max(0, ...(await Promise.all(times)));
}
