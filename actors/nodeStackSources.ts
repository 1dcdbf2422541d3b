/**
 * Adds source files to the stack traces that the library prints. A file of the package bundles many
 * sources, each below a comment with its path. Only the text changes, and nothing in the process.
 */

interface Platform {
  readonly process?: {
    getBuiltinModule(name: string): { readFileSync(url: unknown, encoding: 'utf8'): string };
  };
  readonly URL: new (text: string) => unknown;
}

interface Section {
  readonly line: number;
  readonly source: string;
}

const platform = globalThis as unknown as Platform;
const sectionsByUrl = new Map<string, readonly Section[]>();

/** Turns `at run (URL:1:2)` into `at run [actors/server.ts] (URL:1:2)` in the package's frames. */
export function withSources(stack: string, dist = ownDistUrl()): string {
  if (dist === undefined) return stack;
  return stack.replaceAll(
    /(?<!\.ts(?:\]|:\d+)?) \(?((file:\S+):(\d+):\d+)\)?(?=(?: \{)?$)/gmu,
    (frame, location: string, url: string, line: string) => {
      if (!url.startsWith(dist) || !/^[\w/-]+\.js$/u.test(url.slice(dist.length))) return frame;
      const section = sectionsOf(url).findLast((it) => it.line <= Number(line));
      return section === undefined ? frame : ` [${section.source}] (${location})`;
    },
  );
}

function ownDistUrl(): string | undefined {
  // Unlike the module's URL, its stack is also available in an application's CommonJS bundle.
  return /file:\S*\/dist\/(?=chunks\/)/u.exec(String(new Error('here').stack))?.[0];
}

function sectionsOf(url: string): readonly Section[] {
  if (sectionsByUrl.has(url)) return sectionsByUrl.get(url)!;
  try {
    const text = platform
      .process!.getBuiltinModule('node:fs')
      .readFileSync(new platform.URL(url), 'utf8');
    const sections = text
      .split('\n')
      .flatMap((line, index) =>
        /^\/\/ \S+\.[jtm]+s$/u.test(line) ? { line: index + 1, source: line.slice(3) } : [],
      );
    sectionsByUrl.set(url, sections);
    return sections;
  } catch {
    // The report of one error must not fail with another.
    return [];
  }
}
