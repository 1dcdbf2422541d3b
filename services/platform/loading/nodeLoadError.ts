/**
 * Locates the syntax error in a module that failed to load. Node prints the location only for an
 * uncaught error, so a child process imports the module again. The second import runs no user code,
 * because Node compiles all imported modules before it evaluates any of them.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { addErrorLocation, modulePath } from './nodeErrorLocation.js';
import { inheritedFlags } from './nodeInheritedFlags.js';

/** Timeout for locating a syntax error, in ms. The error is then reported without a location. */
const timeoutMs = 20_000;

/** Describes in one line why a module cannot be loaded, with the source location if known. */
export function describeLoadError(file: string, cause: unknown): string {
  return locatedMessageOf(file, cause).replace(/\s*\n\s*/gu, ' ');
}

function locatedMessageOf(file: string, cause: unknown): string {
  const locatedError = addErrorLocation(cause);
  if (locatedError !== cause || !(cause instanceof SyntaxError))
    return locatedError instanceof Error ? locatedError.message : String(locatedError);
  const location = syntaxErrorLocation(pathToFileURL(file).href);
  return location === undefined ? cause.message : `${cause.message} (${location})`;
}

/** Returns the file and line of the syntax error, if Node reports them. */
function syntaxErrorLocation(url: string): string | undefined {
  const program = `await import(${JSON.stringify(url)})`;
  const flags = [...inheritedFlags(process.execArgv), '--input-type=module', '-e', program];
  const options = { encoding: 'utf8', timeout: timeoutMs } as const;
  const { stderr } = spawnSync(process.execPath, flags, options);
  const [, file, line] = /^((?:file:|\/|[a-z]:\\).*):(\d+)$/imu.exec(stderr) ?? [];
  return file === undefined ? undefined : `${modulePath(file)}:${line}`;
}
