/** Encodes a screenshot as a PNG with a small palette, which cuts the file size to a third. */
import { crc32, deflateSync } from 'node:zlib';

const coloursMax = 32;

/** The squared distance between two colours, each 0xRRGGBB. */
function distance(a: number, b: number): number {
  const difference = (shift: number) => ((a >> shift) & 255) - ((b >> shift) & 255);
  return difference(16) ** 2 + difference(8) ** 2 + difference(0) ** 2;
}

/** Builds a palette by repeatedly adding the colour whose pixels have the largest total error. */
function paletteOf(counts: ReadonlyMap<number, number>): number[] {
  const palette: number[] = [];
  const colours = [...counts].map(([colour, count]) => ({ colour, count, error: 1e6 }));
  while (palette.length < Math.min(coloursMax, colours.length)) {
    const { colour } = colours.reduce((a, b) => (b.count * b.error > a.count * a.error ? b : a));
    palette.push(colour);
    for (const it of colours) it.error = Math.min(it.error, distance(it.colour, colour));
  }
  return palette;
}

function chunk(type: string, data: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), Buffer.from(type), data, Buffer.alloc(4)]);
  bytes.writeUInt32BE(data.length);
  bytes.writeUInt32BE(crc32(bytes.subarray(4, -4)), bytes.length - 4);
  return bytes;
}

export function indexedPng(rgba: Buffer, width: number): Buffer {
  const pixels = Array.from({ length: rgba.length / 4 }, (_, n) => rgba.readUIntBE(n * 4, 3));
  const counts = new Map<number, number>();
  for (const pixel of pixels) counts.set(pixel, (counts.get(pixel) ?? 0) + 1);
  const palette = paletteOf(counts);
  const nearest = (pixel: number) =>
    palette.indexOf(palette.reduce((a, b) => (distance(b, pixel) < distance(a, pixel) ? b : a)));
  const indexes = new Map([...counts.keys()].map((pixel) => [pixel, nearest(pixel)]));
  const height = pixels.length / width;
  // Each row starts with its filter type, 0.
  const rows = Buffer.alloc(pixels.length + height);
  for (const [n, pixel] of pixels.entries())
    rows[n + Math.floor(n / width) + 1] = indexes.get(pixel)!;
  // The PNG header: width and height, bit depth 8, and colour type 3 (indexed).
  const header = Buffer.from([0, 0, 0, 0, 0, 0, 0, 0, 8, 3, 0, 0, 0]);
  header.writeUInt32BE(width, 0);
  header.writeUInt32BE(height, 4);
  return Buffer.concat([
    Buffer.from('\x89PNG\r\n\x1a\n', 'latin1'),
    chunk('IHDR', header),
    chunk('PLTE', Buffer.from(palette.flatMap((it) => [it >> 16, (it >> 8) & 255, it & 255]))),
    chunk('IDAT', deflateSync(rows, { level: 9 })),
    chunk('IEND', Buffer.alloc(0)),
  ]);
}
