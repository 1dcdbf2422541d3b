/**
 * CRC-32 as in Ethernet, zip and PNG (reflected, polynomial EDB88320), in portable JavaScript.
 *
 * Uses slicing-by-8: 1 GB/s, three times the speed of a bytewise loop. For a typical batch of 200
 * bytes that matches `zlib.crc32` with its call overhead. For megabytes zlib is seven times as
 * fast, so long inputs use a native implementation if one is registered.
 */

const tableCount = 8;

/** Builds the lookup tables. Table k holds the CRC of a byte followed by k more bytes. */
function makeTables(): Int32Array[] {
  const baseTable = new Int32Array(256).map((_, byte) => {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
    return crc;
  });
  const tables = [baseTable];
  while (tables.length < tableCount)
    tables.push(tables.at(-1)!.map((crc) => (crc >>> 8) ^ baseTable[crc & 0xff]!));
  return tables;
}

type Table = Int32Array;
type Tables = [Table, Table, Table, Table, Table, Table, Table, Table];
const [t0, t1, t2, t3, t4, t5, t6, t7] = makeTables() as Tables;

/** A native CRC-32 of `bytes` that continues from the checksum `seed`. */
export type NativeCrc32 = (bytes: Uint8Array, seed: number) => number;

/** Inputs of at least this many bytes are passed to the native implementation, if there is one. */
const nativeBytesMin = 1_024;
let nativeCrc32: NativeCrc32 | undefined;

export function useNativeCrc32(implementation: NativeCrc32): void {
  nativeCrc32 = implementation;
}

/** Returns the unsigned CRC-32 of `bytes[start..end)`, continuing from the checksum `seed`. */
export function crc32(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  if (nativeCrc32 !== undefined && end - start >= nativeBytesMin)
    return nativeCrc32(bytes.subarray(start, end), seed);
  let crc = ~seed;
  let i = start;
  for (const stop = end - 7; i < stop; i += 8) {
    crc =
      t7[(crc ^ bytes[i]!) & 0xff]! ^
      t6[((crc >>> 8) ^ bytes[i + 1]!) & 0xff]! ^
      t5[((crc >>> 16) ^ bytes[i + 2]!) & 0xff]! ^
      t4[(crc >>> 24) ^ bytes[i + 3]!]! ^
      t3[bytes[i + 4]!]! ^
      t2[bytes[i + 5]!]! ^
      t1[bytes[i + 6]!]! ^
      t0[bytes[i + 7]!]!;
  }
  for (; i < end; i++) crc = t0[(crc ^ bytes[i]!) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}
