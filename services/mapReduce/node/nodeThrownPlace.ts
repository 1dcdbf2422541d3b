/**
 * Adds the source location to errors that an app throws, because users see one line and no stack.
 */
import { fileURLToPath } from 'node:url';
import { type Perform, RecordFailure } from '../job/assignment.js';

/** The root of this package's modules. */
const ownUrl = new URL('../../../', import.meta.url);
const own = fileURLToPath(ownUrl);
/** The command-line launcher, which is outside that root. */
const starter = fileURLToPath(new URL('../cli/raftchart.js', ownUrl));

/** Wraps `perform` so that its errors include their source location. */
export function tellingPlace(perform: Perform): Perform {
  return async (assignment) => {
    try {
      await perform(assignment);
    } catch (error) {
      if (!(error instanceof RecordFailure)) throw placed(error);
      throw new RecordFailure(placed(error.cause), error.record);
    }
  };
}

/**
 * Appends the location in user code to an error's message. Without one, returns the error as is.
 */
export function placed(error: unknown): unknown {
  const place = error instanceof Error ? placeOf(error) : undefined;
  if (place === undefined) return error;
  return new Error(`${(error as Error).message} (${place})`, { cause: error });
}

/** Returns the file, line and column of the innermost stack frame that is not in a package. */
function placeOf(error: Error): string | undefined {
  const lines = error.stack?.split('\n') ?? [];
  // A compile error has no frame: its location is the first line of the stack.
  const unread = /^((?:file:|\/|[a-z]:\\).*?)(:\d+)$/iu.exec(lines[0] ?? '');
  if (unread !== null) return `${pathOf(unread[1]!)}${unread[2]}`;
  for (const line of lines) {
    const frame = /(?:\(|at (?:async )?)((?:file:|\/|[a-z]:\\)[^()]*)(:\d+:\d+)\)?$/iu.exec(line);
    if (frame === null) continue;
    const file = pathOf(frame[1]!);
    const isOwn = file.startsWith(own) || file === starter;
    // A system error inside this package, such as a full disk, is not the app's fault.
    if (isOwn && 'syscall' in error) return undefined;
    if (!isOwn && !file.includes('node_modules')) return `${file}${frame[2]}`;
  }
  return undefined;
}

/** Converts a module URL, to which a loader may have added a query, into a path. */
export function pathOf(file: string): string {
  return file.startsWith('file:') ? fileURLToPath(file.replace(/\?.*/u, '')) : file;
}
