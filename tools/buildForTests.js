/** Vitest's global setup: builds `dist` for the tests that start processes. */
import { buildCheckout } from './buildCheckout.js';

export default function buildForTests(project) {
  // A build takes longer than any quick test.
  const timeoutMs = 3 * project.config.testTimeout || undefined;
  if (!buildCheckout(timeoutMs)) throw new Error('the build failed: see the errors above');
}
