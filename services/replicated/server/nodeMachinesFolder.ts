/**
 * Claims a data folder for machines. A server with the wrong state machine would reject every entry
 * of the log, and its first snapshot would then replace the data.
 */

import { promisify } from 'node:util';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import type { Recovered } from '../../../actors/store/logStore.js';
import { directoryStore } from '../../../actors/store/nodeDirectoryStore.js';
import { encoder } from '../../../actors/wire/utf8.js';
import { type Entry, isCommandKind } from '../../../machines/state/entry.js';
import { hasMachinesMarker, machinesMarkerOf } from '../../platform/host/nodeDataFolder.js';
import { writeAtomically } from '../../platform/operations/backup/nodeBackupFile.js';

/**
 * Marks the folder as one of machines. Rejects if it may hold keys. With `mayHaveSnapshot`, a
 * folder with a snapshot is left unmarked instead: a server of machines fails to start from any
 * other snapshot, so the caller marks the folder after the start.
 */
export async function claimFolder(folder: string, { mayHaveSnapshot = false } = {}): Promise<void> {
  if (hasMachinesMarker(folder)) return;
  const store = directoryStore(folder);
  const { snapshot, entries } = await promisify<Recovered>((done) => store.open(done))();
  await new Promise<void>((resolve) => store.close(() => resolve()));
  const hasJsonLog = entries.every(isJsonIfCommand);
  if (hasJsonLog && snapshot === undefined) return writeMachinesMarker(folder);
  if (hasJsonLog && mayHaveSnapshot) return;
  const remedy = 'if createServer wrote it with these machines, create the empty file';
  throw new Error(
    `${folder} holds keys or other data, not machines; ${remedy} ${machinesMarkerOf(folder)}`,
  );
}

export async function writeMachinesMarker(folder: string): Promise<void> {
  const text = 'This folder holds replicated machines: serve it with --machines.\n';
  await writeAtomically(machinesMarkerOf(folder), [encoder.encode(text)]);
}

function isJsonIfCommand({ kind, bytes }: Entry): boolean {
  try {
    if (isCommandKind(kind)) jsonCodec.decode(bytes);
    return true;
  } catch {
    return false;
  }
}
