/** Converts an SVG to PNG with resvg, compiled to WebAssembly, and the fonts of the system. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { homedir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { crc32 } from 'node:zlib';
import { globSync } from 'tinyglobby';
import { CliError } from '../cliError.js';

/** The part of the optional peer dependency's interface that this file uses. */
interface ResvgPackage {
  initWasm(module: Uint8Array): Promise<void>;
  readonly Resvg: new (svg: string, options: object) => { render(): { asPng(): Uint8Array } };
}

const packageName = '@resvg/resvg-wasm';
/** Images have two pixels for each unit, unless they would then have more pixels than this. */
const pixelsMax = 40_000_000;
/** The files of the fonts that the style sheet names. */
const latinFonts =
  '{Menlo,Helvetica,consola,consolab,segoeui,segoeuib,Liberation{Mono,Sans}-{Regular,Bold},' +
  'DejaVuSans{,Mono}{,-Bold}}.tt[fc]';
/** Large fonts, which are read only for text in other scripts. */
const otherFonts = '{NotoSans*-Regular,Arial Unicode,msyh,malgun,Nirmala,wqy-*}.{ttf,ttc,otf}';

let resvg: Promise<ResvgPackage> | undefined;

export async function toPng(svg: string): Promise<Uint8Array> {
  const { Resvg } = await (resvg ??= loadResvg());
  const [, width = 1, height = 1] = (/viewBox="0 0 (\d+) (\d+)"/u.exec(svg) ?? []).map(Number);
  const zoom = Math.min(2, Math.sqrt(pixelsMax / (width * height)));
  const options = { fitTo: { mode: 'zoom', value: zoom }, font: { fontBuffers: fontsFor(svg) } };
  const png = new Resvg(svg, options).render().asPng();
  const endChunkBytes = 12;
  const end = png.length - endChunkBytes;
  return Buffer.concat([png.subarray(0, end), digestChunk(svg), png.subarray(end)]);
}

/** Whether an image was made from this SVG. Its pixels may differ, since they depend on fonts. */
export function isPngOf(png: Buffer, svg: string): boolean {
  return png.includes(digestChunk(svg));
}

/** Returns a PNG text chunk with the digest of the SVG. */
function digestChunk(svg: string): Buffer {
  const typeAndData = `tEXtraftchart\0${createHash('sha256').update(svg).digest('hex')}`;
  const chunk = Buffer.alloc(typeAndData.length + 8);
  chunk.writeUInt32BE(typeAndData.length - 4);
  chunk.write(typeAndData, 4, 'latin1');
  chunk.writeUInt32BE(crc32(typeAndData), chunk.length - 4);
  return chunk;
}

/** Looks beside this package, and then in the current project, since npx installs elsewhere. */
async function loadResvg(): Promise<ResvgPackage> {
  for (const require of [import.meta.url, path.resolve('package.json')].map(createRequire)) {
    let wasmFile: string;
    try {
      wasmFile = require.resolve(`${packageName}/index_bg.wasm`);
    } catch {
      continue;
    }
    const loaded = require(packageName) as ResvgPackage;
    await loaded.initWasm(readFileSync(wasmFile));
    return loaded;
  }
  throw new CliError(`PNG needs one more package; run \`npm install --save-dev ${packageName}\``);
}

function fontsFor(svg: string): Uint8Array[] {
  const folders = [
    '/usr/share/fonts',
    '/usr/local/share/fonts',
    '/System/Library/Fonts',
    path.join(homedir(), '.local/share/fonts'),
    path.join(process.env['WINDIR'] ?? 'C:\\Windows', 'Fonts'),
  ];
  const hasOtherScripts = /[^\P{L}\p{sc=Latin}\p{sc=Greek}\p{sc=Cyrillic}]/u.test(svg);
  const files = [latinFonts, ...(hasOtherScripts ? [otherFonts] : [])].flatMap((names) =>
    folders.flatMap((cwd) => globSync(`**/${names}`, { cwd, absolute: true }).sort()),
  );
  if (files.length === 0)
    throw new CliError('PNG needs a font; install DejaVu or Liberation, or use --format svg');
  return files.map((file) => readFileSync(file));
}
