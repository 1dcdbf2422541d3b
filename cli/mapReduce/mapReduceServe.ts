/** `raftchart mapreduce serve`: `serve --machines` with the machines that coordinate jobs. */
import { mapReduceMachines } from '../../services/mapReduce/mapReduceMachines.js';
import { type ServeOptions, serve } from '../cluster/serve/serve.js';

export function mapReduceServe(options: ServeOptions): Promise<void> {
  return serve({ ...options, machines: mapReduceMachines });
}
