/** Counts the error replies that a front end has sent, for INFO. */
import { latin1 } from './protocol/latin1.js';

/** The maximum number of error codes that are counted separately. Scripts can invent codes. */
const codesMax = 128;
const codeLengthMax = 32;

export class ErrorCounts {
  total = 0;
  readonly byCode = new Map<string, number>();

  /** Counts the error whose text is `bytes[start, end)`. Text without a code counts as ERR. */
  add(bytes: Uint8Array, start: number, end: number): void {
    const text = latin1(bytes, start, Math.min(end, start + codeLengthMax + 1));
    const code = /^[\w-]+(?= )/u.exec(text)?.[0] ?? 'ERR';
    const count = this.byCode.get(code) ?? 0;
    if (count > 0 || this.byCode.size < codesMax) this.byCode.set(code, count + 1);
    this.total++;
  }

  reset(): void {
    this.total = 0;
    this.byCode.clear();
  }
}
