/**
 * Vitest's global setup: builds `dist`, because tests that start processes run the compiled code.
 */
import { buildCheckout } from './buildCheckout.js';

export default function buildForTests() {
  if (!buildCheckout()) throw new Error('the build failed: see the errors above');
}
