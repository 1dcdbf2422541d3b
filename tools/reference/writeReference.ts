/**
 * Generates pages of `docs/3-reference`: `api/`, with one page per entry point, from the built
 * declarations, and `options.md` from the command line's parser. Usage:
 * `node .build/tools/reference/writeReference.js [folder]`. CI fails if the committed pages are out
 * of date, so every change to the public API shows up in review.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { Extractor, ExtractorConfig, type ExtractorMessage } from '@microsoft/api-extractor';
import type { Actions } from '../../cli/actions.js';
import { program } from '../../cli/program.js';
import { type ApiItem, isExported } from './apiItem.js';
import { commonNames, namesOf, recommendedNames } from './commonNames.js';
import { metricsPage } from './metricsPage.js';
import { optionsPage } from './optionsPage.js';
import { redisCommandsPage } from './redisCommandsPage.js';
import { entryPage } from './referencePage.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));

interface EntryPoint {
  /** The import specifier. */
  readonly name: string;
  /** The path of the entry point's declaration file. */
  readonly types: string;
}

/** Returns those entry points of the package that export code. */
function entryPoints(): readonly EntryPoint[] {
  const { exports } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<string, string | { readonly types: string }>>;
  };
  return Object.entries(exports).flatMap(([entry, target]) =>
    typeof target === 'string'
      ? []
      : [{ name: entry.replace('.', 'raftchart'), types: path.join(root, target.types) }],
  );
}

/** Returns all pages by file name. Throws if API Extractor reports an error. */
export function writeReference(): ReadonlyMap<string, string> {
  const pages = new Map<string, string>();
  const scratchFolder = mkdtempSync(path.join(tmpdir(), 'raftchart-reference-'));
  try {
    const modelFile = path.join(scratchFolder, 'entry.api.json');
    const itemsByEntry = new Map(
      entryPoints().map(({ name, types }) => [name, itemsOf(types, modelFile)]),
    );
    for (const { name, types: typesPath } of entryPoints()) {
      const { topics, lighterEntry = '' } = commonNames[name]!;
      const elsewhere = new Set(
        itemsByEntry
          .get(lighterEntry)
          ?.filter(isExported)
          .map((item) => item.name),
      );
      for (const ownName of topics.flatMap(namesOf)) elsewhere.delete(ownName);
      const items = itemsByEntry.get(name)!;
      pages.set(fileOf(name), entryPage(name, purposeOf(typesPath), items, topics, elsewhere));
    }
  } finally {
    rmSync(scratchFolder, { recursive: true, force: true });
  }
  pages.set('redis-commands.md', redisCommandsPage());
  pages.set('metrics.md', metricsPage());
  pages.set('README.md', indexPage());
  return pages;
}

function fileOf(entry: string): string {
  return `${entry.replaceAll('/', '-')}.md`;
}

function indexPage(): string {
  const rows = entryPoints().map(({ name, types: typesPath }) => {
    const { runsIn, guide } = commonNames[name]!;
    const links = (recommendedNames[name]?.split(' ') ?? []).map(
      (exported) => `[\`${exported}\`](${fileOf(name)}#${exported.toLowerCase()})`,
    );
    const cells = [
      `[\`${name}\`](${fileOf(name)})`,
      runsIn,
      `${firstSentence(purposeOf(typesPath))} [Guide](../../${guide})`,
      links.join(', '),
    ];
    return `| ${cells.join(' | ')} |`;
  });
  return `# API reference

Each entry point of the package has a page. It starts with the names that have examples,
and marks the rest as advanced. The [compatibility promise](../compatibility.md) covers programs
that follow the manual: they keep working, or the changelog has the upgrade step.
An entry point that runs "anywhere" imports no module of Node, so it also runs in a browser.

| entry point | runs in | contents | names that the guides use |
| --- | --- | --- | --- |
${rows.join('\n')}

[Redis commands](redis-commands.md) lists the commands of the key-value store.
[Metrics](metrics.md) lists the metrics that a server exports to Prometheus.

\`npm run reference\` generates these pages from the doc comments, whose examples run as tests.
`;
}

/** Returns the opening doc comment of an entry point's source, without the entry point's name. */
function purposeOf(typesPath: string): string {
  const source = typesPath.replace(path.join(root, 'dist'), root).replace('.d.ts', '.ts');
  const [, text = ''] = /\/\*\*([^]*?)\*\//u.exec(readFileSync(source, 'utf8')) ?? [];
  const singleLine = text
    .replaceAll(/\n\s*\*/gu, ' ')
    .replaceAll(/\s+/gu, ' ')
    .trim();
  return singleLine.replace(/^`?raftchart[^:]*: (.)/u, (_, first: string) => first.toUpperCase());
}

function firstSentence(text: string): string {
  return text.replace(/\. .*$/u, '.');
}

function itemsOf(typesPath: string, modelFile: string): readonly ApiItem[] {
  const compilerOptions = {
    target: 'es2025',
    module: 'nodenext',
    moduleResolution: 'nodenext',
    strict: true,
    lib: ['es2025', 'esnext.disposable', 'dom'],
    types: ['node'],
    skipLibCheck: true,
  };
  const silentReporting = { default: { logLevel: 'none' as const } };
  const config = ExtractorConfig.prepare({
    configObject: {
      projectFolder: root,
      mainEntryPointFilePath: typesPath,
      compiler: { overrideTsconfig: { compilerOptions, files: [typesPath] } },
      docModel: { enabled: true, apiJsonFilePath: modelFile, includeForgottenExports: true },
      messages: {
        extractorMessageReporting: silentReporting,
        tsdocMessageReporting: silentReporting,
      },
    } as never,
    configObjectFullPath: undefined,
    packageJsonFullPath: path.join(root, 'package.json'),
  });
  const errors: string[] = [];
  Extractor.invoke(config, {
    localBuild: true,
    messageCallback(message: ExtractorMessage) {
      message.handled = true;
      if (message.logLevel === ('error' as never)) errors.push(message.text);
    },
  });
  if (errors.length > 0) throw new Error(errors.join('\n'));
  const model = JSON.parse(readFileSync(modelFile, 'utf8')) as {
    readonly members: readonly ApiItem[];
  };
  return model.members[0]!.members!;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const folder = process.argv[2] ?? path.join(root, 'docs/3-reference');
  mkdirSync(path.join(folder, 'api'), { recursive: true });
  const write = (name: string, text: string) => {
    writeFileSync(path.join(folder, name), text);
    console.log(path.join(folder, name));
  };
  write('options.md', optionsPage(program('', {} as Actions)));
  for (const [name, text] of writeReference()) write(`api/${name}`, text);
}
