/** What `recover` says of a folder, and of what becomes of it: for people, and for programs. */
import type { Survey } from '../../../actors/membership/survey.js';
import { serversOf } from '../../../machines/configuration.js';
import { wrapText } from '../../terminal/wrapped.js';

/** A folder, its survey, and its last modification time in ms since the Unix epoch. */
export interface SurveyedFolder {
  readonly folder: string;
  readonly survey: Survey;
  readonly writtenMs: number;
}

/** Describes the folder's state. */
export function surveyLines({ folder, survey, writtenMs }: SurveyedFolder): string[] {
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

/** Describes what is lost if the server continues alone. */
export function lossLines({ survey }: SurveyedFolder): string[] {
  const { identity, last, commitIndex } = survey;
  const id = identity.serverId;
  const firstUncertain = commitIndex + 1;
  const uncertain =
    firstUncertain === last.index
      ? `entry ${firstUncertain}`
      : `entries ${firstUncertain} to ${last.index}`;
  return [
    '',
    `If ${id} continues alone`,
    ...bullet(`entries after ${last.index} are lost, even if they were acknowledged to clients`),
    ...(firstUncertain > last.index
      ? []
      : bullet(`${uncertain} will be committed, even if clients were notified of a failure`)),
    ...bullet(
      `${otherMembersText(survey)} can never come back ` +
        `under the same id; new servers can join ${id}`,
    ),
  ];
}

/** Lists what to check before accepting the loss. */
export function adviceLines({ survey }: SurveyedFolder): string[] {
  const id = survey.identity.serverId;
  return [
    '',
    'First',
    ...bullet('look for the other folders: nothing is lost if a majority of the servers can start'),
    ...bullet(
      'of several folders, recover the one whose last entry has the highest term, and ' +
        'among those the highest index',
    ),
    ...bullet(
      `remove the old folders of ${otherMembersText(survey)}: if a majority of them starts while ` +
        `${id} is down, they revive the old cluster beside this one`,
    ),
  ];
}

/** Lists the steps after the recovery. */
export function nextStepLines({ survey }: SurveyedFolder): string[] {
  return [
    '',
    ...wrapText(
      `${survey.identity.serverId} is the only member. Start it as before, with "raftchart ` +
        'serve". Then start new servers with "raftchart serve --join", which says how to add them.',
    ),
  ];
}

function bullet(text: string): string[] {
  return wrapText(`- ${text}`, '  ');
}

/** Returns the JSON form of the report. `isAlone`: whether the server is now the only member. */
export function recoveryDocument(surveyed: SurveyedFolder, isAlone: boolean): object {
  const { folder, writtenMs } = surveyed;
  const { identity, currentTerm, last, commitIndex, configuration } = surveyed.survey;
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

function otherMembersText({ identity, configuration }: Survey): string {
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
