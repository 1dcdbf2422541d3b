/**
 * Renders a trace as a space-time diagram in text. Time runs downwards, each server has a lane, and
 * messages are arrows between lanes. Steps that change nothing, such as most heartbeats, are
 * omitted.
 */

import { assertKnownOptions, type KnownOptions } from '../machines/basics/knownOptions.js';
import type { ServerId } from '../machines/state/entry.js';
import { valueText } from './clients/formatValue.js';
import type { ClientEvent, FaultEvent, LossEvent, StepEvent, TraceEvent } from './trace.js';

export interface SpaceTimeOptions {
  /** Shows only the last `linesMax` lines. Default 60. */
  readonly linesMax?: number;
}

const laneWidth = 5;

/** The character that draws a server's vertical line, for each Raft role. */
const laneStrokes = { follower: '│', preCandidate: '┆', candidate: '┊', leader: '┃' } as const;
const serverDownStroke = ' ';

/** One line of the diagram: its time, the drawn lanes and the caption beside them. */
interface DiagramLine {
  readonly at: number;
  readonly lanes: string;
  readonly text: string;
}

const knownSpaceTimeOptions: KnownOptions<SpaceTimeOptions> = { linesMax: true };

/** Returns the lines of the diagram, starting with the header. */
export function spaceTime(
  servers: readonly ServerId[],
  trace: readonly TraceEvent[],
  options: SpaceTimeOptions = {},
): string[] {
  assertKnownOptions('spaceTime', options, knownSpaceTimeOptions);
  const { linesMax = 60 } = options;
  const builder = new DiagramBuilder(servers);
  for (const event of trace) builder.add(event);
  const { lines } = builder;
  const lastLines = lines.slice(-linesMax);
  const header = servers.map((id) => id.padEnd(laneWidth)).join('');
  const omittedCount = lines.length - lastLines.length;
  return [
    `${'ms'.padStart(9)}  ${header}`.trimEnd(),
    ...(omittedCount === 0 ? [] : [`${'...'.padStart(9)}  ${omittedCount} earlier lines`]),
    ...lastLines.map(({ at, lanes, text }) =>
      `${at.toFixed(1).padStart(9)}  ${lanes}${text}`.trimEnd(),
    ),
  ];
}

class DiagramBuilder {
  readonly lines: DiagramLine[] = [];
  readonly #servers: readonly ServerId[];
  readonly #lastSteps = new Map<ServerId, StepEvent>();

  constructor(servers: readonly ServerId[]) {
    this.#servers = servers;
  }

  add(event: TraceEvent): void {
    switch (event.type) {
      case 'step':
        return this.#addStep(event);
      case 'lost':
        return this.#addLoss(event);
      case 'fault':
      case 'healed':
        return this.#addFault(event);
      default:
        return this.#addClientEvent(event);
    }
  }

  #addStep(event: StepEvent): void {
    const before = this.#lastSteps.get(event.server);
    this.#lastSteps.set(event.server, event);
    const changes = describeChanges(before, event);
    if (changes.length === 0) return;
    const caption = `${event.event}: ${changes.join(', ')}`;
    this.#addLine(event.at, caption, event.from, event.server, event.role === 'leader' ? '◆' : '●');
  }

  /** Adds a line for a lost message. Skips AppendEntries, as heartbeats would flood the diagram. */
  #addLoss({ at, from, to, event }: LossEvent): void {
    if (event.startsWith('AppendEntries')) return;
    this.#addLine(at, `${event} is lost`, from, to, '×');
  }

  #addFault({ type, at, fault, server }: FaultEvent): void {
    const stopsServer = ['crash', 'kill', 'wipe', 'swap'].includes(fault.kind);
    if (type === 'fault' && stopsServer && server !== undefined) this.#lastSteps.delete(server);
    const mark = type === 'fault' ? '↯' : '○';
    const caption = `${type === 'fault' ? 'FAULT' : 'healed:'} ${describeFault(fault)}`;
    this.#addLine(at, caption, undefined, server, mark);
  }

  #addClientEvent({ type, at, client, input, outcome, output }: ClientEvent): void {
    const inputText = input === undefined ? 'a read' : valueText(input);
    const outputText = output === undefined ? '' : ` ${valueText(output)}`;
    const caption =
      type === 'asked'
        ? `client ${client} requests ${inputText}`
        : `client ${client}: ${outcome}${outputText}`;
    this.#addLine(at, caption, undefined, undefined, '');
  }

  #addLine(
    at: number,
    text: string,
    from: ServerId | undefined,
    to: ServerId | undefined,
    mark: string,
  ): void {
    const [fromColumn, toColumn] = [from, to].map(
      (id) => this.#servers.indexOf(id ?? '') * laneWidth,
    );
    const lanes = this.#servers.map((id) => this.#laneCharacter(id).padEnd(laneWidth));
    const cells = lanes.join('').split('');
    if (fromColumn! >= 0 && toColumn! >= 0 && fromColumn !== toColumn) {
      const [left, right] = [Math.min(fromColumn!, toColumn!), Math.max(fromColumn!, toColumn!)];
      for (let column = left + 1; column < right; column++)
        cells[column] = cells[column] === ' ' ? '─' : '┼';
      cells[fromColumn!] = fromColumn! < toColumn! ? '├' : '┤';
      cells[fromColumn! < toColumn! ? toColumn! - 1 : toColumn! + 1] =
        fromColumn! < toColumn! ? '▷' : '◁';
    }
    if (toColumn! >= 0 && mark !== '') cells[toColumn!] = mark;
    this.lines.push({ at, lanes: cells.join(''), text });
  }

  #laneCharacter(id: ServerId): string {
    const last = this.#lastSteps.get(id);
    return last === undefined
      ? serverDownStroke
      : laneStrokes[last.role as keyof typeof laneStrokes];
  }
}

function describeChanges(before: StepEvent | undefined, after: StepEvent): string[] {
  const changes: string[] = [];
  const { role, term, votedFor, lastIndex, commitIndex } = after;
  if (before === undefined) {
    return [`${role} of term ${term}, log up to ${lastIndex}, committed ${commitIndex}`];
  }
  if (before.term !== term) changes.push(`term ${term}`);
  if (before.role !== role) changes.push(role === 'leader' ? 'LEADS' : `is ${role}`);
  if (votedFor !== undefined && (before.votedFor !== votedFor || before.term !== term)) {
    changes.push(`votes for ${votedFor}`);
  }
  if (before.lastIndex !== lastIndex) {
    changes.push(`log ${lastIndex < before.lastIndex ? 'truncated to' : 'up to'} ${lastIndex}`);
  }
  if (before.commitIndex !== commitIndex) changes.push(`committed ${commitIndex}`);
  return changes;
}

function describeFault({ kind, ...rest }: FaultEvent['fault']): string {
  const parts = Object.entries(rest).map(([name, value]) => `${name} ${JSON.stringify(value)}`);
  return [kind, ...parts].join(' ').replaceAll('"', '');
}
