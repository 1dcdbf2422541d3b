/** Checks that every link and picture in the manual refers to an existing file and heading. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { manualPages } from './documentBlocks.fixture.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folders = ['docs', 'examples', 'machines', 'actors', 'services', 'sim', 'properties'];
const rootPages = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md'];
const pages = [...rootPages, ...folders.flatMap(pagesBelow)];

function pagesBelow(folder: string): string[] {
  const names = readdirSync(root + folder, { recursive: true, encoding: 'utf8' });
  const isPage = (name: string) => name.endsWith('.md') && !name.includes('node_modules');
  return names.filter(isPage).map((name) => path.join(folder, name));
}

/** Returns the text of a page without code blocks and comments. */
function proseOf(page: string): string {
  const text = readFileSync(root + page, 'utf8');
  return text.replaceAll(/^(`{3,})[^]*?^\1$/gmu, '').replaceAll(/<!--[^]*?-->/gu, '');
}

/** Returns the anchors that GitHub generates from the headings of a page. */
function anchorsOf(page: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of proseOf(page).matchAll(/^#+ (.+)$/gmu)) {
    const words = heading.replaceAll(/\]\([^)]*\)/gu, '').toLowerCase();
    const anchor = words.replaceAll(/[^\p{L}\p{N}\s_-]/gu, '').replaceAll(/\s/gu, '-');
    let uniqueAnchor = anchor;
    for (let i = 1; anchors.has(uniqueAnchor); i++) uniqueAnchor = `${anchor}-${i}`;
    anchors.add(uniqueAnchor);
  }
  return anchors;
}

const markdownLink = /\]\(([^()\s]+)\)/gu;
const htmlLink = /(?:src|srcset|href)="([^"]+)"/gu;

/** Returns the targets of a page's links, except those on other sites. */
function linksOf(page: string): readonly string[] {
  const prose = proseOf(page).replaceAll(/`[^`\n]*`/gu, '');
  const links = [...prose.matchAll(markdownLink), ...prose.matchAll(htmlLink)];
  return links.map(([, link = '']) => link).filter((link) => !/^\w+:/u.test(link));
}

function isBroken(page: string, link: string): boolean {
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? page : path.join(path.dirname(page), file);
  if (!existsSync(root + target)) return true;
  return anchor !== undefined && !anchorsOf(target).has(anchor);
}

describe('the links of the documents', () => {
  it.each(pages)('%s: every link has a target', (page) => {
    expect(linksOf(page).filter((link) => isBroken(page, link))).toEqual([]);
  });

  it('every link in the installed package leads into the package', () => {
    const listing = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
      cwd: root,
      encoding: 'utf8',
      stdio: 'pipe',
    });
    const [{ files }] = Object.values(JSON.parse(listing)) as [{ files: { path: string }[] }];
    const packed = files.map((file) => file.path);
    const packedPages = packed.filter((file) => file.endsWith('.md'));
    expect(packedPages).toContain('docs/2-guides/actors/state-machines.md');
    const isPacked = (target: string) =>
      packed.some((file) => file === target || file.startsWith(`${target}/`));
    const broken = packedPages.flatMap((page) =>
      linksOf(page)
        .map((link) => link.split('#')[0]!)
        .filter((file) => file !== '' && !isPacked(path.join(path.dirname(page), file)))
        .map((file) => `${page}: ${file}`),
    );
    expect(broken).toEqual([]);
  });

  it('the table of contents names every page of the manual', () => {
    const contents = 'docs/README.md';
    const named = new Set([contents, ...linksOf(contents).map((link) => path.join('docs', link))]);
    expect(manualPages().filter((page) => !named.has(page))).toEqual([]);
  });

  it('every page and heading that a message, comment or alert names exists', () => {
    const pattern = 'docs/[0-9a-z-]+/[A-Za-z/-]+[.]md(#[a-z-]+)?';
    const mentions = execFileSync(
      'git',
      ['grep', '-ohE', pattern, '--', ':!*.md', ':!tools/site'],
      {
        cwd: root,
        encoding: 'utf8',
      },
    );
    const broken = [...new Set(mentions.trim().split('\n'))].filter((link) => isBroken('.', link));
    expect(broken).toEqual([]);
  });
});
