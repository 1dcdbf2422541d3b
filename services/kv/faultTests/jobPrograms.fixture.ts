/**
 * Applications of Celery, RQ and Sidekiq, for Debian's packages. Each job adds its number to the
 * set `done`. The programs read the server's address from `REDIS_URL`.
 */

export interface JobProgram {
  readonly name: string;
  /**
   * Whether the worker drops a popped job if its next write loses the connection. The leader is
   * then killed while the worker waits.
   */
  readonly dropsJobOnDisconnect: boolean;
  readonly file: string;
  readonly source: string;
  /** Succeeds if the packages are installed. */
  readonly probe: readonly string[];
  readonly worker: readonly string[];
  /** Followed by two numbers, enqueues the jobs from the first up to the second. */
  readonly producer: readonly string[];
}

/** Debian's packages are for this interpreter, which need not be the first on PATH. */
const python = '/usr/bin/python3';

/** A job repeats its own write, whose connection closes if the leader dies under it. */
const pythonJob = `
import os, sys, time, redis
url = os.environ['REDIS_URL']
def record(number):
    while True:
        try:
            return redis.Redis.from_url(url).sadd('done', number)
        except redis.RedisError:
            time.sleep(0.1)
`;
const pythonProducer = [python, '-c', 'import jobs, sys; jobs.produce(*map(int, sys.argv[1:]))'];

export const jobPrograms: readonly JobProgram[] = [
  {
    name: 'Celery',
    dropsJobOnDisconnect: true,
    file: 'jobs.py',
    source: `${pythonJob}
from celery import Celery
app = Celery('jobs', broker=url)
task = app.task(record, acks_late=True)
def produce(first, end):
    for number in range(first, end):
        task.delay(number)
`,
    probe: [python, '-c', 'import celery, redis'],
    worker: [python, '-m', 'celery', '-A', 'jobs', 'worker', '--pool=solo', '--without-mingle'],
    producer: pythonProducer,
  },
  {
    name: 'RQ',
    dropsJobOnDisconnect: true,
    file: 'jobs.py',
    source: `${pythonJob}
from rq import Queue, SimpleWorker
queue = Queue(connection=redis.Redis.from_url(url))
def work():
    SimpleWorker([queue], connection=queue.connection).work()
def produce(first, end):
    for number in range(first, end):
        queue.enqueue(record, number)
`,
    probe: [python, '-c', 'import rq'],
    worker: [python, '-c', 'import jobs; jobs.work()'],
    producer: pythonProducer,
  },
  {
    name: 'Sidekiq',
    dropsJobOnDisconnect: false,
    file: 'jobs.rb',
    source: `
require 'sidekiq'
class Record
  include Sidekiq::Worker
  def perform(number)
    Sidekiq.redis { |redis| redis.sadd('done', [number]) }
  rescue Redis::BaseError
    sleep 0.1
    retry
  end
end
(ARGV[0].to_i...ARGV[1].to_i).each { |number| Record.perform_async(number) } if $0 == __FILE__
`,
    probe: ['ruby', '-e', "require 'sidekiq'"],
    worker: ['sidekiq', '-r', './jobs.rb', '-c', '4'],
    producer: ['ruby', 'jobs.rb'],
  },
];
