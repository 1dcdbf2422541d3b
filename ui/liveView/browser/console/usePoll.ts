/** Calls the administration interface of the process that served the page. */
import { useEffect, useState } from 'preact/hooks';
import type { ActorAdmin } from '../../../../services/platform/operations/admin/actorAdmin.js';
import {
  AdminHttpError,
  httpAdmin,
} from '../../../../services/platform/operations/admin/httpAdmin.js';

const pollIntervalMs = 1_000;
/** How long a poll may take before the page warns that its values are out of date. */
const slowPollMs = 4_000;
const requestTimeoutMs = 15_000;

/** Without `token`, the client uses the token in the page's address. */
export function adminWith(token?: string): ActorAdmin {
  const readToken = new URLSearchParams(location.search).get('token') ?? undefined;
  return httpAdmin(location.origin + location.pathname, token ?? readToken, (url, init) =>
    fetch(url, { ...init, signal: AbortSignal.timeout(requestTimeoutMs) }),
  );
}

/** Says why a request has failed, as a part of a sentence. */
export function problemText(error: Error): string {
  if (!(error instanceof AdminHttpError)) return 'the server does not respond';
  // The error page of a proxy is no use here.
  if (!/^[^<]/u.test(error.message)) return `the request has ended with the status ${error.status}`;
  return error.message.replace(/\.$/u, '');
}

export function problemSentence(error: Error): string {
  return `The page cannot be updated: ${problemText(error)}.`;
}

export interface Polled<T> {
  /** The latest result. It stays while later requests fail. */
  readonly value?: T;
  /** The revision at which `value` was requested. */
  readonly revision?: number;
  readonly error?: Error;
}

/**
 * Repeats a request while the page is visible. `subject` names what is requested, and a result for
 * another subject is never returned. A new `revision` repeats the request at once.
 */
export function usePoll<T>(
  subject: string,
  revision: number,
  load: (admin: ActorAdmin) => Promise<T>,
): Polled<T> {
  const [latest, setLatest] = useState<Polled<T> & { readonly subject?: string }>({});
  useEffect(() => {
    let isCurrent = true;
    const fail = (error: Error) => {
      if (isCurrent) setLatest((old) => ({ ...(old.subject === subject && old), subject, error }));
    };
    const poll = async (): Promise<void> => {
      const warning = setTimeout(() => fail(new Error('no response yet')), slowPollMs);
      try {
        const value = await load(adminWith());
        if (isCurrent) setLatest({ subject, value, revision });
      } catch (error) {
        fail(error as Error);
      }
      clearTimeout(warning);
      // A hidden page gets no animation frames.
      setTimeout(() => requestAnimationFrame(() => isCurrent && void poll()), pollIntervalMs);
    };
    void poll();
    return () => void (isCurrent = false);
  }, [subject, revision]);
  return latest.subject === subject ? latest : {};
}
