/** Draws the diagrams that the marked blocks of a Markdown file ask for. */
import path from 'node:path';
import { Command } from 'commander';
import { readSource } from '../../diagram/loading/nodeSourceFiles.js';
import { fencedCode, markedBlocksOf, withBlockText } from '../../diagram/markdownBlocks.js';
import { badInput } from '../cliError.js';
import { type DiagramOptions, formatOf, renderDiagram } from './diagram.js';
import { withDrawingOptions } from './diagramCommand.js';
import type { Output } from './diagramOutput.js';
import { diagramSource, isBuiltInChart, type Loading } from './diagramSource.js';

export function isMarkdown(file: string): boolean {
  return /\.(?:md|markdown)$/iu.test(file);
}

/** Returns the updated file and the images that it shows, or nothing if it has no marked block. */
export async function markdownOutputs(file: string, loading: Loading): Promise<readonly Output[]> {
  const outputs: Output[] = [];
  let place = file;
  try {
    let markdown = readSource(file);
    const blocks = markedBlocksOf(markdown);
    for (const block of blocks.toReversed()) {
      place = `${file}, line ${block.line}`;
      const { text, image } = await drawBlock(block.args, path.dirname(file), loading);
      if (image !== undefined) outputs.push(image);
      markdown = withBlockText(markdown, block, text);
    }
    return blocks.length === 0 ? [] : [...outputs, { file, text: markdown }];
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === 'ENOENT' ? 'there is no such file' : message.replace(/^error: /u, '');
    throw badInput(`${place}: ${reason}`, error);
  }
}

/** Returns a block's text: code, or a link to the file of `--out`. Paths start at `folder`. */
async function drawBlock(
  args: readonly string[],
  folder: string,
  loading: Loading,
): Promise<{ readonly text: string; readonly image?: Output }> {
  const command = withDrawingOptions(new Command().argument('<machine>'))
    .helpOption(false)
    .exitOverride()
    .configureOutput({ writeErr() {} })
    .parse(args, { from: 'user' });
  const { coverage, instances, ...given } = command.opts<DiagramOptions>();
  const inFolder = (file: string) => (path.isAbsolute(file) ? file : path.join(folder, file));
  const options = {
    ...given,
    ...(coverage !== undefined && { coverage: inFolder(coverage) }),
    ...(instances !== undefined && { instances: inFolder(instances) }),
  };
  const { out, format = out === undefined ? 'mermaid' : formatOf(out) } = options;
  const isImage = format === 'svg' || format === 'png';
  if (out === undefined && (isImage || format === 'html'))
    throw badInput(`--format ${format} needs a file; add --out`);
  const name = command.args[0]!;
  const source = await diagramSource(
    isBuiltInChart(name) ? name : inFolder(name),
    options,
    loading,
  );
  const text = await renderDiagram(source, format, options);
  if (out === undefined) return { text: fencedCode(format, text) };
  const label = `Statechart of ${source.chart.name.replaceAll(/[[\]\\]/gu, '\\$&')}`;
  const url = encodeURI(out).replaceAll('(', '%28').replaceAll(')', '%29');
  return {
    text: `${isImage ? '!' : ''}[${label}](${url})`,
    image: { file: inFolder(out), text, isPng: format === 'png', createsFolder: true },
  };
}
