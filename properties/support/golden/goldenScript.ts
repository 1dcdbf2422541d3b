/**
 * Parses and prints golden scripts. A script consists of a sentence from the paper, the part of a
 * chart that the sentence depends on, and commands (`> deliver S1 S2`), each followed by its trace.
 * Comments (`#`) and blank lines are preserved when a script is regenerated.
 */

/** A command of a script. */
export interface ScriptCommand {
  readonly words: readonly string[];
  /** The comments and blank lines before the next command. */
  readonly remarks: readonly string[];
  /** The line number in the file, from 1. */
  readonly line: number;
}

export interface GoldenScript {
  /** The lines before `removes:`. */
  readonly head: readonly string[];
  /** The part of a chart that the script proves necessary. */
  readonly removes: string;
  /** The lines between `removes:` and the first command. */
  readonly preface: readonly string[];
  readonly commands: readonly ScriptCommand[];
}

/** The result of running a script. */
export interface Played {
  /** The trace lines of each command. */
  readonly traces: readonly (readonly string[])[];
  /** The error of the command after the last trace, if it failed. */
  readonly failure?: string;
}

const removesMark = 'removes: ';
const withoutMark = 'without:';

/** Parses a script. Throws an error that names any missing element. */
export function parseScript(text: string): GoldenScript {
  const lines = text.trimEnd().split('\n');
  const first = lines.findIndex(isCommand);
  if (first < 0) throw new Error('a script has commands: lines that begin with ">"');
  const removes = lines.findIndex((line) => line.startsWith(removesMark));
  if (removes < 1 || removes > first) {
    throw new Error(`a script says before its commands what it needs: "${removesMark}"`);
  }
  const head = lines.slice(0, removes);
  if (!/§|Figure \d/u.test(head.join(' '))) {
    throw new Error('a script opens with a sentence, and says where it stands: (§5.2)');
  }
  const starts = lines.flatMap((line, at) => (isCommand(line) ? [at] : []));
  return {
    head,
    removes: lines[removes]!.slice(removesMark.length),
    preface: lines.slice(removes + 1, first).filter((line) => !line.startsWith(withoutMark)),
    commands: starts.map((at, i) => commandOf(lines.slice(at, starts[i + 1]), at + 1)),
  };
}

/** Prints a script with its traces, and with the first difference that the removal causes. */
export function printScript(script: GoldenScript, now: Played, without: Played): string {
  const lines = script.commands.flatMap(({ words, remarks }, at) => [
    `> ${words.join(' ')}`,
    ...(now.traces[at] ?? []),
    ...remarks,
  ]);
  const { head, removes, preface } = script;
  const other = firstDifference(script, now, without) ?? 'it makes no difference';
  const marks = [`${removesMark}${removes}`, `${withoutMark} ${other}`];
  return `${[...head, ...marks, ...preface, ...lines].join('\n')}\n`;
}

/** Describes the first difference between two results. Undefined if they are equal. */
export function firstDifference(
  { commands }: GoldenScript,
  now: Played,
  without: Played,
): string | undefined {
  for (const [at, { words }] of commands.entries()) {
    const lines = without.traces[at];
    if (lines === undefined) return `"${words.join(' ')}" fails: ${without.failure}`;
    const expected = now.traces[at] ?? [];
    const length = Math.max(lines.length, expected.length);
    for (let i = 0; i < length; i++) {
      if (lines[i] === expected[i]) continue;
      const other = lines[i] === undefined ? `nothing${i > 0 ? ' more' : ''}` : `"${lines[i]}"`;
      return `"${words.join(' ')}" gives ${other}`;
    }
  }
  return undefined;
}

function commandOf([command, ...rest]: readonly string[], line: number): ScriptCommand {
  const remarks = rest.filter((text) => text === '' || text.startsWith('#'));
  return { words: command!.slice(1).trim().split(/ +/u), remarks, line };
}

function isCommand(line: string): boolean {
  return line.startsWith('>');
}
