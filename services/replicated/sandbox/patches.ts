/** Replaces properties of the platform for a while, and restores them from an undo log. */

type Holder = Record<string, unknown>;

export interface Patch {
  readonly holder: Holder;
  readonly name: string;
  readonly substitute: unknown;
  /** Whether a prototype defines the property. A mock may still override it on `holder`. */
  readonly isInherited?: boolean;
}

/** Returns a patch for each substitute whose property exists on `object` and is writable. */
export function patchesFor(object: unknown, substitutes: Readonly<Holder>): Patch[] {
  if (Object(object) !== object) return [];
  const holder = object as Holder;
  const prototype: object = Object.getPrototypeOf(holder) ?? {};
  const isWritable = (name: string): boolean =>
    Object.getOwnPropertyDescriptor(ownerOf(holder, name) ?? {}, name)?.writable === true;
  return Object.entries(substitutes).flatMap(([name, substitute]) =>
    isWritable(name) ? { holder, name, substitute, isInherited: name in prototype } : [],
  );
}

/** Replacing a method on the prototype that defines it is faster than overriding it on `holder`. */
function ownerOf(holder: Holder, name: string): Holder {
  return Object.hasOwn(holder, name) ? holder : Object.getPrototypeOf(holder);
}

function trySet(holder: Holder, name: string, value: unknown): void {
  try {
    holder[name] = value;
  } catch {
    // The application has frozen the object since this module was loaded.
  }
}

/** Invariant: every applied patch is in the log, even if a method is interrupted at any point. */
export class UndoLog {
  readonly #originals: Patch[] = [];

  get length(): number {
    return this.#originals.length;
  }

  apply(patches: readonly Patch[]): void {
    for (const { holder: object, name, substitute, isInherited } of patches) {
      const holder = isInherited === true ? ownerOf(object, name) : object;
      this.#originals.push({ holder, name, substitute: holder[name] });
      trySet(holder, name, substitute);
    }
  }

  /** Undoes the patches that were applied since the log had this length. */
  rollBackTo(length: number): void {
    for (const originals = this.#originals; originals.length > length; originals.pop()) {
      const { holder, name, substitute } = originals[originals.length - 1]!;
      trySet(holder, name, substitute);
    }
  }
}
