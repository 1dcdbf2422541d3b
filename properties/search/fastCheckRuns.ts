/** Two ways to run fast-check that its `assert` and `sample` do not offer. */
import * as fc from 'fast-check';
import { xorshift128plus } from 'pure-rand/generator/xorshift128plus';
import type { ArbitraryLike } from './arbitraryLike.js';

/**
 * Returns the values of `fc.sample`, but synchronously, since the simulator draws values between
 * two of its steps. As in a property, the first values are biased toward small and extreme ones.
 */
export function sample<T>(
  arbitrary: ArbitraryLike<T>,
  { seed, numRuns }: { readonly seed: number; readonly numRuns: number },
): T[] {
  const property = fc.property(arbitrary as fc.Arbitrary<T>, () => {});
  const generator = xorshift128plus(seed);
  return Array.from({ length: numRuns }, (_, runNumber) => {
    generator.jump();
    return property.generate(new fc.Random(generator), runNumber).value[0];
  });
}

/**
 * Runs a property like `fc.assert`, and returns the result instead of throwing it. The
 * application's global plugins do not apply, since one could end the runs early without a failure.
 */
export async function runProperty<Values>(
  property: fc.Property<Values>,
  parameters: fc.Parameters<Values>,
): Promise<fc.RunDetails<Values>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<Values>>();
  const plugins = [() => ({ onAllRunsComplete: resolve })];
  await fc.assert(property, {
    ...parameters,
    plugins,
    noDefaultPlugins: true,
    noGlobalPlugins: true,
  });
  return promise;
}
