/** Parsing of `host:port` addresses, with brackets for IPv6: `[::1]:7101`. */

/** An address to dial or listen on. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Parses `host:port`. Returns undefined if the text is invalid. */
export function parseAddress(text: string): Address | undefined {
  const match = /^(?:\[([^\]]+)\]|([^:[\]\s]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host === undefined || port > 65_535 ? undefined : { host, port };
}

/** Returns the error message for an invalid address. `label` is a phrase like `of server s1`. */
export function invalidAddressMessage(label: string, text: string | undefined): string {
  const problem = text === undefined ? 'is missing' : `is "${text}"`;
  return `the address ${label} ${problem}; write it as host:port, for example 127.0.0.1:7101`;
}

/** Whether the address is literally a loopback address. Does no DNS lookup. */
export function isLoopback({ host }: Address): boolean {
  return host === 'localhost' || host === '::1' || /^127(?:\.\d{1,3}){3}$/u.test(host);
}
