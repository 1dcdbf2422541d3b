/** A non-cryptographic 64-bit hash of a run's events, to check that two runs are identical. */
export class Digest {
  #highHash = 0x9e3779b9;
  #lowHash = 0x85ebca6b;

  /** Adds a number, truncated to a multiple of 1/16. */
  add(value: number): void {
    const x = (value * 16) | 0;
    this.#highHash = Math.imul(this.#highHash ^ x, 0x21f0aaad) ^ (this.#highHash >>> 15);
    this.#lowHash =
      Math.imul(this.#lowHash ^ this.#highHash, 0x735a2d97) ^ (this.#lowHash >>> 13) ^ x;
  }

  addBytes(bytes: Uint8Array): void {
    // This is `add` for each byte. Local variables make it several times as fast.
    let [high, low] = [this.#highHash | 0, this.#lowHash | 0];
    for (let i = 0; i < bytes.length; i++) {
      const x = bytes[i]! << 4;
      high = Math.imul(high ^ x, 0x21f0aaad) ^ (high >>> 15);
      low = Math.imul(low ^ high, 0x735a2d97) ^ (low >>> 13) ^ x;
    }
    this.#highHash = high;
    this.#lowHash = low;
  }

  addText(text: string): void {
    for (let i = 0; i < text.length; i++) this.add(text.charCodeAt(i));
  }

  /** Returns the hash as 16 hexadecimal digits. */
  toString(): string {
    const hex = (x: number) => (x >>> 0).toString(16).padStart(8, '0');
    return hex(this.#highHash) + hex(this.#lowHash);
  }
}
