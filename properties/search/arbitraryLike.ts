/** The type of the options that take a generator from the user's own copy of fast-check. */

/**
 * A fast-check generator, such as `fc.nat()`, from any copy of version 4 or 5. It has the methods
 * of `fc.Arbitrary`, but does not name the classes that make the types of two copies incompatible.
 */
export interface ArbitraryLike<T> {
  generate(random: any, biasFactor: number | undefined): any;
  canShrinkWithoutContext(value: unknown): value is T;
  shrink(value: T, context: unknown): any;
  filter<U extends T>(refinement: (value: T) => value is U): ArbitraryLike<U>;
  filter(predicate: (value: T) => boolean): ArbitraryLike<T>;
  map<U>(mapper: (value: T) => U, unmapper?: (value: unknown) => T): ArbitraryLike<U>;
  chain<U>(chainer: (value: T) => ArbitraryLike<U>): ArbitraryLike<U>;
}
