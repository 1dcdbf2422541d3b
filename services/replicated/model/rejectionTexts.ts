/**
 * Classifies the rejections that arrive as text alone: those of a log below feature level 7, and
 * the redirects of a group. At levels 5 and 6, the patterns of the temporary reasons decide which
 * outcomes an id remembers, so they must not change.
 */
import type { RejectionReason } from '../../../actors/raftError.js';
import {
  earlierReleaseReason,
  invalidStartReason,
  level7MissingPattern,
  noCodeReason,
} from './state/instanceCommand.js';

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

/** The rejections of earlier releases that a client explains in words of its own. */
const specialCases = {
  /** A case of `unsupported`: the cluster lacks the `send` command itself. */
  noSendCommand: new RegExp(`^send: .*${earlierReleaseReason}|^there is no such duty: `, 'su'),
  /** The group's feature level is too low for `create: false` or `rejectUnhandled`. */
  noCreateOption: new RegExp(`^${invalidStartReason}$`, 'u'),
  /** The group is below feature level 7, and the step needs that. */
  noLevel7: level7MissingPattern,
  /** The server runs 0.5.0. */
  noErasure: /^invalid system command: \{"duty":"(?:erase|purge)"/u,
  /** The group is below feature level 9, and so has no dead letters. */
  noDeadLetters: /^invalid system command: .*"operation":"(?:redeliver|discard)"/su,
  /** The group is below feature level 10, and can discard only all dead letters of a receiver. */
  noDiscardUntil: /^invalid system command: .*"operation":"discardUntil"/su,
  /** 0.2.0 has mistaken a list query for the query of one instance. */
  noListQuery: /^(?:a key is a text|there is no machine undefined)/u,
  /** An upgrade has found instances that the new version cannot run. */
  incompatibleInstances: /version \d+ (?:does not have|cannot take over) .*/su,
} as const;

/** If `error` is that special case, returns the part of its message that says so. */
export function rejectionTextOf(
  error: unknown,
  name: keyof typeof specialCases,
): string | undefined {
  const { message } = Object(error) as Partial<Error>;
  return typeof message === 'string' ? specialCases[name].exec(message)?.[0] : undefined;
}
