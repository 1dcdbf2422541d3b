/**
 * Writes the JSON schemas of the simulator's files to `docs/schemas` or the given folder: `node
 * .build/tools/reference/writeSchemas.js [folder]`. They are the schemas that the parsers use, and
 * a test fails if the committed copies are out of date.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { definitions } from '../../sim/format/faultSchema.js';
import { historySchemas } from '../../sim/format/historySchema.js';
import { resultSchema } from '../../sim/format/resultFormat.js';
import { groupsScheduleSchema, scheduleSchema } from '../../sim/format/scheduleFormat.js';
import type { Schema } from '../../sim/format/schema.js';
import { traceSchema } from './traceSchema.js';

export const publishedSchemas: ReadonlyMap<string, Schema> = new Map([
  ['schedule.json', scheduleSchema],
  ['schedule-groups.json', groupsScheduleSchema],
  ['trace.json', traceSchema],
  ['result.json', resultSchema],
  ...Object.entries(historySchemas).map(([model, schema]): [string, Schema] => [
    `history-${model}.json`,
    schema,
  ]),
]);

/** A JSON object or array that is longer than this is split over several lines. */
const lineLengthMax = 100;

export function writeSchemas(): ReadonlyMap<string, string> {
  const texts = [...publishedSchemas].map(([name, schema]): [string, string] => [
    name,
    `${formatJson(withDefinitions(schema), 0)}\n`,
  ]);
  return new Map(texts);
}

/** Replaces named subschemas with `$ref`s, and appends their definitions as `$defs`. */
function withDefinitions(schema: Schema): object {
  const names = new Map(Object.entries(definitions).map(([name, value]) => [value, name]));
  const usedDefinitions = new Set<string>();
  const withRefs = (value: unknown): unknown => {
    const name = names.get(value as Schema);
    if (name === undefined) return mapChildren(value);
    usedDefinitions.add(name);
    return { $ref: `#/$defs/${name}` };
  };
  const mapChildren = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(withRefs);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, withRefs(part)]));
  };
  const document = mapChildren(schema) as object;
  const $defs: Record<string, unknown> = {};
  // The loop also visits the names that `mapChildren` adds to `usedDefinitions` meanwhile.
  for (const name of usedDefinitions) $defs[name] = mapChildren(definitions[name]);
  return usedDefinitions.size === 0 ? document : { ...document, $defs };
}

/** Formats JSON on one line if it fits after `prefixLength` characters, and else on several. */
function formatJson(value: unknown, indent: number, prefixLength = indent): string {
  const singleLine = formatOnOneLine(value);
  const isPrimitive = typeof value !== 'object' || value === null;
  if (isPrimitive || prefixLength + singleLine.length < lineLengthMax) return singleLine;
  const space = ' '.repeat(indent + 2);
  const parts = Array.isArray(value)
    ? value.map((item) => space + formatJson(item, indent + 2))
    : Object.entries(value).map(([name, part]) => {
        const label = `${space}${JSON.stringify(name)}: `;
        return label + formatJson(part, indent + 2, label.length);
      });
  const [open, close] = Array.isArray(value) ? '[]' : '{}';
  return `${open}\n${parts.join(',\n')}\n${' '.repeat(indent)}${close}`;
}

function formatOnOneLine(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatOnOneLine).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const parts = Object.entries(value).map(([name, part]) => `"${name}": ${formatOnOneLine(part)}`);
  return parts.length === 0 ? '{}' : `{ ${parts.join(', ')} }`;
}

async function main(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  for (const [name, text] of writeSchemas()) {
    await writeFile(path.join(folder, name), text);
    console.log(path.join(folder, name));
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  main(process.argv[2] ?? path.join('docs', 'schemas')).catch((error: Error) => {
    console.error(`writeSchemas: ${error.message}; run it in the project folder, or name a folder`);
    process.exitCode = 1;
  });
}
