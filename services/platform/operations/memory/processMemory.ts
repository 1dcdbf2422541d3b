/** What a host tells its services about the memory of their process. */

/** An amount of memory, and the part of it that is on the JavaScript heap. */
export interface MemorySize {
  readonly bytes: number;
  readonly heapBytes: number;
}

/** The budget that the groups of one process share. `used` omits histories and caches. */
export interface ProcessMemory {
  readonly limit: MemorySize;
  readonly used: MemorySize;
  readonly groupCount: number;
}
