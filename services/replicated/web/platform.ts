/** Wraps the platform APIs that the web client and the handler use, such as `fetch`. */
import { callListener } from '../model/callListener.js';

/** The part of `fetch` that the client uses. */
export type Fetch = (
  url: string,
  init: {
    readonly method: 'POST';
    readonly headers: Record<string, string>;
    readonly body: string;
    readonly credentials: 'omit' | 'same-origin' | 'include';
    readonly signal: AbortSignal;
  },
) => Promise<{ readonly status: number; text(): Promise<string> }>;

export interface FetchOption {
  /** Replaces the platform's `fetch`. */
  readonly fetch?: Fetch;
}

interface Locks {
  request<T>(
    name: string,
    options: { readonly ifAvailable: true },
    run: (lock: object | null) => Promise<T>,
  ): Promise<T>;
}

interface Platform {
  readonly fetch: Fetch;
  readonly crypto: { getRandomValues(bytes: Uint8Array): Uint8Array };
  readonly console: { error(label: string, error: unknown): void };
  readonly document?: { readonly hidden: boolean; readonly baseURI: string };
  readonly navigator?: { readonly locks?: Locks };
}

const platform = globalThis as unknown as Platform;

export const systemFetch: Fetch = (url, init) => platform.fetch(url, init);

export function randomBytes(count: number): Uint8Array {
  return platform.crypto.getRandomValues(new Uint8Array(count));
}

function logError(error: unknown): void {
  platform.console.error('raftchart/web:', error);
}

/** Calls a listener of the app. An error that it throws is printed, so that the caller goes on. */
export function notify<T>(listener: (value: T) => void, value: T): void {
  callListener(() => listener(value), logError);
}

/** The URL against which relative URLs resolve. Undefined outside a page. */
export function pageUrl(): string | undefined {
  return platform.document?.baseURI;
}

/**
 * How many browser tabs may long-poll one host at once. The limit for hidden tabs is lower, so that
 * some slots remain for visible tabs.
 */
const pollSlots = { hidden: 2, visible: 4 };

/**
 * Runs `poll`, and tells it whether it may keep its connection open. All tabs of a browser share
 * six HTTP/1.1 connections to a host, so six long polls would block every other request. Tabs share
 * a few slots through Web Locks. Without Web Locks (on plain HTTP), only visible tabs long-poll.
 */
export async function withPollSlot<T>(
  host: string,
  poll: (mayWait: boolean) => Promise<T>,
): Promise<T> {
  const { document, navigator } = platform;
  if (document === undefined) return poll(true);
  const locks = navigator?.locks;
  if (locks === undefined) return poll(!document.hidden);
  for (let slot = pollSlots[document.hidden ? 'hidden' : 'visible']; slot > 0; slot--) {
    const name = `raftchart poll ${slot} ${host}`;
    let pollPromise: Promise<T> | undefined;
    const pollIfLocked = async (lock: object | null) => {
      if (lock !== null) await (pollPromise = poll(true));
    };
    // Ignore lock errors, which occur in sandboxed frames. Errors from `poll` are thrown below.
    await locks.request(name, { ifAvailable: true }, pollIfLocked).catch(() => {});
    if (pollPromise !== undefined) return pollPromise;
  }
  return poll(false);
}
