/** Validates the option `migratePayloads`. A misspelt name would leave a payload unconverted. */
import type { AnyStateMachine } from 'xstate';
import { linkDefinitionOf } from '../../../../machines/xstate/replicatedParts.js';
import { childLogicsOf, inlinePlacesOf, isMachine } from '../../model/packing/childLogic.js';
import type { PayloadMigrations } from '../machineVersions.js';

/** Returns the option by the stored names of the machines. */
export function validatePayloads(
  option: unknown,
  machines: Readonly<Record<string, AnyStateMachine>>,
  storedNames: ReadonlyMap<string, string>,
  version: number,
): ReadonlyMap<string, PayloadMigrations> {
  const byMachine = entriesOf(option, 'migratePayloads', Object.keys(machines));
  if (byMachine.length > 0 && version === 1)
    throw new RangeError('migratePayloads needs a `version` above 1');
  for (const [name, changed, path] of byMachine) {
    for (const [kind, value, kindPath] of entriesOf(changed, path, ['input', 'events', 'actors'])) {
      if (kind === 'input') assertFunction([kind, value, kindPath]);
      else if (kind === 'events') entriesOf(value, kindPath).forEach(assertEventFunction);
      else assertActorFunctions(value, kindPath, machines[name]!);
    }
  }
  return new Map(
    byMachine.map(([name, changed]) => [storedNames.get(name) ?? name, changed as never]),
  );
}

type Field = readonly [name: string, value: unknown, path: string];

function entriesOf(object: unknown, path: string, names?: readonly string[]): readonly Field[] {
  if (object === undefined) return [];
  if (typeof object !== 'object' || object === null)
    throw new TypeError(`${path} must be an object`);
  return Object.entries(object).flatMap(([name, value]): Field[] => {
    if (names?.includes(name) === false)
      throw new RangeError(`${path}: there is no ${name}; known: ${names.join(', ') || 'none'}`);
    return value === undefined ? [] : [[name, value, `${path}.${name}`]];
  });
}

function assertFunction([, value, path]: Field): void {
  if (typeof value !== 'function' || value.constructor.name === 'AsyncFunction')
    throw new TypeError(`${path} must be a synchronous function`);
}

function assertActorFunctions(actors: unknown, path: string, machine: AnyStateMachine): void {
  const children = namedChildren(machine);
  for (const [name, parts, actorPath] of entriesOf(actors, path, childNames(machine))) {
    const links = children.filter(([it]) => it === name).map(([, it]) => linkDefinitionOf(it));
    for (const field of entriesOf(parts, actorPath, ['input', 'output', 'error', 'checkpoint'])) {
      assertFunction(field);
      if (field[0] !== 'input' || links.includes(undefined)) continue;
      const { machine: other, question } = links[0]!;
      const rule = question
        ? `the receiver of an ask converts its event; use migratePayloads.${other}.events`
        : `a child instance converts its input; use migratePayloads.${other}.input`;
      throw new RangeError(`${actorPath}.input: ${rule}`);
    }
  }
}

function assertEventFunction(field: Field): void {
  const [type, , path] = field;
  if (/^xstate\.|^@undelivered$|\*$/u.test(type))
    throw new RangeError(`${path}: name one of your own event types, without a wildcard`);
  assertFunction(field);
}

/** Returns the names by which the option can list the logic of a machine and its children. */
export function childNames(root: AnyStateMachine): readonly string[] {
  return [...new Set(namedChildren(root).map(([name]) => name))];
}

function namedChildren(root: AnyStateMachine): readonly (readonly [string, unknown])[] {
  const machines = new Set([root]);
  const children: [name: string, logic: unknown][] = [];
  for (const machine of machines) {
    for (const [src, logic] of childLogicsOf(machine)) {
      const { id } = inlinePlacesOf(machine).get(src) ?? { id: src };
      if (id !== undefined) children.push([id, logic]);
      if (isMachine(logic)) machines.add(logic);
    }
  }
  return children;
}
