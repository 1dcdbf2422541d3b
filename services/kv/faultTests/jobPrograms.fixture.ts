/**
 * Applications of Celery, RQ and Sidekiq, for Debian's packages. They read the server's address
 * from `REDIS_URL`.
 *
 * Each job appends its number to the list `NAME:done` and enqueues the next job, so the worker is
 * always busy, and a lost job ends the chain. Job 0 waits for the key `start`. Once the key `stop`
 * exists, a job sets `NAME:last` instead of enqueuing. No job repeats a failed command.
 */

export interface JobProgram {
  readonly name: string;
  readonly file: string;
  readonly source: string;
  /** Succeeds if the packages are installed. */
  readonly probe: readonly string[];
  /** Enqueues job 0, and then runs a worker. */
  readonly command: readonly string[];
}

/** Debian's packages are for this interpreter, which need not be the first on PATH. */
const python = '/usr/bin/python3';

const pythonJob = (name: string) => `
import os, time, redis
url = os.environ['REDIS_URL']
store = redis.Redis.from_url(url)
def record(number):
    store.rpush('${name}:done', number)
    while number == 0 and not store.exists('start'):
        time.sleep(0.05)
    if store.exists('stop'):
        store.set('${name}:last', number)
    else:
        enqueue(number + 1)
`;

export const jobPrograms: readonly JobProgram[] = [
  {
    name: 'Celery',
    file: 'celery_jobs.py',
    source: `${pythonJob('Celery')}
from celery import Celery
app = Celery('celery_jobs', broker=url)
enqueue = app.task(record, acks_late=True).delay
def work():
    enqueue(0)
    app.worker_main(['worker', '--pool=solo', '--without-mingle'])
`,
    probe: [python, '-c', 'import celery, redis'],
    command: [python, '-c', 'import celery_jobs; celery_jobs.work()'],
  },
  {
    name: 'RQ',
    file: 'rq_jobs.py',
    source: `${pythonJob('RQ')}
from rq import Queue, SimpleWorker
queue = Queue(connection=store)
def enqueue(number):
    queue.enqueue(record, number)
def work():
    enqueue(0)
    SimpleWorker([queue], connection=store).work()
`,
    probe: [python, '-c', 'import rq'],
    command: [python, '-c', 'import rq_jobs; rq_jobs.work()'],
  },
  {
    name: 'Sidekiq',
    file: 'sidekiq_jobs.rb',
    source: `
class Record
  include Sidekiq::Worker
  sidekiq_options retry: false
  def perform(number)
    Sidekiq.redis do |store|
      store.rpush('Sidekiq:done', number)
      sleep 0.05 while number == 0 && store.get('start').nil?
      return store.set('Sidekiq:last', number) if store.get('stop')
    end
    Record.perform_async(number + 1)
  end
end
Record.perform_async(0)
`,
    probe: ['ruby', '-e', "require 'sidekiq'"],
    command: ['sidekiq', '-r', './sidekiq_jobs.rb', '-c', '4'],
  },
];
