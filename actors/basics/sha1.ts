/** Computes SHA-1 (FIPS 180-4), which identifies a Redis script, or a key in a feed of changes. */

const blockBytes = 64;
const schedule = new Int32Array(80);
const rotate = (word: number, count: number): number => (word << count) | (word >>> (32 - count));

/** Returns the digest as 40 lower-case hexadecimal digits. */
export function sha1Hex(bytes: Uint8Array): string {
  const state = [0x6745_2301, 0xefcd_ab89 | 0, 0x98ba_dcfe | 0, 0x1032_5476, 0xc3d2_e1f0 | 0];
  const restBytes = bytes.length % blockBytes;
  const end = bytes.length - restBytes;
  for (let offset = 0; offset < end; offset += blockBytes) compress(state, bytes, offset);
  const tail = new Uint8Array(restBytes < blockBytes - 8 ? blockBytes : 2 * blockBytes);
  tail.set(bytes.subarray(end));
  tail[restBytes] = 0x80;
  for (let bits = 8 * bytes.length, i = tail.length - 1; bits > 0; bits = Math.floor(bits / 256)) {
    tail[i--] = bits;
  }
  for (let offset = 0; offset < tail.length; offset += blockBytes) compress(state, tail, offset);
  return state.map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}

function compress(state: number[], bytes: Uint8Array, offset: number): void {
  const w = schedule;
  for (let t = 0, i = offset; t < 16; t++, i += 4) {
    w[t] = (bytes[i]! << 24) | (bytes[i + 1]! << 16) | (bytes[i + 2]! << 8) | bytes[i + 3]!;
  }
  for (let t = 16; t < 80; t++) w[t] = rotate(w[t - 3]! ^ w[t - 8]! ^ w[t - 14]! ^ w[t - 16]!, 1);
  let [a, b, c, d, e] = state as [number, number, number, number, number];
  for (let t = 0; t < 80; t++) {
    let mixed: number;
    if (t < 20) mixed = ((b & c) | (~b & d)) + 0x5a82_7999;
    else if (t < 40) mixed = (b ^ c ^ d) + 0x6ed9_eba1;
    else if (t < 60) mixed = ((b & c) | (b & d) | (c & d)) + 0x8f1b_bcdc;
    else mixed = (b ^ c ^ d) + 0xca62_c1d6;
    const next = (rotate(a, 5) + mixed + e + w[t]!) | 0;
    e = d;
    d = c;
    c = rotate(b, 30);
    b = a;
    a = next;
  }
  for (const [i, word] of [a, b, c, d, e].entries()) state[i] = (state[i]! + word) | 0;
}
