/** Writes the files of `raftchart diagram`, or compares them with what it would write. */
import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { writeOutputFile } from '../outputFile.js';
import { isPngOf, toPng } from './toPng.js';

export interface Output {
  /** Default: standard output. */
  readonly file?: string | undefined;
  /** The content, or the SVG of a PNG. */
  readonly text: string;
  readonly isPng?: boolean;
  /** Whether to create the file's folder if it is missing. */
  readonly createsFolder?: boolean;
}

export async function contentOf({ text, isPng }: Output): Promise<string | Uint8Array> {
  return isPng ? toPng(text) : text;
}

/** Whether a file already holds the output. Git may have changed its line ends. */
export function isCurrent(file: string, { text, isPng }: Output): boolean {
  if (!existsSync(file) || !statSync(file).isFile()) return false;
  const bytes = readFileSync(file);
  const normalized = (content: string) => content.replaceAll('\r\n', '\n');
  return isPng ? isPngOf(bytes, text) : normalized(bytes.toString()) === normalized(text);
}

/** Matches the content of a diagram in any format. */
const diagramPattern =
  /class="paper"|(?:tEXt|urn:|"format": ")raftchart|^(?:stateDiagram|digraph|@startuml)/u;

/** Returns the diagrams below a folder that have the extension, and are not among `outputs`. */
export function otherDiagramsIn(
  folder: string,
  extension: string,
  outputs: readonly Output[],
): readonly string[] {
  const expected = new Set(outputs.map(({ file = '' }) => path.resolve(file)));
  return globSync(`**/*${extension}`, { cwd: folder, ignore: ['**/node_modules/**'] })
    .map((name) => path.join(folder, name))
    .filter((file) => !expected.has(path.resolve(file)))
    .filter((file) => diagramPattern.test(readFileSync(file, 'latin1')))
    .sort();
}

export async function writeOutput(file: string, output: Output): Promise<void> {
  const content = await contentOf(output);
  try {
    if (output.createsFolder) mkdirSync(path.dirname(file), { recursive: true });
  } catch {
    // The write fails next, and reports the file.
  }
  writeOutputFile(file, content, { exitCode: 1 });
}
