/**
 * A test app in which a third of the calls exit the process and another third take up to ten
 * seconds, unless the parameter `calm` is set.
 */
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';

export default function crash({ calm }) {
  const maybeCrash = async () => {
    const chance = calm === undefined ? Math.random() : 1;
    if (chance < 0.33) process.exit(1);
    if (chance < 0.66) await pause(Math.random() * 10_000);
  };
  return {
    async map(name, contents) {
      await maybeCrash();
      const pairs = { a: name, b: name.length, c: contents.length, d: 'xyzzy' };
      return Object.entries(pairs);
    },
    async reduce(_, values) {
      await maybeCrash();
      return [...values].map(String).sort().join(' ');
    },
  };
}
