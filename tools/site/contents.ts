/** Derives the navigation and `llms.txt` from `docs/README.md`, the only list of the pages. */
import { posix as path } from 'node:path';

/** A heading or a link of the table of contents. */
export interface Entry {
  readonly text: string;
  /** The path of the page in the repository. A heading has none. */
  readonly file?: string;
  /** The text after the link, without markup. */
  readonly description?: string;
  readonly items: Entry[];
}

const contentsFile = 'docs/README.md';

/** Returns the `##` sections that have links, each with its links and its `###` sections. */
export function readContents(read: (file: string) => string): Entry[] {
  const sections: Entry[] = [];
  let list: Entry[] = [];
  const lines = read(contentsFile)
    .replaceAll(/\n +(?=[^\s-])/gu, ' ')
    .split('\n');
  for (const line of lines) {
    const [, level, heading = ''] = /^(###?) (.+)$/u.exec(line) ?? [];
    const [, text = '', target, rest = ''] = /^ *- \[(.+?)\]\(([^:)]+)\)(.*)$/u.exec(line) ?? [];
    if (level !== undefined) {
      list = [];
      const siblings = level === '##' ? sections : sections.at(-1)?.items;
      siblings?.push({ text: plainText(heading), items: list });
    } else if (target !== undefined) {
      const file = path.join('docs', target.replace(/#.*/u, ''));
      const description = plainText(rest).replace(/^[\s:,.–—-]+/u, '');
      list.push({ text: plainText(text), file, description, items: [] });
    }
  }
  addPagesOfFolders(linksIn(sections), read);
  return sections.filter((section) => linksIn([section]).length > 0);
}

/** Lists below each README the pages of its folder to which only that README links. */
function addPagesOfFolders(links: readonly Link[], read: (file: string) => string): void {
  const listed = new Set(links.map(({ file }) => file));
  for (const { file: index, items } of links.filter(({ file }) => file.endsWith('/README.md'))) {
    if (!index.startsWith('docs/')) continue;
    for (const [, name = ''] of read(index).matchAll(/\]\((\w[\w/-]*\.md)[#)]/gu)) {
      const file = path.join(path.dirname(index), name);
      if (listed.has(file)) continue;
      listed.add(file);
      items.push({ text: plainText(/^# (.+)$/mu.exec(read(file))?.[1] ?? name), file, items: [] });
    }
  }
}

type Link = Entry & { readonly file: string };

/** Returns the links among and below some entries, in reading order. */
export function linksIn(entries: readonly Entry[]): Link[] {
  return entries.flatMap((entry) => [
    ...(entry.file === undefined ? [] : [entry as Link]),
    ...linksIn(entry.items),
  ]);
}

function plainText(markdown: string): string {
  return markdown.replaceAll(/\[(.+?)\]\(.+?\)/gu, '$1').replaceAll(/`|\*\*/gu, '');
}

/** Returns the index for language models, in the format of llmstxt.org. */
export function llmsText(sections: readonly Entry[], summary: string, base: string): string {
  const parts = sections.map((section) => {
    const items = linksIn([section]).map(
      ({ text, file, description }) =>
        `- [${text}](${base}${file})${description ? `: ${description}` : ''}\n`,
    );
    // The format reserves the heading "Optional" for pages that a short context can leave out.
    return `## ${section.text === 'Internals' ? 'Optional' : section.text}\n\n${items.join('')}`;
  });
  return [`# raftchart\n\n> ${summary}\n`, ...parts].join('\n');
}
