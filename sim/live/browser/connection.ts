/** Follows one stream of frames. If it ends or goes silent, continues with another process's. */
import type { LiveFrame } from '../../../services/monitoring/live/liveFrame.js';
import { History } from '../history.js';

/** The pause after every process has been tried in vain. */
const retryDelayMs = 1_000;
/** A stream is silent after this many checks without a frame. A busy page checks less often. */
const emptyChecksMax = 4;
const checkIntervalMs = 400;

export class Connection {
  readonly history = new History();
  frame: LiveFrame | undefined;
  /** When `frame` arrived, in ms since 1970. */
  receivedMs = 0;
  /** Whether `frame` is out of date, because its stream has ended or is silent. */
  isSilent = false;
  /** The host that sent `frame`. */
  host = location.host;
  onChange: () => void = () => {};
  #urls = [streamUrl(location.href)];
  #failureCount = 0;

  start(): void {
    this.#follow(this.#urls[0]!);
  }

  #follow(url: string): void {
    const source = new EventSource(url);
    let emptyChecks = 0;
    const timer = setInterval(() => ++emptyChecks >= emptyChecksMax && giveUp(), checkIntervalMs);
    const giveUp = () => {
      source.close();
      clearInterval(timer);
      this.history.interrupt();
      this.isSilent = true;
      this.onChange();
      const next = this.#urls[(this.#urls.indexOf(url) + 1) % this.#urls.length]!;
      const isRoundOver = ++this.#failureCount % this.#urls.length === 0;
      setTimeout(() => this.#follow(next), isRoundOver ? retryDelayMs : 0);
    };
    source.addEventListener('error', giveUp);
    source.addEventListener('message', ({ data }: MessageEvent<string>) => {
      emptyChecks = 0;
      this.#receive(JSON.parse(data) as LiveFrame, url);
    });
  }

  #receive(frame: LiveFrame, url: string): void {
    this.#urls = [...new Set([this.#urls[0]!, ...frame.peers.map(streamUrl), url])];
    this.#failureCount = 0;
    this.frame = frame;
    this.receivedMs = Date.now();
    this.isSilent = false;
    this.host = new URL(url).host;
    this.history.add(frame, this.receivedMs);
    this.onChange();
  }
}

/** Returns the URL of the stream that belongs to a page, with this page's token. */
function streamUrl(page: string): string {
  const url = new URL(page);
  // A process on this page's machine is reached under the name that this page was loaded from.
  if (['0.0.0.0', '[::]', '127.0.0.1'].includes(url.hostname)) url.hostname = location.hostname;
  url.pathname = url.pathname.replace(/\/?$/u, '/events');
  const token = new URLSearchParams(location.search).get('token');
  url.search = token === null ? '' : new URLSearchParams({ token }).toString();
  url.hash = '';
  return url.href;
}
