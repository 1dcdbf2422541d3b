/** Validates input as UTF-8, because decoding would silently replace invalid bytes. */
import { isUtf8 } from 'node:buffer';

/** The character that a decoder substitutes for invalid bytes. Valid text may contain it too. */
const replacementCharacter = '\ufffd';

/**
 * Throws if `bytes` is not valid UTF-8. The error names the file and the offset. `text` is the
 * decoded form of `bytes`, and `from` is the offset of `bytes` in the file.
 */
export function assertUtf8(text: string, bytes: Uint8Array, name: string, from: number): void {
  if (!text.includes(replacementCharacter) || isUtf8(bytes)) return;
  const remedy = 'specify its encoding (for example --encoding latin1)';
  throw new Error(
    `${name} is not valid UTF-8 at byte ${from + firstInvalidOffset(text, bytes)}: ${remedy}`,
  );
}

function firstInvalidOffset(text: string, bytes: Uint8Array): number {
  for (
    let index = text.indexOf(replacementCharacter);
    ;
    index = text.indexOf(replacementCharacter, index + 1)
  ) {
    const offset = Buffer.byteLength(text.slice(0, index));
    const isLiteral = Buffer.from(replacementCharacter).equals(bytes.subarray(offset, offset + 3));
    if (!isLiteral) return offset;
  }
}

export function stripBom(text: string): string {
  return text.startsWith('\ufeff') ? text.slice(1) : text;
}
