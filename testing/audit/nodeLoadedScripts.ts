/**
 * The scripts that this thread has loaded, as V8's debugger lists them.
 *
 * The debugger stays enabled, because V8 erases a test runner's block coverage when the last
 * session disables it. All copies of this module share one session.
 */

export interface ScriptLocation {
  readonly scriptId: string;
  readonly lineNumber: number;
  readonly columnNumber: number;
}

function urlOf(file: string): string {
  return process.getBuiltinModule('node:url').pathToFileURL(file).href;
}

class LoadedScripts {
  readonly #session = new (process.getBuiltinModule('node:inspector').Session)();
  readonly #scripts = new Map<string, { url: string; startLine: number; startColumn: number }>();
  readonly #idsByUrl = new Map<string, string>();
  readonly #sources = new Map<string, string>();

  constructor() {
    this.#session.on(
      'Debugger.scriptParsed',
      ({ params: { url: name, scriptId, startLine, startColumn } }) => {
        if (name === '') return;
        const url = name.startsWith('/') ? urlOf(name) : name;
        this.#scripts.set(scriptId, { url, startLine, startColumn });
        this.#idsByUrl.set(url, scriptId);
      },
    );
    this.#session.connect();
    this.#session.post('Debugger.enable', { maxScriptsCacheSize: 0 });
    this.#session.post('Debugger.setSkipAllPauses', { skip: true });
  }

  /** Returns the installed package or the module of Node to which a script belongs. */
  packageOf(scriptId: string): string | undefined {
    const url = this.#scripts.get(scriptId)?.url ?? '';
    return url.startsWith('node:') ? url : /.*\bnode_modules\/((?:@[^/]+\/)?[^/]+)/u.exec(url)?.[1];
  }

  sourceOf(scriptId: string): string {
    // A session on its own thread responds synchronously.
    if (!this.#sources.has(scriptId))
      this.#session.post('Debugger.getScriptSource', { scriptId }, (_, result) =>
        this.#sources.set(scriptId, result?.scriptSource ?? ''),
      );
    return this.#sources.get(scriptId)!;
  }

  offsetOf({ scriptId, lineNumber, columnNumber }: ScriptLocation): number {
    const { startLine = 0, startColumn = 0 } = this.#scripts.get(scriptId) ?? {};
    const source = this.sourceOf(scriptId);
    const lineEnd = /\r\n|[\n\r\u2028\u2029]/gu;
    for (let line = startLine; line < lineNumber; line++) lineEnd.test(source);
    return lineEnd.lastIndex + columnNumber - (lineNumber === startLine ? startColumn : 0);
  }

  /** Returns the id of the CommonJS module that has these exports. */
  ownerOf(exports: object): string | undefined {
    const { cache } = process.getBuiltinModule('node:module').createRequire(process.execPath);
    const file = Object.keys(cache).find((name) => cache[name]?.exports === exports);
    return file && this.#idsByUrl.get(urlOf(file));
  }

  /** Returns the id of the script that another one imports as `specifier`. */
  resolve(specifier: string, importerId: string): string | undefined {
    const { url = '' } = this.#scripts.get(importerId) ?? {};
    try {
      if (specifier.startsWith('.')) {
        const { href } = new URL(specifier, url);
        // A loader for TypeScript completes or replaces the extension.
        const names = [href, href.replace(/js(x?)$/u, 'ts$1'), `${href}.ts`, `${href}/index.ts`];
        const found = names.find((name) => this.#idsByUrl.has(name));
        if (found !== undefined) return this.#idsByUrl.get(found);
      }
      const file = process.getBuiltinModule('node:module').createRequire(url).resolve(specifier);
      return this.#idsByUrl.get(urlOf(file));
    } catch {
      return undefined; // Only a bundler or a test runner knows this specifier.
    }
  }
}

const key = Symbol.for('raftchart.loadedScripts');
let scripts: LoadedScripts | undefined;

export function loadedScripts(): LoadedScripts {
  if (scripts !== undefined) return scripts;
  // A test runner may load this module again for each test file, in a realm of its own.
  const mainGlobal = process.getBuiltinModule('node:vm').runInThisContext('globalThis');
  if (!(key in mainGlobal)) Object.defineProperty(mainGlobal, key, { value: new LoadedScripts() });
  return (scripts = mainGlobal[key] as LoadedScripts);
}
