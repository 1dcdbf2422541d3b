/** Calls the administration interface of the process that served the page. */
import { useEffect, useState } from 'preact/hooks';
import type { ActorAdmin } from '../../../../services/operations/admin/actorAdmin.js';
import { httpAdmin } from '../../../../services/operations/admin/httpAdmin.js';

const pollIntervalMs = 1_000;
const requestTimeoutMs = 15_000;

/** Without `token`, the client uses the live view's token, which may only read. */
export function adminWith(token?: string): ActorAdmin {
  const readToken = new URLSearchParams(location.search).get('token') ?? undefined;
  return httpAdmin(location.origin + location.pathname, token ?? readToken, (url, init) =>
    fetch(url, { ...init, signal: AbortSignal.timeout(requestTimeoutMs) }),
  );
}

export interface Polled<T> {
  /** The latest result. It stays while later requests fail. */
  readonly value?: T;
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
    const poll = async (): Promise<void> => {
      try {
        const value = await load(adminWith());
        if (isCurrent) setLatest({ subject, value });
      } catch (error) {
        if (isCurrent)
          setLatest((old) => ({
            ...(old.subject === subject && old),
            subject,
            error: error as Error,
          }));
      }
      // A hidden page gets no animation frames.
      setTimeout(() => requestAnimationFrame(() => isCurrent && void poll()), pollIntervalMs);
    };
    void poll();
    return () => void (isCurrent = false);
  }, [subject, revision]);
  return latest.subject === subject ? latest : {};
}
