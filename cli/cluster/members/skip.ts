/**
 * `raftchart skip`: takes one command out of the log of a stopped server. The command first shows
 * the entry, and changes nothing without `--accept-loss`.
 */
import { promisify } from 'node:util';
import { type FolderSurvey, surveyFolder } from '../../../actors/membership/inspectDataFolder.js';
import {
  entryAt,
  isSkipped,
  skipEntry,
  validateSkip,
} from '../../../actors/membership/skipEntry.js';
import { oneLine } from '../../../actors/sanitizeText.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { serversOf } from '../../../machines/configuration.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { readFolderContent } from '../config/dataFolder.js';

export interface SkipOptions {
  /** The folder of a stopped server, in the group that has the entry. */
  readonly data: string;
  /** The index of the entry. */
  readonly entry: number;
  /** Whether the user accepts the loss of the command. If not, nothing is changed. */
  readonly acceptLoss?: boolean;
}

/** How much of a command is shown, in bytes. */
const previewBytes = 200;

/** Prints the entry, and skips it. Rejects with a {@link CliError} unless it is skipped. */
export async function skip({ data, entry: index, acceptLoss }: SkipOptions): Promise<void> {
  // Check for an empty or missing folder first, because `surveyFolder` would create a missing one.
  const isEmpty = (await readFolderContent(data)).type === 'empty';
  const survey = isEmpty
    ? undefined
    : await promisify(surveyFolder)(nodeDisk(data)).catch(throwAsCliError);
  if (survey === undefined) throw new CliError(`${data} holds no server; check --data`);
  const { serverId, clusterId } = survey.identity;
  console.log(`server ${serverId} of cluster ${clusterId}, in ${data}`);
  const rejection = validateSkip(survey, index);
  if (rejection !== undefined) throw new CliError(rejection);
  if (!isSkipped(survey, index)) {
    console.log(`  entry ${index}: ${entryText(survey, index)}`);
    if (acceptLoss !== true)
      throw new CliError('nothing was changed; to skip it, repeat the command with --accept-loss');
    await promisify(skipEntry)(nodeDisk(data), index).catch(throwAsCliError);
  }
  const members = serversOf(survey.configuration).join(', ');
  console.log(`Entry ${index} is skipped. Do the same for every member (${members}); start them.`);
}

function entryText(survey: FolderSurvey, index: number): string {
  const entry = entryAt(survey, index);
  if (entry === undefined) return `not received yet; this log ends with entry ${survey.last.index}`;
  const { term, kind, bytes } = entry;
  const preview = oneLine(new TextDecoder().decode(bytes.subarray(0, previewBytes)));
  return `term ${term}, kind ${kind}, ${bytes.length} bytes: ${preview}`;
}
