/**
 * Everything that depends on the internals of the pinned version of Quint: a faster record update,
 * and direct calls of its evaluator, which avoid parsing and type-checking a trace as source text.
 *
 * Values cross as plain JavaScript: numbers, strings, booleans, arrays, objects, Set, Map, and
 * `{ tag, value }` for a variant. They must not be changed, because conversions are cached.
 */
const { readFileSync } = require('node:fs');
const path = require('node:path');

const internal = (file) => require(`@informalsystems/quint/dist/src/${file}.js`);
const { rv } = internal('runtime/impl/runtimeValue');

// The evaluator sorts a record's fields again whenever it replaces one of them, although their
// order cannot have changed. Only that replacement passes an ordered map.
const sortedRecord = rv.mkRecord;
const emptyRecord = sortedRecord([]);
const orderedMapPrototype = Object.getPrototypeOf(emptyRecord.toOrderedMap());
rv.mkRecord = (fields) =>
  Object.getPrototypeOf(fields) === orderedMapPrototype
    ? new emptyRecord.constructor(fields)
    : sortedRecord(fields);

const plainValues = new WeakMap();
const quintValues = new WeakMap();

function remember(plain, value) {
  plainValues.set(value, plain);
  quintValues.set(plain, value);
}

function toQuint(plain) {
  if (typeof plain === 'number') return rv.mkInt(plain);
  if (typeof plain === 'string') return rv.mkStr(plain);
  if (typeof plain === 'boolean') return rv.mkBool(plain);
  if (!quintValues.has(plain)) remember(plain, compoundToQuint(plain));
  return quintValues.get(plain);
}

function compoundToQuint(plain) {
  if (Array.isArray(plain)) return rv.mkList(plain.map(toQuint));
  if (plain instanceof Set) return rv.mkSet([...plain].map(toQuint));
  if (plain instanceof Map) return rv.mkMap([...plain].map((pair) => pair.map(toQuint)));
  if ('tag' in plain)
    return rv.mkVariant(plain.tag, 'value' in plain ? toQuint(plain.value) : rv.mkTuple([]));
  return rv.mkRecord(Object.entries(plain).map(([name, field]) => [name, toQuint(field)]));
}

function toPlain(value) {
  const kind = value.constructor.name.slice('RuntimeValue'.length);
  if (kind === 'Int') return Number(value.value);
  if (kind === 'Str' || kind === 'Bool') return value.value;
  if (!plainValues.has(value)) remember(compoundToPlain(kind, value), value);
  return plainValues.get(value);
}

function compoundToPlain(kind, value) {
  if (kind === 'TupleOrList') return value.list.toArray().map(toPlain);
  if (kind === 'Map') return new Map([...value.map].map((pair) => pair.map(toPlain)));
  if (kind === 'Variant') {
    const tag = value.label;
    return value.value.kind === 'Tup' ? { tag } : { tag, value: toPlain(value.value) };
  }
  if (kind !== 'Record') return new Set([...value].map(toPlain));
  const record = {};
  value.map.forEach((field, name) => {
    record[name] = toPlain(field);
  });
  return record;
}

/** Loads a Quint file with its imports. Throws if it has a syntax error or an unknown name. */
exports.load = function load(file) {
  const { parse } = internal('parsing/quintParserFrontend');
  const { buildDef } = internal('runtime/impl/builder');
  const { Evaluator } = internal('runtime/impl/evaluator');
  const resolver = internal('parsing/sourceResolver').fileSourceResolver();
  const source = resolver.lookupPath(path.dirname(file), path.basename(file));
  const ids = internal('idGenerator').newIdGenerator();
  const { modules, table, errors } = parse(ids, file, source, readFileSync(file, 'utf8'));
  if (errors.length > 0) throw new Error(errors.map(({ message }) => message).join('\n'));
  const definitions = modules.flatMap(({ declarations }) => declarations);
  const random = internal('rng').newRng(0n);
  const evaluator = new Evaluator(table, internal('runtime/trace').noExecutionListener, random);
  const compiled = new Map();

  function unwrap(name, result) {
    if (result.isLeft()) throw new RangeError(`${name}: ${result.value.message}`);
    return result.value;
  }

  function evaluate(name) {
    if (!compiled.has(name)) {
      const definition = definitions.find((item) => item.name === name);
      compiled.set(name, buildDef(evaluator.builder, definition));
    }
    return unwrap(name, compiled.get(name)(evaluator.ctx));
  }

  return {
    read: (name) => toPlain(evaluate(name)),
    call: (name, ...args) =>
      toPlain(unwrap(name, evaluate(name).toArrow()(evaluator.ctx, args.map(toQuint)))),
    perform(action) {
      const isEnabled = evaluate(action).toBool();
      if (isEnabled) evaluator.ctx.varStorage.shiftVars();
      return isEnabled;
    },
    // A seed is a position in one random sequence, so nearby seeds would overlap.
    seed: (seed) => random.setState(BigInt(seed) << 32n),
  };
};
