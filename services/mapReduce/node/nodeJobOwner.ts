/**
 * Records which process owns a local job's folder, so that others can clean up after a kill. A pid
 * is only meaningful on one machine, boot and pid namespace, so the record includes them.
 */
import { readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';

const ownerFileName = 'owner';

export interface JobOwner {
  /** The host name, boot id and pid namespace in which `pid` is meaningful. */
  readonly machine: string;
  readonly pid: number;
  /** The process's start time in the system's own format. Empty if unavailable. */
  readonly begun: string;
}

/** Records this process as the owner of a job's folder. */
export function claimJobFolder(folder: string): void {
  const owner: JobOwner = {
    machine: machineIdentity(),
    pid: process.pid,
    begun: startTimeOf(process.pid),
  };
  writeFileSync(`${folder}/${ownerFileName}`, `${JSON.stringify(owner)}\n`);
}

/** Returns the owner of a job's folder, or undefined if there is no valid record. */
export function readJobOwner(folder: string): JobOwner | undefined {
  try {
    const { machine, pid, begun } = JSON.parse(
      readFileSync(`${folder}/${ownerFileName}`, 'utf8'),
    ) as JobOwner;
    const isOwner = typeof machine === 'string' && Number.isSafeInteger(pid) && pid > 0;
    return isOwner && typeof begun === 'string' ? { machine, pid, begun } : undefined;
  } catch {
    return undefined;
  }
}

/** Whether the owner has certainly exited. In case of doubt it counts as running. */
export function isCertainlyGone({ machine: ownerMachine, pid, begun }: JobOwner): boolean {
  if (ownerMachine !== machineIdentity()) return false;
  if (!isRunning(pid)) return true;
  const currentStartTime = startTimeOf(pid);
  // A different start time means that the pid has been reused.
  return begun !== '' && currentStartTime !== '' && begun !== currentStartTime;
}

/** Whether a process of any user has this pid and is not a zombie. */
function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return statusFields(pid)[0] !== 'Z';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

/** Identifies the host, the boot and the pid namespace, which differs between containers. */
function machineIdentity(): string {
  const boot = readOrEmpty(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());
  return [hostname(), boot, readOrEmpty(() => readlinkSync('/proc/self/ns/pid'))].join(' ').trim();
}

function startTimeOf(pid: number): string {
  return statusFields(pid)[19] ?? '';
}

/** The fields of Linux's `/proc/<pid>/stat`, starting with the state after the command name. */
function statusFields(pid: number): readonly string[] {
  const text = readOrEmpty(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  return text.slice(text.lastIndexOf(')') + 2).split(' ');
}

/** Returns an empty string on errors, because only Linux has `/proc`. */
function readOrEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return '';
  }
}
