/** How it is shown that a contract can fail: implementations with a fault, and what they break. */
import type { Runner } from './runner.js';

/** Why `promise` is broken, in the words of the contract; undefined if it is kept. */
export async function breach(
  promise: string,
  register: (runner: Runner) => void,
): Promise<string | undefined> {
  const bodies: (() => Promise<void>)[] = [];
  register({
    describe: (_, body) => body(),
    it: (name, body) => {
      if (name === promise) bodies.push(body);
    },
  });
  const [body, ...others] = bodies;
  if (body === undefined || others.length > 0) throw new Error(`not one promise: ${promise}`);
  return body().then(
    () => undefined,
    (error: Error) => error.message,
  );
}

/** A fault for a table of them: what it is, which promise it breaks, and how it comes about. */
export type Fault<Port extends object> = readonly [
  fault: string,
  promise: string,
  make: (honest: Port) => Partial<Port>,
];

/** The same, but for what `fault` has. */
export function faulty<T extends object>(honest: T, fault: Partial<T>): T {
  return new Proxy(honest, {
    get(target, name) {
      const found: unknown = Reflect.get(name in fault ? fault : target, name);
      return typeof found === 'function' ? (found.bind(target) as unknown) : found;
    },
  });
}
