/** Starts the simulator's web workers. Their code is inlined, so that the page is a single file. */
import type { Recording } from '../recording.js';
import type { WorkerRequest, WorkerResponse } from '../workerProtocol.js';

const source = new Blob([document.getElementById('worker')!.textContent], {
  type: 'text/javascript',
});
const sourceUrl = URL.createObjectURL(source);

const recordTimeoutMs = 60_000;

export class SimulatorWorker {
  #worker: Worker | undefined;
  #onResponse: (response: WorkerResponse) => void = () => {};
  #isBusy = false;

  /** Sends a request to the worker, and abandons any earlier request that is still running. */
  request(request: WorkerRequest, onResponse: (response: WorkerResponse) => void): void {
    if (this.#isBusy) this.stop();
    if (this.#worker === undefined) {
      this.#worker = new Worker(sourceUrl);
      this.#worker.addEventListener('message', ({ data }) => this.#receive(data));
      this.#worker.addEventListener('error', ({ message }) =>
        this.#receive({ type: 'failed', reason: message || 'the simulator did not start' }),
      );
    }
    this.#isBusy = true;
    this.#onResponse = onResponse;
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker has no origin
    this.#worker.postMessage(request);
  }

  /** Runs a schedule file. If another request replaces this one, the promise never settles. */
  record(file: string, bug: string | undefined): Promise<Recording> {
    return new Promise((resolve, reject) => {
      const onResponse = (response: WorkerResponse) => {
        clearTimeout(timer);
        if (response.type === 'recorded') resolve(response.recording);
        else if (response.type === 'failed') reject(new Error(response.reason));
      };
      const timer = setTimeout(() => {
        if (this.#onResponse !== onResponse) return;
        this.stop();
        reject(new Error('the run takes too long; use raftchart replay'));
      }, recordTimeoutMs);
      this.request({ type: 'record', file, bug }, onResponse);
    });
  }

  stop(): void {
    this.#worker?.terminate();
    this.#worker = undefined;
    this.#isBusy = false;
  }

  #receive(response: WorkerResponse): void {
    if (!this.#isBusy) return;
    this.#isBusy = response.type === 'searching' || response.type === 'shrinking';
    this.#onResponse(response);
  }
}
