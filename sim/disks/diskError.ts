/** Errors of the simulated disk, with the same codes as Node's. */

const errorMessages = {
  ENOENT: 'no such file',
  EEXIST: 'the file exists already',
  ENOSPC: 'no space is left',
} as const;

export function diskError(path: string, code: keyof typeof errorMessages): Error {
  return Object.assign(new Error(`${path}: ${errorMessages[code]}`), { code });
}
