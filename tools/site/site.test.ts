import { describe, expect, it } from 'vitest';
import { linksIn, llmsText, readContents } from './contents.js';
import { findDeadLinks } from './deadLinks.js';
import { collectSite, searchableText } from './pages.js';

function repositoryOf(texts: Readonly<Record<string, string>>) {
  return { files: new Set(Object.keys(texts)), read: (file: string) => texts[file]! };
}

describe('the pages of the site', () => {
  const collect = (page: string) =>
    collectSite(
      repositoryOf({
        'docs/a.md': page,
        'docs/p.svg': '',
        'README.md': '# Top',
        'app/index.html': '<p>',
        'app/lib/main.js': '// ```',
        'unlinked.js': '',
      }),
      ['docs/a.md'],
    );

  it('include each linked file and folder, and nothing else', () => {
    const { pages, files } = collect('[a](../README.md#top) [b](../app) <img src="p.svg">');
    expect(Object.fromEntries(pages)).toEqual({
      'docs/a.md': '[a](./../index.md#top) [b](./../app/index.md) <img src="./p.svg">',
      'index.md': '# Top',
      'app/index.md': '# `app/`\n\n- [`index.html`](./index-html.md)\n- [`lib/`](./lib/index.md)\n',
      'app/index-html.md': '# `app/index.html`\n\n```html\n<p>\n```\n',
      'app/lib/index.md': '# `app/lib/`\n\n- [`main.js`](./main.js.md)\n',
      'app/lib/main.js.md': '# `app/lib/main.js`\n\n````js\n// ```\n````\n',
    });
    expect(files).toContain('docs/p.svg');
    expect(files).not.toContain('unlinked.js');
  });

  it('keep code, comments, anchors and links to other sites', () => {
    const page = '`f[0](x)` [a](#b) [c](https://d.example) <!-- [e](f) -->\n```js\ng[0](y)\n```\n';
    expect(collect(page).pages.get('docs/a.md')).toBe(page);
  });

  it('are refused with a list of the missing pages and pictures', () => {
    expect(() => collect('[`a`](b.md) ![c](d.png) [e](../ap)')).toThrow(
      'dead links:\ndocs/a.md: b.md\ndocs/a.md: d.png\ndocs/a.md: ../ap',
    );
  });

  it('are indexed with only the identifiers and flags of their code', () => {
    const page = 'a\n```js\nconst waitMs = RAFT_X + waitMs; // --dry-run\n```\nb';
    expect(searchableText(page)).toBe('a\n\nwaitMs RAFT_X --dry-run\n\nb');
  });
});

describe('the table of contents', () => {
  const { read } = repositoryOf({
    'docs/README.md': [
      '# Manual\n\n- [Not in a section](x.md)\n\n## About\n\nText with [a link](x.md).',
      '## Guides\n\n- [One](1.md): the `first`\n  page\n\n### Data\n\n- [API](api/README.md)',
      '## Internals\n\n- [Two](2.md) — see [one](1.md)',
    ].join('\n\n'),
    'docs/api/README.md': '[kv](kv.md) [again](kv.md#get) [up](../3.md)',
    'docs/api/kv.md': '# `raftchart/kv`',
  });

  it('gives the navigation its groups and its order', () => {
    const sections = readContents(read);
    expect(sections).toMatchObject([
      { text: 'Guides', items: [{ text: 'One' }, { text: 'Data', items: [{ text: 'API' }] }] },
      { text: 'Internals', items: [{ text: 'Two' }] },
    ]);
    expect(linksIn(sections).map(({ text }) => text)).toEqual([
      'One',
      'API',
      'raftchart/kv',
      'Two',
    ]);
  });

  it('becomes llms.txt', () => {
    expect(llmsText(readContents(read), 'Summary.', '/r/').split('\n\n')).toEqual([
      '# raftchart',
      '> Summary.',
      '## Guides',
      '- [One](/r/docs/1.md): the first page\n- [API](/r/docs/api/README.md)\n' +
        '- [raftchart/kv](/r/docs/api/kv.md)',
      '## Optional',
      '- [Two](/r/docs/2.md): see one\n',
    ]);
  });
});

describe('the check of the built site', () => {
  function check(html: string): string[] {
    const { files, read } = repositoryOf({ 'index.html': '<h1 id="é">', 'a/b.html': html });
    return findDeadLinks(files, read, '/r/');
  }

  it.each([
    '<a href="../#%C3%A9">',
    '<a href="/r/a/b.html#c" id="c">',
    '<a href="https://other.example">',
    '<script>`<img src="missing.png">`</script>',
  ])('accepts %s', (html) => expect(check(html)).toEqual([]));

  it.each([
    ['a missing page', 'a href', 'c.html'],
    ['a missing anchor', 'a href', '../#e'],
    ['a missing picture', 'source srcset', 'p.svg'],
    ['a link without the base path', 'a href', '/a/b.html'],
    ['a font of another origin', 'link href', '//other.example/font.css'],
  ])('reports %s', (_, attribute, target) => {
    expect(check(`<${attribute}="${target}">`)).toEqual([`a/b.html: ${target}`]);
  });
});
