/** The error for an XState that this package cannot run on. This file does not import XState. */

/** The range of `peerDependencies`. */
export const supportedXstate = '^5.31.0';

/** The installed XState has another API, or other internals, than this package needs. */
export class UnsupportedXstate extends Error {
  constructor(problem: string) {
    super(`found XState ${installedVersion()}, and raftchart needs ${supportedXstate}${problem}`);
    this.name = 'UnsupportedXstate';
  }
}

interface NodeProcess {
  getBuiltinModule(name: string): { createRequire(url: string): (name: string) => unknown };
}

/** XState does not export its version, and a browser or a bundle has no package.json to read. */
export function installedVersion(): string {
  try {
    const { url } = import.meta as { readonly url: string };
    const modules = (Reflect.get(globalThis, 'process') as NodeProcess).getBuiltinModule('module');
    return (modules.createRequire(url)('xstate/package.json') as { version: string }).version;
  } catch {
    return 'of an unknown version';
  }
}
