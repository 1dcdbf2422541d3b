/** Parses the options of SET and GETEX into the flags of a store command. */

import { syntaxError } from '../../protocol/errors.js';
import type { Reply } from '../../protocol/reply.js';
import { argument, keyword, type Request } from '../../protocol/request.js';
import { commandFromRequest, encodeCommand, operation, setFlag } from '../../store/kvCommand.js';
import { type ExpiryRules, parseExpiry } from './expiryArgument.js';

/** Each option's flag, and the flags that conflict with it. */
const setOptions: Readonly<Record<string, { flag: number; conflicts: number }>> = {
  nx: { flag: setFlag.ifAbsent, conflicts: setFlag.ifPresent },
  xx: { flag: setFlag.ifPresent, conflicts: setFlag.ifAbsent },
  get: { flag: setFlag.returnOld, conflicts: 0 },
  keepttl: { flag: setFlag.keepExpiry, conflicts: setFlag.expiresAt | setFlag.expiresIn },
};

const expiryOptions: Readonly<Record<string, { flag: number; unitMs: 1 | 1000 }>> = {
  ex: { flag: setFlag.expiresIn, unitMs: 1000 },
  px: { flag: setFlag.expiresIn, unitMs: 1 },
  exat: { flag: setFlag.expiresAt, unitMs: 1000 },
  pxat: { flag: setFlag.expiresAt, unitMs: 1 },
};

/** Returns the store command for a SET with options, or an error reply. */
export function encodeSetWithOptions(
  request: Request,
  wallMs: number,
): { command: Uint8Array } | { error: Reply } {
  let flags = 0;
  let expiry: { option: string; index: number } | undefined;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (Object.hasOwn(expiryOptions, word)) {
      // An expiry option may be repeated, and the last one wins. Different ones conflict.
      const isConflict = expiry !== undefined && expiry.option !== word;
      if (isConflict || (flags & setFlag.keepExpiry) !== 0 || index + 1 >= request.count) {
        return { error: syntaxError };
      }
      flags |= expiryOptions[word]!.flag;
      expiry = { option: word, index: ++index };
    } else if (Object.hasOwn(setOptions, word) && (flags & setOptions[word]!.conflicts) === 0) {
      flags |= setOptions[word]!.flag;
    } else {
      return { error: syntaxError };
    }
  }
  if (expiry === undefined)
    return { command: commandFromRequest(operation.set, flags, request, 1, 3) };
  const parsed = parseExpiryOption(request, expiry, 'set', wallMs);
  if ('error' in parsed) return parsed;
  const [key, value] = [argument(request, 1), argument(request, 2)];
  return { command: encodeCommand(operation.set, flags, key, value, parsed.digits) };
}

/** Returns the store command for a GETEX with an option, or an error reply. */
export function encodeGetEx(
  request: Request,
  wallMs: number,
): { command: Uint8Array } | { error: Reply } {
  const key = argument(request, 1);
  const option = keyword(request, 2);
  if (option === 'persist' && request.count === 3) {
    return { command: encodeCommand(operation.getAndExpire, 0, key) };
  }
  if (!Object.hasOwn(expiryOptions, option) || request.count !== 4) return { error: syntaxError };
  const parsed = parseExpiryOption(request, { option, index: 3 }, 'getex', wallMs);
  if ('error' in parsed) return parsed;
  const { flag } = expiryOptions[option]!;
  return { command: encodeCommand(operation.getAndExpire, flag, key, parsed.digits) };
}

function parseExpiryOption(
  request: Request,
  { option, index }: { readonly option: string; readonly index: number },
  command: string,
  wallMs: number,
): ReturnType<typeof parseExpiry> {
  const { flag, unitMs } = expiryOptions[option]!;
  const originMs = flag === setFlag.expiresIn ? wallMs : 0;
  const rules: ExpiryRules = { unitMs, originMs, mayBePast: false, command };
  return parseExpiry(request, index, rules);
}
