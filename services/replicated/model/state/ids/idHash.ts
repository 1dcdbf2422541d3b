/**
 * The hash by which a group recognizes an id: the first 128 bits of SHA-256 (FIPS 180-4). Among a
 * billion ids, the chance of any collision is below 10^-20, and no client can construct an id that
 * collides with that of another. Browsers have no synchronous SHA-256, so it is implemented here.
 */

/** Four 32-bit words. */
export type IdHash = readonly number[];

// biome-ignore format: a table
const initialState = Int32Array.of(
  0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
);

// biome-ignore format: a table
const roundConstants = Int32Array.of(
  0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
  0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
  0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
  0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
  0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
  0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
  0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
  0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
);

const state = new Int32Array(8);
const schedule = new Int32Array(64);
const unitsPerBlock = 32;

/** The latest result, because a command looks its id up before it adds it. */
let latest: { readonly address: string; readonly id: string; readonly hash: IdHash } | undefined;

/** Snapshots hold these hashes, so the function must never change. */
export function hashOfId(address: string, id: string): IdHash {
  if (latest?.id !== id || latest.address !== address)
    latest = { address, id, hash: hashOfText(`${id.length} ${id}${address}`) };
  return latest.hash;
}

/** Hashes the text as UTF-16BE. UTF-8 would make all lone surrogates equal. */
function hashOfText(text: string): IdHash {
  const { length } = text;
  // The padding has one unit for the end mark, and four for the length in bits.
  const paddedLength = length + 5;
  state.set(initialState);
  for (let start = 0; start < paddedLength; start += unitsPerBlock) {
    const count = Math.min(length - start, unitsPerBlock);
    for (let i = 0; i < 16; i++) schedule[i] = 0;
    for (let i = 0; i < count; i++)
      schedule[i >> 1]! |= text.charCodeAt(start + i) << (i & 1 ? 0 : 16);
    if (count >= 0 && count < unitsPerBlock)
      schedule[count >> 1]! |= 0x8000 << (count & 1 ? 0 : 16);
    if (start + unitsPerBlock >= paddedLength) schedule[15] = 16 * length;
    compress();
  }
  return [state[0]!, state[1]!, state[2]!, state[3]!];
}

const rotate = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits));

function compress(): void {
  for (let i = 16; i < 64; i++) {
    const x = schedule[i - 15]!;
    const y = schedule[i - 2]!;
    const sigma0 = rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3);
    const sigma1 = rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10);
    schedule[i] = schedule[i - 16]! + sigma0 + schedule[i - 7]! + sigma1;
  }
  let [a, b, c, d] = [state[0]!, state[1]!, state[2]!, state[3]!];
  let [e, f, g, h] = [state[4]!, state[5]!, state[6]!, state[7]!];
  for (let i = 0; i < 64; i++) {
    const sum1 = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25);
    const sum0 = rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22);
    const t1 = (h + sum1 + ((e & f) ^ (~e & g)) + roundConstants[i]! + schedule[i]!) | 0;
    const t2 = (sum0 + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + t1) | 0;
    d = c;
    c = b;
    b = a;
    a = (t1 + t2) | 0;
  }
  const words = [a, b, c, d, e, f, g, h];
  for (let i = 0; i < 8; i++) state[i]! += words[i]!;
}
