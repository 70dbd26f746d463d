// SPDX-License-Identifier: Apache-2.0
import { get } from './api.js';
import { app } from './app.js';
import { refresh } from './refresh.js';
import { withQuery } from './router.js';

const minInterval = 2_000;
const pollInterval = 10_000;
const workInterval = 5_000;
const overdueLimit = 10_000;
const maxEntries = 20;
const entries = new Map();
let generation = 0;

/**
 * Gets data that is not in the live stream. Pages call this on every render; the data is refetched when `version`
 * changes, at most once every two seconds.
 * @returns {{data?: any, error?: Error}} The latest response. Both are unset until one arrives.
 */
export function details(path, version) {
  const entry = entries.get(path) ?? { version: null, at: 0, timer: 0, isLoading: false };
  entries.delete(path);
  entries.set(path, entry);
  if (entries.size > maxEntries) entries.delete(entries.keys().next().value);
  if (entry.version !== version && !entry.isLoading && !entry.timer) {
    const wait = entry.at + minInterval - Date.now();
    if (wait <= 0) {
      load(path, entry, version);
    } else {
      entry.timer = setTimeout(() => {
        entry.timer = 0;
        refresh();
      }, wait);
    }
  }

  return entry;
}

/** Polls data the live stream doesn't track, every 10 seconds and whenever `version` changes. */
export const polled = (path, version = '') => details(path, `${version} ${generation} ${Math.floor(Date.now() / pollInterval)}`);

/** Polls work data every five seconds. Only the leader has it. Data that could not be refreshed is replaced by an error. */
export function fromLeader(path, values = {}) {
  if (app.cluster.problem) return { error: new Error('This data is unavailable while the leader cannot be reached.') };
  const entry = details(withQuery(path, values), `${generation} ${Math.floor(Date.now() / workInterval)}`);
  if (entry.error) return { error: entry.error };
  const isOverdue = entry.data && entry.isLoading && Date.now() - entry.startedAt > overdueLimit;
  return isOverdue ? { error: new Error('This data is unavailable because the leader is slow to respond.') } : entry;
}

/** Refetches polled data after the user changes the cluster. */
export function refetch() {
  generation++;
  refresh();
}

async function load(path, entry, version) {
  entry.isLoading = true;
  entry.startedAt = Date.now();
  entry.version = version;
  try {
    entry.data = await get(path);
    entry.error = undefined;
  } catch (error) {
    entry.error = error;
    // No manager is responding; retry later.
    if (error.status === 0 || error.status === 503) entry.version = null;
  }

  entry.isLoading = false;
  entry.at = Date.now();
  refresh();
}
