/** Configures VitePress. Loading this file writes the pages that VitePress reads. */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { linksIn, llmsText, readContents } from '../contents.js';
import { findDeadLinks } from '../deadLinks.js';
import { collectSite, pageOf, searchableText } from '../pages.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const srcDir = path.join(root, 'tools/site/.build/pages');
const outDir = path.join(root, 'tools/site/.build/site');
const base = process.env.SITE_BASE ?? '/';
const summary = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')).description;

const read = (file) => readFileSync(path.join(root, file), 'utf8');
const urlOf = (file) => `/${pageOf(file).replace(/(?<=^|\/)index\.md$|\.md$/u, '')}`;
// The target keeps the router of VitePress from treating the playground as one of its pages.
const playground = { text: 'Playground', link: '/playground.html', target: '_self' };

const site = collectSite({ files: repositoryFiles(), read }, [
  'README.md',
  'docs/README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
]);
const sections = readContents(read);
const listedPages = new Set(linksIn(sections).map(({ file }) => pageOf(file)));
writePages();

/** Returns the files that Git does not ignore, so that no data folder can be published. */
function repositoryFiles() {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', args, { cwd: root, encoding: 'utf8' }).split('\0');
  return new Set(files.filter((file) => file !== '' && existsSync(path.join(root, file))));
}

function writePages() {
  rmSync(path.dirname(srcDir), { recursive: true, force: true });
  for (const file of site.files) {
    // Vite reads the pictures from here.
    if (!site.pages.has(pageOf(file))) cpSync(path.join(root, file), path.join(srcDir, file));
  }
  for (const [page, markdown] of site.pages) {
    const file = path.join(srcDir, page);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, page === 'index.md' ? homePage(markdown) : markdown);
  }
}

/** Returns the README with a banner and the quickstarts in place of its title and summary. */
function homePage(readme) {
  const features = linksIn(sections.slice(0, 1)).map(({ text, file, description = '' }) => ({
    title: text,
    details: description.replace(/^./u, (letter) => letter.toUpperCase()),
    link: urlOf(file),
    linkText: 'Quickstart',
  }));
  const actions = [
    { text: 'Read the manual', link: '/docs/' },
    { ...playground, text: 'Open the playground', theme: 'alt' },
  ];
  const image = {
    src: '/docs/pictures/console.png',
    alt: 'The console: the chart of an order, with the number of instances in each state',
  };
  const hero = { name: 'raftchart', tagline: summary, actions, image };
  const frontmatter = JSON.stringify({ layout: 'home', hero, features });
  return `---\n${frontmatter}\n---\n${readme.replace(/^# .*\n\n(?:.+\n)+/u, '')}`;
}

/** Returns an item of the sidebar. The groups inside it start collapsed. */
function sidebarItem({ text, file, items }, isOpen) {
  return {
    text,
    ...(file !== undefined && { link: urlOf(file) }),
    ...(items.length > 0 && {
      collapsed: !isOpen,
      items: items.map((item) => sidebarItem(item, false)),
    }),
  };
}

/** Adds the files that VitePress does not write, and checks the links of the whole site. */
function finishSite() {
  for (const file of site.files) {
    // The `index.html` of an example must not replace the page of its folder.
    if (!file.endsWith('.html')) cpSync(path.join(root, file), path.join(outDir, file));
  }
  writeFileSync(path.join(outDir, 'llms.txt'), llmsText(sections, summary, base));
  const command = ['dist/cli/main.js', 'playground', '--out', path.join(outDir, playground.link)];
  execFileSync(process.execPath, command, { cwd: root });

  const files = readdirSync(outDir, { recursive: true }).map((file) => file.replaceAll('\\', '/'));
  const readBuilt = (file) => readFileSync(path.join(outDir, file), 'utf8');
  const deadLinks = findDeadLinks(new Set(files), readBuilt, base);
  if (deadLinks.length > 0) throw new Error(`dead links:\n${deadLinks.join('\n')}`);
}

/** Makes Vue show `{{` as text, as GitHub does, instead of evaluating what follows. */
function escapeInterpolations(md) {
  const render = md.renderer.render.bind(md.renderer);
  md.renderer.render = (tokens, options, env) =>
    render(tokens, options, env).replaceAll('{{', '&#123;&#123;');
}

export default defineConfig({
  title: 'raftchart',
  description: summary,
  base,
  srcDir,
  outDir,
  cacheDir: path.join(root, 'tools/site/.build/cache'),
  metaChunk: true,
  // The largest chunk is the search index, which is loaded when the search opens.
  vite: { build: { chunkSizeWarningLimit: 1_200 } },
  ignoreDeadLinks: true, // `collectSite` and `finishSite` check them
  head: [
    ['link', { rel: 'icon', href: 'data:,' }],
    [
      'meta',
      {
        'http-equiv': 'Content-Security-Policy',
        // The policy only forbids other origins. VitePress needs inline scripts and `Function`.
        content: "default-src 'self' data: 'unsafe-inline' 'unsafe-eval'",
      },
    ],
  ],
  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    // GitHub has neither attributes in braces nor emoticons.
    attrs: { disable: true },
    emoji: { shortcuts: {} },
    config: escapeInterpolations,
  },
  transformPageData({ relativePath, frontmatter }) {
    if (!listedPages.has(relativePath)) Object.assign(frontmatter, { prev: false, next: false });
    if (relativePath.startsWith('docs/3-reference/api/')) frontmatter.pageClass = 'api';
  },
  transformHtml(html, _, { page }) {
    // VitePress only logs the error of a page that does not load.
    if (page !== '404.md' && html.includes('class="NotFound"'))
      throw new Error(`${page} is broken`);
  },
  buildEnd: finishSite,
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/', activeMatch: '^/docs/(?!3-reference/api/)' },
      { text: 'API', link: '/docs/3-reference/api/', activeMatch: '^/docs/3-reference/api/' },
      playground,
      { text: 'Changelog', link: '/CHANGELOG' },
    ],
    sidebar: sections.map((section) => sidebarItem(section, section.text !== 'Internals')),
    outline: [2, 3],
    footer: {
      message: [
        `<a href="${base}CONTRIBUTING.html">Contributing</a>`,
        `<a href="${base}SECURITY.html">Security policy</a>`,
        `<a href="${base}llms.txt">llms.txt</a>`,
        'MIT licence',
      ].join(' · '),
    },
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        _render: (markdown, env, md) =>
          listedPages.has(env.relativePath) ? md.render(searchableText(markdown), env) : '',
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            boostDocument: (id) => (id.includes('/docs/internals/') ? 0.3 : 1),
          },
        },
      },
    },
  },
});
