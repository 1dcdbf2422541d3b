/**
 * Quint's evaluator sorts a record's fields again whenever it replaces one of them, although their
 * order cannot have changed. This preload skips that sort.
 */
const { rv } = require('@informalsystems/quint/dist/src/runtime/impl/runtimeValue.js');

const sortedRecord = rv.mkRecord;
const empty = sortedRecord([]);
const orderedMapPrototype = Object.getPrototypeOf(empty.toOrderedMap());

// Only the replacement of a field passes an ordered map.
rv.mkRecord = (fields) =>
  Object.getPrototypeOf(fields) === orderedMapPrototype
    ? new empty.constructor(fields)
    : sortedRecord(fields);
