/**
 * Classifies the rejections that arrive as text alone: those of a log below feature level 7, and
 * the redirects of a group. At levels 5 and 6, the patterns of the temporary reasons decide which
 * outcomes an id remembers, so they must not change.
 */
import type { RejectionReason } from '../../../actors/raftError.js';
import { earlierReleaseReason, noCodeReason } from './state/instanceCommand.js';

const patterns: readonly (readonly [RejectionReason, RegExp])[] = [
  ['failed', /retry\(\) resumes it, forget\(\) removes it$/u],
  ['needsInput', /call start\(\{ input \}\) first$/u],
  ['unfit', new RegExp(`${noCodeReason}$`, 'u')],
  ['overloaded', /; try again later$|^the limit of \d+ (?:instances|pending timers) is reached$/u],
  ['paused', / is paused: resume it first$/u],
  ['moved', /^(?:MOVED|TRYAGAIN) \d+ /u],
  // The other reasons are final. 0.2.0 says "there is no such duty".
  ['unsupported', new RegExp(`${earlierReleaseReason}|there is no such duty: `, 'u')],
  ['unknownMachine', /^there is no machine .*; known machines: /su],
  ['ended', / is final: it accepts no more events$/u],
  ['timedOut', /; look for an endless loop, or raise stepTimeoutMs$/u],
  ['tooLarge', /: \w+Max is \d+$|; the limit is \d+$/u],
];

export function reasonOfText(message: string): RejectionReason {
  return patterns.find(([, pattern]) => pattern.test(message))?.[0] ?? 'threw';
}
