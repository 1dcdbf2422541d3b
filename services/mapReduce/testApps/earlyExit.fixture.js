/** A test app in which some reduce calls take three seconds. */
import { setTimeout as pause } from 'node:timers/promises';

export default function earlyExit() {
  return {
    map: (name) => [[name, 1]],
    async reduce(key, values) {
      if (key.includes('sherlock') || key.includes('tom')) await pause(3_000);
      return [...values].length;
    },
  };
}
