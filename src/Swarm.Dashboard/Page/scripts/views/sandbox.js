// SPDX-License-Identifier: Apache-2.0
// The page of one run, sandbox or workspace. It is found by the application's ID, because its task changes with every resume.

import { app } from '../app.js';
import { details, fromLeader } from '../details.js';
import { h } from '../dom.js';
import { sentence, span } from '../format.js';
import { sandboxKind, sandboxState } from '../model/states.js';
import { actionButton } from '../parts/action.js';
import { facts, heading, loaded, stateOf, subtabs, when } from '../parts/basics.js';
import { foreign, future, hostLink, section } from '../parts/jobs.js';
import { logPanel } from '../parts/log.js';
import { advice, obstacles } from '../parts/stories.js';
import { to } from '../router.js';
import { missing } from './missing.js';

const path = { title: 'Sandboxes', address: '#/sandboxes' };
const protectionKinds = { none: 'idle', saving: 'busy', local: 'idle', replicated: 'good' };
const note = (...content) => h('div', { class: 'muted small' }, content);

/** Renders the page: state, files and expiry, or logs. */
export function sandboxView([id, tab = '']) {
  const known = fromLeader('sandbox', { id });
  if (known.error?.status === 404) return missing('run or sandbox', path);
  const row = known.data;
  return {
    title: id,
    content: [
      heading({
        path, title: foreign(id),
        words: row && h('span', { class: 'work' }, stateOf(sandboxState(row)), ` ${sandboxKind(row)}`, row.reason && ['. ', foreign(sentence(row.reason))]),
        actions: row && app.access.canChange && [
          row.state === 'running' && h('a', { class: 'button', href: to('tasks', row.task, 'shell') }, 'Shell'),
          actionButton('Remove', { kind: 'removeSandbox', id }),
        ],
      }),
      subtabs('Sandbox sections', ['sandboxes', id], tab, [['', 'Overview'], ['logs', 'Logs']]),
      loaded(known, () => tab === 'logs' ? logPanel({ task: row.task }) : overview(row)),
    ],
  };
}

/** Shows what a workspace's files would survive. */
export const protectionOf = ({ protection: text, protectionReason: reason }) =>
  text && [stateOf({ kind: protectionKinds[text], text }), reason && note(foreign(reason))];

/** Shows when a run or a sandbox will be removed, and what happens when it is idle. */
export function expiryOf({ kind, state, expiresAt, canSuspend, idleTimeoutSeconds: idle }) {
  if (state === 'suspended' || state === 'lost') return future(expiresAt) || 'never';
  const otherwise = kind === 'run' ? 'after it finishes' : 'not while it is in use';
  return [future(expiresAt) || otherwise, idle && note(`${canSuspend ? 'suspends' : 'or'} when idle for ${span(idle * 1000)}`)];
}

const overview = (row) => [
  row.state === 'pending' && explanation(row),
  h('div', { class: 'columns', key: 'facts' },
    section('Settings', null, facts([
      ['Image', h('span', { class: 'mono' }, foreign(row.image))],
      [row.state === 'suspended' ? 'Last ran on' : 'Node', hostLink(row.node)],
      ['Pool', foreign(row.pool)],
      ['Labels', row.labels.length > 0 && row.labels.map((label) => h('div', null, foreign(label)))],
      ['Created', when(row.createdAt)],
      ['Expires', expiryOf(row)],
      ['Task ID', h('span', { class: 'mono' }, row.task)],
    ])),
    row.canSuspend && files(row)),
];

function files(row) {
  const links = (nodes) => nodes.map((node, i) => [i > 0 && ' and ', hostLink(node)]);
  // Below these levels, the snapshot lacks the latest changes.
  const isSaved = row.protection === 'local' || row.protection === 'replicated';
  const isUp = (id) => app.cluster.nodes.has(id) && app.cluster.nodes.get(id).state !== 'down';
  const places = isSaved ? row.savedOn : [row.node].filter(isUp);
  return section('Files', null,
    facts([
      ['Stored on', places.length > 0 ? links(places) : row.state !== 'pending' && 'no node that is up'],
      ['Protection', protectionOf(row)],
      ['Latest snapshot', row.savedAt && [when(row.savedAt), !isSaved && [', on ', links(row.savedOn)]]],
    ]),
    row.state === 'suspended' && h('p', { class: 'muted' }, 'Its files are kept, and the next use resumes it.'));
}

function explanation({ task, reason }) {
  const { data } = details(`tasks/${encodeURIComponent(task)}`, reason ?? '');
  return data?.obstacles.length > 0
    && section('Why it is waiting', null, h('div', { class: 'story' }, obstacles(data.obstacles), advice(data.advice)));
}
