/**
 * Parses and prints golden scripts. A script consists of a sentence from the paper, the part of a
 * chart that the sentence depends on, and commands (`> deliver S1 S2`), each followed by its trace.
 * Comments (`#`) and blank lines are preserved when a script is regenerated.
 */

export interface ScriptCommand {
  readonly words: readonly string[];
  /** The comments and blank lines before the next command. */
  readonly comments: readonly string[];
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

export interface ScriptResult {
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
  const starts = lines.flatMap((line, index) => (isCommand(line) ? [index] : []));
  return {
    head,
    removes: lines[removes]!.slice(removesMark.length),
    preface: lines.slice(removes + 1, first).filter((line) => !line.startsWith(withoutMark)),
    commands: starts.map((index, i) => parseCommand(lines.slice(index, starts[i + 1]), index + 1)),
  };
}

/** Prints a script with its traces, and with the first difference that the removal causes. */
export function printScript(
  script: GoldenScript,
  intact: ScriptResult,
  mutated: ScriptResult,
): string {
  const lines = script.commands.flatMap(({ words, comments }, index) => [
    `> ${words.join(' ')}`,
    ...(intact.traces[index] ?? []),
    ...comments,
  ]);
  const { head, removes, preface } = script;
  const difference = firstDifference(script, intact, mutated) ?? 'it makes no difference';
  const marks = [`${removesMark}${removes}`, `${withoutMark} ${difference}`];
  return `${[...head, ...marks, ...preface, ...lines].join('\n')}\n`;
}

/** Describes the first difference between two results. Undefined if they are equal. */
export function firstDifference(
  { commands }: GoldenScript,
  intact: ScriptResult,
  mutated: ScriptResult,
): string | undefined {
  for (const [index, { words }] of commands.entries()) {
    const lines = mutated.traces[index];
    if (lines === undefined) return `"${words.join(' ')}" fails: ${mutated.failure}`;
    const expected = intact.traces[index] ?? [];
    const length = Math.max(lines.length, expected.length);
    for (let i = 0; i < length; i++) {
      if (lines[i] === expected[i]) continue;
      const difference =
        lines[i] === undefined ? `nothing${i > 0 ? ' more' : ''}` : `"${lines[i]}"`;
      return `"${words.join(' ')}" gives ${difference}`;
    }
  }
  return undefined;
}

function parseCommand([command, ...rest]: readonly string[], line: number): ScriptCommand {
  const comments = rest.filter((text) => text === '' || text.startsWith('#'));
  return { words: command!.slice(1).trim().split(/ +/u), comments, line };
}

function isCommand(line: string): boolean {
  return line.startsWith('>');
}
