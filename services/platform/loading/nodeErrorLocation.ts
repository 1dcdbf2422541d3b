/** Adds the source location to a user's errors, because users see them without a stack trace. */
import { fileURLToPath } from 'node:url';

/** The root of this package's modules. */
const packageUrl = new URL('../../../', import.meta.url);
const packagePath = fileURLToPath(packageUrl);
/** The path of the command-line launcher, which lies outside `packageUrl`. */
const launcherPath = fileURLToPath(new URL('../cli/raftchart.js', packageUrl));

/** Appends the location in user code to an error's message, if the error has such a location. */
export function addErrorLocation(error: unknown): unknown {
  const location = error instanceof Error ? userCodeLocation(error) : undefined;
  if (location === undefined) return error;
  return new Error(`${(error as Error).message} (${location})`, { cause: error });
}

/** Returns the file, line and column of the innermost stack frame that is not in a package. */
function userCodeLocation(error: Error): string | undefined {
  const lines = error.stack?.split('\n') ?? [];
  // A compile error has no frame: its location is the first line of the stack.
  const compileError = /^((?:file:|\/|[a-z]:\\).*?)(:\d+)$/iu.exec(lines[0] ?? '');
  if (compileError !== null) return `${modulePath(compileError[1]!)}${compileError[2]}`;
  for (const line of lines) {
    const frame = /(?:\(|at (?:async )?)((?:file:|\/|[a-z]:\\)[^()]*)(:\d+:\d+)\)?$/iu.exec(line);
    if (frame === null) continue;
    const file = modulePath(frame[1]!);
    const isInPackage = file.startsWith(packagePath) || file === launcherPath;
    // A system error inside this package, such as a full disk, is not the app's fault.
    if (isInPackage && 'syscall' in error) return undefined;
    if (!isInPackage && !file.includes('node_modules')) return `${file}${frame[2]}`;
  }
  return undefined;
}

/** Converts a module URL, to which a loader may have added a query, into a path. */
export function modulePath(file: string): string {
  return file.startsWith('file:') ? fileURLToPath(file.replace(/\?.*/u, '')) : file;
}
