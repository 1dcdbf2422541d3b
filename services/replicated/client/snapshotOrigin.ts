/**
 * Remembers the instance and the version of a snapshot that a call has returned. They are kept in a
 * private field, which no copy or comparison sees, and which costs far less than a `WeakMap`.
 */

type Origin = readonly [machine: string, key: string, version: number];

/** A subclass adds its fields to the object that this constructor returns. */
// oxlint-disable-next-line typescript/no-extraneous-class -- see above
class Existing {
  constructor(object: object) {
    return object;
  }
}

class Marked extends Existing {
  readonly #origin: Origin;

  constructor(snapshot: object, origin: Origin) {
    super(snapshot);
    this.#origin = origin;
  }

  static originOf(snapshot: object): Origin | undefined {
    return #origin in snapshot ? snapshot.#origin : undefined;
  }
}

/** Marks and returns a snapshot, which must be new. */
export function withOrigin<S extends object>(snapshot: S, origin: Origin): S {
  return new Marked(snapshot, origin) as object as S;
}

export function originOf(snapshot: object): Origin | undefined {
  return Marked.originOf(snapshot);
}
