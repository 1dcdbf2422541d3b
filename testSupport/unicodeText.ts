/** Random text of all planes. The unit `binary` of fast-check takes a second to start. */
import * as fc from 'fast-check';

const codePoint = fc.oneof(
  fc.nat(0xff),
  fc.nat(0xd7ff),
  fc.integer({ min: 0xe000, max: 0x10ffff }),
);

export const unicodeText: fc.Arbitrary<string> = fc.string({
  unit: codePoint.map((code) => String.fromCodePoint(code)),
});
