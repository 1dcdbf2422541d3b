/** Loaded before the benchmarks, so that their libraries run as in production. */
import process from 'node:process';

process.env.NODE_ENV = 'production';
