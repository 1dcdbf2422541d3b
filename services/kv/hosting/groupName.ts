/**
 * Builds and parses group names. The first group has the cluster's name, such as `main`; the others
 * are `main/2`, `main/3` and so on.
 */

/** Maximum number of groups in a cluster. */
export const groupNumberMax = 100;

const numberedGroupPattern = /^(.+)\/([2-9]|[1-9]\d|100)$/su;

/** Returns a group's number within its cluster, starting at 1. */
export function groupNumber(name: string): number {
  return Number(numberedGroupPattern.exec(name)?.[2] ?? 1);
}

/**
 * Returns the name of a cluster's first group, given the name of any of its groups. The first group
 * has the same name as the cluster.
 */
export function firstGroup(name: string): string {
  return numberedGroupPattern.exec(name)?.[1] ?? name;
}

/** Returns the name of a cluster's group, given the group's number, which starts at 1. */
export function groupName(cluster: string, number: number): string {
  return number === 1 ? cluster : `${cluster}/${number}`;
}
