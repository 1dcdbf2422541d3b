/** The names and ports of groups. The first has the cluster's name, `main`; then comes `main/2`. */

export const groupNumberMax = 100;

const numberedGroupPattern = /^(.+)\/([2-9]|[1-9]\d|100)$/su;

/** Returns a group's number within its cluster, starting at 1. */
export function groupNumber(name: string): number {
  return Number(numberedGroupPattern.exec(name)?.[2] ?? 1);
}

/** Returns the first group's name, which is the cluster's name, given any group's name. */
export function firstGroup(name: string): string {
  return numberedGroupPattern.exec(name)?.[1] ?? name;
}

/** Returns the name of a cluster's group, given the group's number, which starts at 1. */
export function groupName(cluster: string, number: number): string {
  return number === 1 ? cluster : `${cluster}/${number}`;
}

/**
 * The distance between a server's Raft ports in consecutive groups. `raftchart start` runs at most
 * nine servers on consecutive ports, so the ports of different groups do not overlap.
 */
export const groupPortOffset = 10;

/** Returns a server's port in group `groupNumber` (from 1), given its port in the first group. */
export function groupPort(port: number, groupNumber: number): number {
  return port + (groupNumber - 1) * groupPortOffset;
}
