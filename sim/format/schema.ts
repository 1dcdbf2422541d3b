/** Validates the simulator's files against the published schemas, a subset of JSON Schema. */

type Primitive = string | number | boolean;

type TypeName = 'object' | 'array' | 'number' | 'integer' | 'string' | 'boolean' | 'null';

/** The supported subset of JSON Schema (draft 2020-12). */
export interface Schema {
  readonly $schema?: string;
  readonly title?: string;
  readonly description?: string;
  /** Documents the default. The validator does not apply it. */
  readonly default?: Primitive;
  /** The required type, or a list of allowed types. */
  readonly type?: TypeName | readonly TypeName[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  /** The schema of properties that are not listed in `properties`; false forbids them. */
  readonly additionalProperties?: false | Schema;
  readonly items?: Schema;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly enum?: readonly Primitive[];
  readonly const?: Primitive;
  /** A tagged union of objects. The tag is the first property that is `const` in every variant. */
  readonly oneOf?: readonly Schema[];
  /** A union without a tag. The value must match at least one alternative. */
  readonly anyOf?: readonly Schema[];
}

/** Returns the schema of an object with these properties only. They are required by default. */
export function strictObject(
  properties: Readonly<Record<string, Schema>>,
  { description, optional = [] }: { description?: string; optional?: readonly string[] } = {},
): Schema {
  const required = Object.keys(properties).filter((name) => !optional.includes(name));
  const documentation = description !== undefined && { description };
  return { type: 'object', ...documentation, additionalProperties: false, required, properties };
}

export interface ValidationError {
  readonly path: readonly (string | number)[];
  /** The actual and the expected value, as in `is 140, and has to be a number up to 100`. */
  readonly message: string;
}

/** Returns the first validation error, or undefined if the value is valid. */
export function validate(schema: Schema, value: unknown): ValidationError | undefined {
  if (schema.oneOf !== undefined) return validateOneOf(schema.oneOf, value);
  const isValid =
    schema.anyOf === undefined
      ? isValidShallow(schema, value)
      : schema.anyOf.some((variant) => validate(variant, value) === undefined);
  if (!isValid)
    return { path: [], message: `is ${excerptOf(value)}, and has to be ${describeSchema(schema)}` };
  if (Array.isArray(value)) return validateItems(schema, value);
  if (typeof value === 'object' && value !== null) {
    return validateProperties(schema, value as Readonly<Record<string, unknown>>);
  }
  return undefined;
}

/** Formats a path, such as `windows[2].fault.percent`. */
export function pathText(path: ValidationError['path']): string {
  const parts = path.map((segment) =>
    typeof segment === 'number' ? `[${segment}]` : `.${truncate(segment)}`,
  );
  return parts.join('').replace(/^\./u, '');
}

/** Validates the value itself, not its children. */
function isValidShallow({ type, ...schema }: Schema, value: unknown): boolean {
  if (schema.const !== undefined) return value === schema.const;
  if (schema.enum !== undefined) return schema.enum.includes(value as Primitive);
  if (type === undefined) return true;
  return typeof type === 'string'
    ? hasType(type, schema, value)
    : type.some((typeName) => hasType(typeName, schema, value));
}

function hasType(type: TypeName, schema: Schema, value: unknown): boolean {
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
      return Number.isSafeInteger(value) && hasType('number', schema, value);
    case 'null':
      return value === null;
    default:
      return typeof value === type;
  }
}

function validateItems({ items }: Schema, value: readonly unknown[]): ValidationError | undefined {
  if (items === undefined) return undefined;
  for (const [index, item] of value.entries()) {
    const error = validate(items, item);
    if (error !== undefined) return withParent(index, error);
  }
  return undefined;
}

function validateProperties(
  { properties = {}, required = [], additionalProperties }: Schema,
  value: Readonly<Record<string, unknown>>,
): ValidationError | undefined {
  for (const name of required) {
    if (Object.hasOwn(value, name)) continue;
    const expectedText = describeSchema(properties[name] ?? {});
    return { path: [name], message: `is missing, and has to be ${expectedText}` };
  }
  for (const [name, child] of Object.entries(value)) {
    const propertySchema = Object.hasOwn(properties, name)
      ? properties[name]
      : additionalProperties;
    if (propertySchema === false) {
      const names = Object.keys(properties).join(', ');
      return { path: [name], message: `is unknown; allowed: ${names}` };
    }
    const error = propertySchema === undefined ? undefined : validate(propertySchema, child);
    if (error !== undefined) return withParent(name, error);
  }
  return undefined;
}

function validateOneOf(variants: readonly Schema[], value: unknown): ValidationError | undefined {
  if (!hasType('object', {}, value)) {
    return { path: [], message: `is ${excerptOf(value)}, and has to be an object` };
  }
  const names = Object.keys(variants[0]?.properties ?? {});
  const name = names.find((candidate) =>
    variants.every(({ properties }) => properties?.[candidate]?.const),
  )!;
  const tag = (value as Readonly<Record<string, unknown>>)[name];
  const variant = variants.find(({ properties }) => properties?.[name]?.const === tag);
  if (variant !== undefined) return validate(variant, value);
  const allowedTags = variants.map(({ properties }) => properties?.[name]?.const).join(', ');
  const actual = tag === undefined ? 'is missing' : `is ${excerptOf(tag)}`;
  return { path: [name], message: `${actual}, and has to be one of ${allowedTags}` };
}

function withParent(segment: string | number, { path, message }: ValidationError): ValidationError {
  return { path: [segment, ...path], message };
}

function describeSchema(schema: Schema): string {
  const { type = [] } = schema;
  if (schema.const !== undefined) return String(schema.const);
  if (schema.enum !== undefined) return `one of ${schema.enum.join(', ')}`;
  if (schema.anyOf !== undefined) return schema.anyOf.map(describeSchema).join(', or ');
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
  return types.length === 0 ? 'anything' : types.map((typeName) => nouns[typeName]).join(', or ');
}

function rangeText({ minimum, maximum }: Schema): string {
  const from = minimum === undefined ? '' : ` from ${minimum}`;
  return maximum === undefined ? from : `${from} up to ${maximum}`;
}

function itemsText({ minItems, maxItems }: Schema): string {
  if (maxItems !== undefined) return ` of ${minItems ?? 0} to ${maxItems}`;
  return minItems === undefined ? '' : ` of ${minItems} or more`;
}

const excerptLengthMax = 40;

/** Formats a value as JSON, shortened for use in an error message. */
function excerptOf(value: unknown): string {
  if (typeof value === 'number') return String(value);
  return truncate(jsonOf(value));
}

function truncate(text: string): string {
  return text.length > excerptLengthMax ? `${text.slice(0, excerptLengthMax - 3)}...` : text;
}

function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value) ?? 'nothing';
  } catch {
    // A value that came from `JSON.parse` fails to stringify only if it is nested too deeply.
    return 'a deeply nested value';
  }
}
