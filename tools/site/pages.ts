/**
 * Collects the pages of the site by following links through the repository.
 *
 * The Markdown is written for GitHub, where a link may lead to any file or folder. The site gives
 * each such target a page: a source file is shown as code, and a folder as its README or as a list.
 */
import { posix as path } from 'node:path';

export interface Repository {
  /** The paths of all files, relative to the root. */
  readonly files: ReadonlySet<string>;
  readonly read: (file: string) => string;
}

export interface Site {
  /** The Markdown for VitePress, by the path of the page. */
  readonly pages: ReadonlyMap<string, string>;
  /** The files of the repository that were reached. The site also serves them unchanged. */
  readonly files: ReadonlySet<string>;
}

/** Files that a browser shows by itself, and that therefore get no page. */
const rawFile = /\.(?:svg|png|jpe?g|gif|json)$/u;

const codeBlock = /^[ \t]*(?<fence>`{3,})[^`\n]*\n[^]*?^[ \t]*\k<fence>`*$/u;
const inlineCode = /(?<ticks>`+)(?:[^\n]|\n(?!\n))*?\k<ticks>/u;
const link = /(?<opening>\]\(|^\[[^\]^\n]+\]: +|\b(?:src|srcset|href)=")(?<target>[^()\s"]+)/u;
const codeOrLink = new RegExp(
  [codeBlock, /<!--[^]*?-->/u, inlineCode, link].map(({ source }) => source).join('|'),
  'gmu',
);

/** Returns the path of the page that shows a file. */
export function pageOf(file: string): string {
  if (file.endsWith('.md')) return file.replace(/(?<=^|\/)README\.md$/u, 'index.md');
  // The router of VitePress does not find a page whose own name ends with `.html`.
  return `${file.replace(/\.html$/u, '-html')}.md`;
}

/** Returns the pages that can be reached from `starts`. Throws if a link has no target. */
export function collectSite(repository: Repository, starts: readonly string[]): Site {
  const pages = new Map<string, string>();
  const deadLinks: string[] = [];
  // Iterating over a set also visits the items that are added meanwhile.
  const reached = new Set(starts);
  for (const file of reached) {
    if (rawFile.test(file)) continue;
    const folder = path.dirname(file);
    const markdown = replaceLinks(markdownOf(repository, file), (target) => {
      const [, name = '', anchor = ''] = /^([^#]*)(.*)$/u.exec(target) ?? [];
      if (name === '') return target;
      const found = find(repository, path.join(folder, decodeURI(name)));
      if (found === undefined) {
        deadLinks.push(`${file}: ${target}`);
        return target;
      }
      reached.add(found);
      const served = rawFile.test(found) ? found : pageOf(found);
      return `./${encodeURI(path.relative(folder, served))}${anchor}`;
    });
    pages.set(pageOf(file), markdown);
  }
  if (deadLinks.length > 0) throw new Error(`dead links:\n${deadLinks.join('\n')}`);
  return { pages, files: new Set([...reached].filter((file) => repository.files.has(file))) };
}

/** Replaces the target of each link and picture that is outside code and has no URL scheme. */
function replaceLinks(markdown: string, replace: (target: string) => string): string {
  return markdown.replaceAll(codeOrLink, (whole: string, ...rest: unknown[]) => {
    const { opening, target } = rest.at(-1) as { opening: string; target?: string };
    return target === undefined || /^\w+:/u.test(target) ? whole : opening + replace(target);
  });
}

/** Returns the file that a path names. A folder stands for its README, even if it has none. */
function find(repository: Repository, name: string): string | undefined {
  if (repository.files.has(name)) return name;
  return entriesOf(repository, name).length > 0 ? path.join(name, 'README.md') : undefined;
}

/** Returns the names in a folder. Those of folders end with a slash. */
function entriesOf({ files }: Repository, folder: string): string[] {
  const prefix = path.join(folder, '/').replace(/^\.\/$/u, '');
  const below = [...files].filter((file) => file.startsWith(prefix));
  const names = below.map((file) => file.slice(prefix.length).replace(/\/.*/u, '/'));
  // GitHub Pages does not publish hidden files.
  return [...new Set(names)].filter((name) => !name.startsWith('.')).sort();
}

function markdownOf(repository: Repository, file: string): string {
  if (!repository.files.has(file)) {
    const folder = path.dirname(file);
    const items = entriesOf(repository, folder).map((name) => `- [\`${name}\`](${name})\n`);
    return `# \`${folder}/\`\n\n${items.join('')}`;
  }
  const text = repository.read(file);
  if (file.endsWith('.md')) return text;
  let fence = '```';
  while (text.includes(fence)) fence += '`';
  const language = /\.([cm]?[jt]s|[jt]sx|yaml|html|css|sh)$/u.exec(file)?.[1] ?? 'txt';
  return `# \`${file}\`\n\n${fence}${language}\n${text.trimEnd()}\n${fence}\n`;
}

/** Returns a page for the search index: each code block is reduced to its identifiers and flags. */
export function searchableText(markdown: string): string {
  return markdown.replaceAll(new RegExp(codeBlock.source, 'gmu'), (block) => {
    const names = new Set(block.match(/\b\w*[a-z][A-Z]\w*|\b[A-Z][A-Z_]{2,}\b|--[a-z][\w-]+/gu));
    return `\n${[...names].join(' ')}\n`;
  });
}
