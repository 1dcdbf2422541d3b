/** Checks the built HTML, because VitePress checks neither anchors nor its navigation. */

const origin = 'https://site.invalid';

/**
 * Returns `page: target` for each link, anchor or picture without a target, and for each resource
 * of another origin. `files` are the paths of all files of the site, which is served at `base`.
 */
export function findDeadLinks(
  files: ReadonlySet<string>,
  read: (file: string) => string,
  base: string,
): string[] {
  const pages = [...files].filter((file) => file.endsWith('.html'));
  const attributes = new Map(pages.map((page) => [page, attributesOf(read(page))]));
  const anchorsOf = (page: string) =>
    new Set(attributes.get(page)?.flatMap(({ name, value }) => (name === 'id' ? value : [])));
  const anchors = new Map(pages.map((page) => [page, anchorsOf(page)]));

  function exists({ pathname, hash }: URL): boolean {
    if (!pathname.startsWith(base)) return false;
    const file = decodeURI(pathname.replace(/\/$/u, '/index.html').slice(base.length));
    if (hash === '') return files.has(file);
    return anchors.get(file)?.has(decodeURIComponent(hash.slice(1))) === true;
  }

  const dead = pages.flatMap((page) =>
    attributes.get(page)!.flatMap(({ tag, name, value }) => {
      if (name === 'id' || value.startsWith('data:')) return [];
      const url = new URL(value, origin + base + page);
      return (url.origin === origin ? exists(url) : tag === 'a') ? [] : `${page}: ${value}`;
    }),
  );
  return [...new Set(dead)];
}

/** Returns the attributes of a page that define or name a target. */
function attributesOf(html: string): { tag: string; name: string; value: string }[] {
  const markup = html.replaceAll(/(<script\b[^>]*>)[^]*?<\/script>/gu, '$1');
  return [...markup.matchAll(/<(\w+)(\s[^>]*)>/gu)].flatMap(([, tag = '', rest = '']) =>
    Array.from(
      rest.matchAll(/\s(id|href|src|srcset)="([^"]*)"/gu),
      ([, name = '', value = '']) => ({
        tag,
        name,
        value,
      }),
    ),
  );
}
