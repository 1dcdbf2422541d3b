/** Builds and parses group names: the cluster's name, such as `main`, then `main/2` and so on. */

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
