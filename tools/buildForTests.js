/** Vitest's global setup: builds `dist` for the tests that start processes. */
import { buildCheckout } from './buildCheckout.js';

export default function buildForTests() {
  if (!buildCheckout()) throw new Error('the build failed: see the errors above');
}
