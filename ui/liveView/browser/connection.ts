/** Receives the live view's frames. Fails over to another process if the stream ends or stalls. */
import type { LiveFrame } from '../../../services/platform/operations/monitoring/live/liveFrame.js';
import { History } from '../history.js';
import { isLoadedDirectly, peerStreamUrls, streamUrl } from './streamUrls.js';

/** The delay before reconnecting after connections to all processes have failed, in ms. */
const retryDelayMs = 1_000;
/**
 * A stream has stalled after this many checks without a frame. Counting checks instead of time
 * avoids false alarms on a busy page.
 */
const idleChecksMax = 4;
const checkIntervalMs = 400;

export class Connection {
  readonly history = new History();
  frame: LiveFrame | undefined;
  /** When `frame` arrived, in ms since 1970. */
  receivedMs = 0;
  /** Whether `frame` is out of date, because its stream has ended or is silent. */
  isSilent = false;
  host = location.host;
  onChange: () => void = () => {};
  readonly #page = new URL(location.href);
  /** The stream URLs to try in turn, starting with the process that served the page. */
  #urls = [streamUrl(location.href, this.#page)];
  #isLoadedDirectly = false;
  #failureCount = 0;

  /** The hosts of the other processes that the page can fail over to. */
  get peerHosts(): readonly string[] {
    return this.#urls.map((url) => new URL(url).host).filter((host) => host !== this.host);
  }

  start(): void {
    this.#connect(this.#urls[0]!);
  }

  #connect(url: string): void {
    const source = new EventSource(url);
    let idleChecks = 0;
    const timer = setInterval(() => ++idleChecks >= idleChecksMax && failOver(), checkIntervalMs);
    const failOver = () => {
      source.close();
      clearInterval(timer);
      this.history.interrupt();
      this.isSilent = true;
      this.onChange();
      const next = this.#urls[(this.#urls.indexOf(url) + 1) % this.#urls.length]!;
      const hasTriedAllUrls = ++this.#failureCount % this.#urls.length === 0;
      setTimeout(() => this.#connect(next), hasTriedAllUrls ? retryDelayMs : 0);
    };
    source.addEventListener('error', failOver);
    source.addEventListener('message', ({ data }: MessageEvent<string>) => {
      idleChecks = 0;
      this.#receive(JSON.parse(data) as LiveFrame, url);
    });
  }

  #receive(frame: LiveFrame, url: string): void {
    if (url === this.#urls[0]) this.#isLoadedDirectly = isLoadedDirectly(frame.ownUrl, this.#page);
    const peerUrls = peerStreamUrls(frame, this.#page, this.#isLoadedDirectly);
    // Ignore an empty list: a process discovers its peers only after a viewer has connected.
    if (peerUrls.length > 0) this.#urls = [...new Set([this.#urls[0]!, ...peerUrls, url])];
    this.#failureCount = 0;
    this.frame = frame;
    this.receivedMs = Date.now();
    this.isSilent = false;
    this.host = new URL(url).host;
    this.history.add(frame, this.receivedMs);
    this.onChange();
  }
}
