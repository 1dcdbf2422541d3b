/** Helpers that show that a contract suite can fail, by running it on faulty implementations. */
import type { Runner } from '../contracts/runner.js';

/** Runs the contract test named `title`. Returns its error message, or undefined if it passes. */
export async function failureOf(
  title: string,
  register: (runner: Runner) => void,
): Promise<string | undefined> {
  const bodies: (() => Promise<void>)[] = [];
  register({
    describe: (_, body) => body(),
    it: (name, body) => {
      if (name === title) bodies.push(body);
    },
  });
  const [body, ...others] = bodies;
  if (body === undefined || others.length > 0) throw new Error(`no unique test: ${title}`);
  return body().then(
    () => undefined,
    (error: Error) => error.message,
  );
}

/** A row in a table of faults: its description, the test that must catch it, and its injector. */
export type ContractFault<Port extends object> = readonly [
  fault: string,
  promise: string,
  make: (original: Port) => Partial<Port>,
];

/** Returns a proxy of `original` in which the members of `fault` take precedence. */
export function faulty<T extends object>(original: T, fault: Partial<T>): T {
  return new Proxy(original, {
    get(target, name) {
      const member: unknown = Reflect.get(name in fault ? fault : target, name);
      return typeof member === 'function' ? (member.bind(target) as unknown) : member;
    },
  });
}
