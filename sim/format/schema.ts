/**
 * A validator for the subset of JSON Schema that the simulator's files use. Files are validated
 * with the same schemas that are published.
 */

type Plain = string | number | boolean;

type TypeName = 'object' | 'array' | 'number' | 'integer' | 'string' | 'boolean' | 'null';

/** The supported subset of JSON Schema (draft 2020-12). */
export interface Schema {
  readonly $schema?: string;
  readonly title?: string;
  readonly description?: string;
  /** Documents the default. The validator does not apply it. */
  readonly default?: Plain;
  /** A list allows any of its types. */
  readonly type?: TypeName | readonly TypeName[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  /** The schema of unlisted properties; false forbids them. */
  readonly additionalProperties?: false | Schema;
  readonly items?: Schema;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly enum?: readonly Plain[];
  readonly const?: Plain;
  /** A discriminated union of objects. The tag is the first property that is `const` in all. */
  readonly oneOf?: readonly Schema[];
  /** Any other union. */
  readonly anyOf?: readonly Schema[];
}

/** A validation error and its location. */
export interface Flaw {
  readonly path: readonly (string | number)[];
  /** The actual and the expected value, such as `is 140, and has to be a number up to 100`. */
  readonly flaw: string;
}

/** Returns the first validation error, or undefined if the value is valid. */
export function flawIn(schema: Schema, value: unknown): Flaw | undefined {
  if (schema.oneOf !== undefined) return flawInOneOf(schema.oneOf, value);
  const isRight =
    schema.anyOf === undefined
      ? isAsItself(schema, value)
      : schema.anyOf.some((form) => flawIn(form, value) === undefined);
  if (!isRight) return { path: [], flaw: `is ${shown(value)}, and has to be ${expected(schema)}` };
  if (Array.isArray(value)) return flawInItems(schema, value);
  if (typeof value === 'object' && value !== null) {
    return flawInProperties(schema, value as Readonly<Record<string, unknown>>);
  }
  return undefined;
}

/** Formats a path, such as `windows[2].fault.percent`. */
export function pathText(path: Flaw['path']): string {
  const parts = path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${cut(part)}`));
  return parts.join('').replace(/^\./u, '');
}

/** Validates the value itself, not its children. */
function isAsItself({ type, ...schema }: Schema, value: unknown): boolean {
  if (schema.const !== undefined) return value === schema.const;
  if (schema.enum !== undefined) return schema.enum.includes(value as Plain);
  if (type === undefined) return true;
  return typeof type === 'string'
    ? isOf(type, schema, value)
    : type.some((one) => isOf(one, schema, value));
}

function isOf(type: TypeName, schema: Schema, value: unknown): boolean {
  const { minimum = Number.NEGATIVE_INFINITY, maximum = Number.POSITIVE_INFINITY } = schema;
  switch (type) {
    case 'object':
      return typeof value === 'object' && value !== null && !Array.isArray(value);
    case 'array': {
      const { minItems = 0, maxItems = Number.POSITIVE_INFINITY } = schema;
      return Array.isArray(value) && value.length >= minItems && value.length <= maxItems;
    }
    case 'number':
      return Number.isFinite(value) && (value as number) >= minimum && (value as number) <= maximum;
    case 'integer':
      return Number.isSafeInteger(value) && isOf('number', schema, value);
    case 'null':
      return value === null;
    default:
      return typeof value === type;
  }
}

function flawInItems({ items }: Schema, value: readonly unknown[]): Flaw | undefined {
  if (items === undefined) return undefined;
  for (const [at, item] of value.entries()) {
    const flaw = flawIn(items, item);
    if (flaw !== undefined) return below(at, flaw);
  }
  return undefined;
}

function flawInProperties(
  { properties = {}, required = [], additionalProperties }: Schema,
  value: Readonly<Record<string, unknown>>,
): Flaw | undefined {
  for (const name of required) {
    if (Object.hasOwn(value, name)) continue;
    const right = expected(properties[name] ?? {});
    return { path: [name], flaw: `is missing, and has to be ${right}` };
  }
  for (const [name, part] of Object.entries(value)) {
    const known = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
    if (known === false) {
      const names = Object.keys(properties).join(', ');
      return { path: [name], flaw: `is unknown; allowed: ${names}` };
    }
    const flaw = known === undefined ? undefined : flawIn(known, part);
    if (flaw !== undefined) return below(name, flaw);
  }
  return undefined;
}

function flawInOneOf(forms: readonly Schema[], value: unknown): Flaw | undefined {
  if (!isOf('object', {}, value)) {
    return { path: [], flaw: `is ${shown(value)}, and has to be an object` };
  }
  const names = Object.keys(forms[0]?.properties ?? {});
  const name = names.find((one) => forms.every(({ properties }) => properties?.[one]?.const))!;
  const given = (value as Readonly<Record<string, unknown>>)[name];
  const form = forms.find(({ properties }) => properties?.[name]?.const === given);
  if (form !== undefined) return flawIn(form, value);
  const known = forms.map(({ properties }) => properties?.[name]?.const).join(', ');
  const what = given === undefined ? 'is missing' : `is ${shown(given)}`;
  return { path: [name], flaw: `${what}, and has to be one of ${known}` };
}

function below(part: string | number, { path, flaw }: Flaw): Flaw {
  return { path: [part, ...path], flaw };
}

/** Describes the values that a schema allows. */
function expected(schema: Schema): string {
  const { type = [] } = schema;
  if (schema.const !== undefined) return String(schema.const);
  if (schema.enum !== undefined) return `one of ${schema.enum.join(', ')}`;
  if (schema.anyOf !== undefined) return schema.anyOf.map(expected).join(', or ');
  if (schema.oneOf !== undefined) return 'an object';
  const nouns: Readonly<Record<TypeName, string>> = {
    object: 'an object',
    array: `a list${itemsText(schema)}`,
    number: `a number${rangeText(schema)}`,
    integer: `a whole number${rangeText(schema)}`,
    string: 'a string',
    boolean: 'true or false',
    null: 'null',
  };
  const types = typeof type === 'string' ? [type] : type;
  return types.length === 0 ? 'anything' : types.map((one) => nouns[one]).join(', or ');
}

function rangeText({ minimum, maximum }: Schema): string {
  const from = minimum === undefined ? '' : ` from ${minimum}`;
  return maximum === undefined ? from : `${from} up to ${maximum}`;
}

function itemsText({ minItems, maxItems }: Schema): string {
  if (maxItems !== undefined) return ` of ${minItems ?? 0} to ${maxItems}`;
  return minItems === undefined ? '' : ` of ${minItems} or more`;
}

/** Maximum length of a value or name in an error message. */
const shownMax = 40;

/** Returns the start of a value, as JSON. */
function shown(value: unknown): string {
  if (typeof value === 'number') return String(value);
  return cut(jsonOf(value));
}

function cut(text: string): string {
  return text.length > shownMax ? `${text.slice(0, shownMax - 3)}...` : text;
}

function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value) ?? 'nothing';
  } catch {
    // Parsed JSON fails to stringify only if it is nested too deeply.
    return 'a deeply nested value';
  }
}
