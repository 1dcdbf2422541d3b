/**
 * Maps addresses to pages of the instance table, and pages to shards. Snapshots and messages
 * between groups depend on both mappings, so the mappings must never change.
 */
import { fnvOfText } from '../../../../actors/wire/fnv.js';

/** The number of pages in the instance table. With a million instances, each holds about 250. */
export const pageCount = 4_096;

/** The number of shards. It is kept low, because each pair of shards needs a message counter. */
export const shardCount = 256;

export const pagesPerShard = pageCount / shardCount;

/** The latest result of `pageIndexOf`, because a step looks up its address several times. */
let latest = { address: '', pageIndex: hashToPage('') };

export function pageIndexOf(address: string): number {
  if (latest.address !== address) latest = { address, pageIndex: hashToPage(address) };
  return latest.pageIndex;
}

function hashToPage(address: string): number {
  const hash = fnvOfText(address);
  return ((hash ^ (hash >>> 15)) >>> 0) % pageCount;
}

export function shardOfAddress(address: string): number {
  return Math.floor(pageIndexOf(address) / pagesPerShard);
}
