// SPDX-License-Identifier: Apache-2.0
// States and actions for job kinds, keyed work, leader-only work and locks. Rows omit zero values.

import { count } from '../format.js';

/** Describes work. The kinds `bad` and `busy` need attention. */
export function workState({ kind, hosts, waiting, running, failed, retrying, isPaused, isQueuePaused, schedules, problem, scheduleProblem }) {
  const noHost = !hosts && kind !== 'lock' && 'not registered on any host';
  const problems = [failed && kind !== 'keyed' && kind !== 'leaderOnly' && count(failed, 'failed job'), noHost, problem, scheduleProblem].filter(Boolean);
  // A pause explains why nothing runs, so no other state may hide it.
  const pauses = [isPaused && 'paused', isQueuePaused && 'queue paused'].filter(Boolean);
  const state = (severity, ...texts) => ({ kind: severity, text: [...pauses, ...texts].join('; ') });
  if (problems.length > 0) return state(failed || problem || (noHost && (waiting || schedules)) ? 'bad' : 'busy', ...problems);
  if (retrying) return state('busy', `${count(retrying, 'job')} retrying`);
  if (pauses.length > 0) return state('idle');
  // A failed key waits to be restarted.
  if (waiting && kind === 'keyed') return { kind: 'busy', text: `${count(waiting, 'key')} without an owner` };
  if (waiting && kind === 'leaderOnly') return { kind: 'busy', text: 'waiting to start' };
  return running || waiting ? { kind: 'good', text: 'active' } : { kind: 'idle', text: 'idle' };
}

/** Finds work that needs attention in an API response. */
export function findWorkNotices({ data = [], error }) {
  if (error) return [{ kind: 'busy', type: 'work', id: '', name: 'Work', text: `status unavailable: ${error.message}` }];
  return data.map((work) => ({ ...workState(work), type: 'work', id: work.id, name: work.name }))
    .filter(({ kind }) => kind === 'bad' || kind === 'busy');
}

/** Gets a claim's actions as [kind, title] pairs. */
export function claimActions({ kind }, { state, notBefore, isStopping }) {
  const isOpen = state === 'waiting' || state === 'running';
  return [
    (state === 'failed' || state === 'canceled' || notBefore) && ['retry', 'Retry'],
    kind === 'job' && isOpen && !isStopping && ['cancel', 'Cancel'],
    kind === 'keyed' && ['cancel', 'Remove'],
    kind === 'job' && !isOpen && ['delete', 'Delete'],
    state === 'running' && ['revoke', 'Revoke'],
  ].filter(Boolean);
}
