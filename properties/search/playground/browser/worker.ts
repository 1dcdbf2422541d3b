/** The playground's Web Worker. It runs the simulator, so that the page stays responsive. */
import type { WorkerRequest, WorkerResponse } from '../../../../ui/playground/workerProtocol.js';
import { recordFile } from '../recordFile.js';
import { challengeCase, lostWriteIn, shrinkCase } from '../searchLostWrite.js';

const respond = (response: WorkerResponse) => postMessage(response);

function search({ bug, first, count }: Extract<WorkerRequest, { type: 'search' }>): void {
  for (let number = first; number < first + count; number++) {
    const testCase = challengeCase(number);
    const isLost = lostWriteIn(testCase, bug) !== undefined;
    respond({ type: isLost ? 'shrinking' : 'searching', tried: number + 1 });
    if (!isLost) continue;
    const partsBefore = testCase.schedule.windows.length + testCase.schedule.load.length;
    return respond({ type: 'found', scenario: { ...shrinkCase(testCase, bug), bug }, partsBefore });
  }
  respond({ type: 'notFound', tried: first + count });
}

addEventListener('message', ({ data: request }: MessageEvent<WorkerRequest>) => {
  try {
    if (request.type === 'search') search(request);
    else respond({ type: 'recorded', recording: recordFile(request.file, request.bug) });
  } catch (error) {
    respond({ type: 'failed', reason: (error as Error).message });
  }
});
