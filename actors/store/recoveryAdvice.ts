/** Remedies that error messages suggest when a server cannot use its data folder. */

/** Advice to replace the server, which works as long as the other servers form a majority. */
export const replaceServerRemedy =
  'replace this server by a new one ("raftchart member replace", in programs changeMembers)';

export const folderRemedy =
  'Keep a copy of the folder, then restore it from a backup taken after this server sent ' +
  `its last message. Without one, ${replaceServerRemedy}: the others have its data`;
