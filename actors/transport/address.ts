/** Parsing of `host:port` addresses, with brackets for IPv6: `[::1]:7101`. */

/** An address to dial or listen on. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * Parses `host:port`. Returns undefined if the text is invalid. The host is not validated, because
 * an existing log may contain any host name. New addresses are checked by {@link validateAddress}.
 */
export function parseAddress(text: string): Address | undefined {
  const match = /^\s*(?:\[([^\]]+)\]|([^:[\]\s]+)):(\d{1,5})\s*$/.exec(text);
  const host = (match?.[1] ?? match?.[2])?.replace(/^localhost$/iu, 'localhost');
  const port = Number(match?.[3]);
  return host === undefined || port > 65_535 ? undefined : { host, port };
}

const formatAdvice = 'write it as host:port, for example 127.0.0.1:7101';

/** Returns why no server can be reached at this address, or undefined if it is well-formed. */
export function validateAddress(text: string): string | undefined {
  const address = parseAddress(text);
  if (address !== undefined && address.port > 0) return validateHost(address.host);
  if (text.includes('://')) return `it is a URL; ${formatAdvice}`;
  if (/^[^[]*:.*:/u.test(text) && /^[\d.:a-f]+(?:%.*)?$/iu.test(text.trim()))
    return 'an IPv6 address needs brackets and a port, for example [::1]:7101';
  return /^\S+:\d+$/u.test(text.trim()) && /:(?:0+|\d{5,})\s*$/u.test(text)
    ? 'a port is a number from 1 to 65535'
    : formatAdvice;
}

/** Declared here because the simulator is type-checked without platform types. */
declare const URL: { canParse(url: string): boolean };

function validateHost(host: string): string | undefined {
  if (host.includes(':')) {
    const isIpv6 = URL.canParse(`http://[${host.replace(/%.*/u, '')}]`);
    return isIpv6 ? undefined : `${host} is not an IPv6 address`;
  }
  if (!/^\d*(?:\.\d*)+$/u.test(host))
    return /[,;=/@"']/u.test(host) ? `${host} is not a host name` : undefined;
  // Accept short and octal IPv4 forms such as 127.1, as the resolver and the URL parser do.
  if (URL.canParse(`http://${host}`) && !host.endsWith('.')) return undefined;
  return `${host} is not an IPv4 address, which has four numbers from 0 to 255`;
}

/** Returns the error message for an invalid address. `label` is a phrase like `of server s1`. */
export function invalidAddressMessage(label: string, text: string | undefined): string {
  const problem = text === undefined ? 'is missing' : `is "${text}"`;
  return `the address ${label} ${problem}; ${validateAddress(text ?? '') ?? formatAdvice}`;
}

/** Whether two strings denote the same address. Ignores case in host names; does no DNS lookup. */
export function isSameAddress(a: string, b: string): boolean {
  const [first, second] = [parseAddress(a), parseAddress(b)];
  if (first === undefined || second === undefined) return a === b;
  return first.port === second.port && first.host.toLowerCase() === second.host.toLowerCase();
}

/** Whether the host is `localhost` or a loopback IP address. Does no DNS lookup. */
export function isLoopback({ host }: Address): boolean {
  return /^(?:localhost|::1|127(?:\.\d{1,3}){3})$/iu.test(host);
}

/** Formats an address, with an IPv6 host in brackets. */
export function addressText({ host, port }: Address): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
