/**
 * Reads the `schemas` of a machine, and checks what comes from outside an instance against them.
 *
 * A schema is a Standard Schema (https://standardschema.dev), which zod, Valibot and ArkType
 * implement. XState 5 only keeps them in the machine's configuration, also after `provide`.
 */
import type { AnyStateMachine, EventObject } from 'xstate';
import type { SchemaIssue } from '../../../../actors/raftError.js';
import { matchesEvent, statesIn } from '../../../../machines/xstate/stateNodes.js';
import { transitionsByEvent } from '../../../../machines/xstate/xstateInternals.js';
import { limits } from '../../model/limits.js';
import { copyPacked, type Packed, pack, unpack } from '../../model/packing/pack.js';
import { withErrors } from '../../model/packing/packExtensions.js';
import { SchemaRejection } from '../../model/rejection.js';
import type { Finding } from './notReplicable.js';

/** The part of version 1 of the specification that a check needs. */
interface StandardSchema {
  readonly '~standard': {
    validate(value: unknown): { readonly value?: unknown; readonly issues?: readonly Issue[] };
  };
}

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: unknown })[];
}

export interface Schemas {
  readonly input?: StandardSchema | undefined;
  readonly events?: Readonly<Record<string, StandardSchema>> | undefined;
}

/** Nothing comes from outside for the others, which only describe a machine. */
const knownKeys = ['input', 'events', 'context', 'output', 'emitted', 'meta', 'tags', 'children'];
const [textLengthMax, pathLengthMax, shownIssuesMax] = [200, 16, 3];

export function schemasOf({ schemas }: AnyStateMachine): Schemas {
  return schemas ?? {};
}

const isSchema = (it: unknown): boolean => typeof Object(it)['~standard']?.validate === 'function';

/** Finds the schemas of a machine that would check nothing. */
export function unusedSchemasIn(name: string, machine: AnyStateMachine): readonly Finding[] {
  const [schemas, findings] = [schemasOf(machine), [] as Finding[]];
  const report = (reason: string, remedy: string): void =>
    void findings.push({ machine: name, state: machine.id, reason, remedy });
  const checkKind = (path: string, schema: unknown): void => {
    if (isSchema(schema)) return;
    report(`${path} is not a Standard Schema`, 'use zod, Valibot or ArkType, or remove it');
  };
  for (const key of Object.keys(schemas))
    if (!knownKeys.includes(key)) report(`schemas.${key} is unknown`, 'use input or events');
  if ('input' in schemas) checkKind('schemas.input', schemas.input);
  if (isSchema(schemas.events)) {
    report('schemas.events is one schema', 'give each type of event its own, as in { pay: … }');
    return findings;
  }
  const taken = statesIn(machine.root).flatMap((node) => [...transitionsByEvent(node).keys()]);
  for (const [type, schema] of Object.entries(schemas.events ?? {})) {
    const path = `schemas.events.${type}`;
    checkKind(path, schema);
    if (!/^xstate\.|^@|\*$/u.test(type) && taken.some((it) => matchesEvent(it, type))) continue;
    report(`${path} names no event that the chart takes from outside`, 'correct or remove it');
  }
  return findings;
}

export function eventSchemaOf({ events }: Schemas, event: Packed): StandardSchema | undefined {
  const { type } = event as unknown as EventObject;
  return events && Object.hasOwn(events, type) ? events[type] : undefined;
}

/** Returns the event as its schema gives it. The schema describes all fields except `type`. */
export function parseEvent(schema: StandardSchema, event: Packed): Packed {
  const { type, ...payload } = unpack(copyPacked(event), 'event', withErrors) as EventObject;
  const output = parse(schema, payload, `the event ${type}`);
  if (typeof output !== 'object' || output === null)
    throw new Error(`the schema of the event ${type} must give an object`);
  return pack(Object.assign({ type }, output, { type }), 'event', withErrors);
}

/** Returns the output of a schema, or throws its issues. */
export function parse(schema: StandardSchema, value: unknown, subject: string): unknown {
  const result = schema['~standard'].validate(value);
  // zod also returns a promise if a refinement or a transformation throws.
  if ('then' in result) {
    const remedy = 'make it synchronous, and move other checks into an activity';
    throw new Error(`the schema of ${subject} is async or has thrown; ${remedy}`);
  }
  if (!result.issues) return result.value;
  const issues = dataOf(result.issues);
  const texts = issues
    .slice(0, shownIssuesMax)
    .map(({ path, message }) => (path.length === 0 ? message : `${path.join('.')}: ${message}`));
  const otherCount = result.issues.length - texts.length;
  if (otherCount > 0) texts.push(`and ${otherCount} more`);
  throw new SchemaRejection(`${subject} is invalid (${texts.join('; ')})`, issues);
}

/** Returns the first issues as JSON, without the fields in which a library repeats the value. */
function dataOf(issues: readonly Issue[]): SchemaIssue[] {
  const kept: SchemaIssue[] = [];
  let length = 0;
  for (const { message, path = [] } of issues) {
    // The path of ArkType is a subclass of Array.
    const keys = [...path].slice(0, pathLengthMax).map((segment) => {
      const key = typeof segment === 'object' ? segment.key : segment;
      return Number.isSafeInteger(key) ? (key as number) : String(key).slice(0, textLengthMax);
    });
    const issue = { message: message.slice(0, textLengthMax), path: keys };
    length += JSON.stringify(issue).length;
    if (length > limits.errorDataLengthMax && kept.length > 0) break;
    kept.push(issue);
  }
  return kept;
}
