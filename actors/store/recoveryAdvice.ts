/** Remedies that error messages suggest when a server cannot use its data folder. */

/** Advice to replace the server, which works as long as the other servers form a majority. */
export const replaceServerRemedy =
  'replace this server by a new one ("raftchart member replace", in programs changeMembers)';

export const folderRemedy =
  'Keep a copy of the folder, then restore it from a backup taken after this server sent ' +
  `its last message. Without one, ${replaceServerRemedy}: the others have its data`;

/** Returns the error for intact data that this release cannot read. */
export function newerDataError(subject: string, evidence: string): Error {
  const remedy = 'Start the server with the release that wrote it, or a later one';
  const message = `${subject} was written by a newer release of raftchart (${evidence}). ${remedy}`;
  return Object.assign(new Error(message), { code: 'RAFT_VERSION' });
}
