/** Writes a failure report. Loads `node:fs` on demand, because importers also run in browsers. */

/** Node's `process`, or undefined on other platforms. */
const nodeProcess = (globalThis as { process?: typeof process }).process;

/**
 * Writes `files` into `folder`, creating it if needed. Returns the folder. An error is returned
 * instead of thrown, because throwing would hide the failure that is being reported.
 */
export function writeReport(folder: string, files: ReadonlyMap<string, string>): string | Error {
  const fs = nodeProcess?.getBuiltinModule?.('node:fs');
  if (fs === undefined) return new Error('no file system on this platform; omit reportDirectory');
  try {
    fs.mkdirSync(folder, { recursive: true });
    for (const [name, text] of files) fs.writeFileSync(`${folder}/${name}`, text);
  } catch (error) {
    return error as Error;
  }
  return folder;
}
