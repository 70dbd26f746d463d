// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { polled } from '../details.js';
import { h } from '../dom.js';
import { count, sentence } from '../format.js';
import { findRecentFailures, isBatchJob, needsExplanation, progressText } from '../model/states.js';
import { healthOf } from '../model/summary.js';
import { openAction } from '../parts/action.js';
import { badge, empty, facts, heading, panel, progressBar, stateOf, subtabs, when } from '../parts/basics.js';
import { changeList, settingList, withoutRestart } from '../parts/changes.js';
import { logPanel } from '../parts/log.js';
import { hostList } from '../parts/overview.js';
import { advice, attempts, obstacles, explainSlots } from '../parts/stories.js';
import { taskTable, workOf } from '../parts/tasks.js';
import { usagePanel } from '../parts/usage.js';
import { to } from '../router.js';
import { missing } from './missing.js';

const maxDecisions = 5;
const path = { title: 'Services', address: '#/services' };

/** Renders the service page: tasks and problems, logs, or history. */
export function serviceView([id, tab = '']) {
  const service = app.cluster.services.get(id);
  if (!service) return missing('service', path);
  const known = tab === 'logs' ? {} : polled(`services/${encodeURIComponent(id)}`, app.cluster.versionOf(id));
  return {
    title: service.name,
    content: [
      heading({
        path, title: service.name, actions: app.access.canChange && actions(service),
        words: [stateOf(healthOf(app.cluster, service)), ' ', service.stack && ['· stack ', h('a', { href: to('stacks', service.stack) }, service.stack)]],
      }),
      subtabs('Service sections', ['services', id], tab, [['', 'Tasks'], ['logs', 'Logs'], ['history', 'History']]),
      tab === 'logs' ? logPanel({ service: id }) : tab === 'history' ? history(service, known) : overview(service, known),
    ],
  };
}

function actions(service) {
  const open = (kind, title, value) => () => openAction({ kind, id: service.id }, title, value);
  const button = (text, onclick, disabled = false) => h('button', { type: 'button', onclick, disabled }, text);
  return [
    service.phase === 'canary' && button('Promote', open('promoteCanaries', `Promote the canaries of ${service.name}?`)),
    service.mode === 'replicated' && button('Scale', open('scale', `Scale ${service.name}?`, service.desired)),
    service.hasImage && button('Change image', open('image', `Change the image of ${service.name}?`, service.work)),
    button('Restart', open('restart', `Restart ${service.name}?`)),
    button('Roll back', open('rollBack', `Roll back ${service.name}?`), !service.canRollBack),
  ];
}

function overview(service, { data, error }) {
  const usage = data?.usage.length > 0 ? new Map(data.usage.map((row) => [row.id, { cpus: 0, memoryBytes: 0, ...row }])) : null;
  return [
    progress(service, data),
    problems(data, error),
    failures(findRecentFailures(data?.slots ?? [])),
    data?.runs.length > 0 && h('section', { class: 'panel', key: 'runs' },
      h('header', null, h('h2', null, 'Recent runs')),
      h('ul', { class: 'story' }, data.runs.map((text) => h('li', { key: text }, text)))),
    h('div', { class: 'columns', key: 'facts' },
      panel('Settings', facts([
        ['Workload', workOf(service)],
        ['Mode', service.mode.replace('-', ' ')],
        ['Ports', service.ports],
        ['Data', data?.data.length > 0 && data.data.map((text) => h('p', null, text))],
        ['Client addresses', data?.clientAddresses.length > 0 && data.clientAddresses.map((text) => h('p', null, text))],
        ['ID', h('span', { class: 'mono' }, service.id)],
      ]), data && h('details', null, h('summary', null, 'All settings'), settingList(data.settings))),
      usagePanel(app.cluster, service.id)),
    (data?.scaling || data?.hosts.length > 0) && h('div', { class: 'columns', key: 'automatic' },
      data.scaling && scalingPanel(data.scaling), data.hosts.length > 0 && panel('Host names and certificates', hostList(data.hosts))),
    h('section', { class: 'panel', key: 'tasks' },
      h('header', null, h('h2', null, 'Tasks')), taskTable('service-tasks', app.cluster.tasksOf(service.id), { usage })),
  ];
}

function scalingPanel({ rule, problem, decisions }) {
  const list = (part) => h('ul', { class: 'items' }, part.map(({ at, from = 0, to: after = 0, reason }) => h('li', null,
    h('span', null, h('strong', null, `${from} → ${count(after, 'task')}`), `: ${reason}`), h('span', { class: 'muted' }, when(at)))));
  return panel('Autoscaling',
    h('p', { class: 'muted' }, rule ? `${rule}.` : 'Autoscaling is off.'),
    problem && h('p', null, h('strong', null, 'Problem: '), problem),
    decisions.length > 0 && list(decisions.slice(0, maxDecisions)),
    decisions.length > maxDecisions && h('details', null, h('summary', null, 'Earlier decisions'), list(decisions.slice(maxDecisions))));
}

function progress(service, data) {
  // Only the summary explains batch job runs and failed updates. Otherwise, prefer the live stream's fresher counts.
  const hasSummary = isBatchJob(service) || service.phase === 'paused' || service.phase === 'rolledBack';
  const text = (hasSummary && data?.summary) || progressText(service);
  const isExplained = !service.reason || text.includes(service.reason) || slotsWithProblems(data).length > 0;
  return h('section', { class: 'panel', key: 'progress', 'aria-label': 'Progress' },
    h('p', null, text, text.endsWith('.') ? '' : '.'),
    progressBar(service),
    service.isUpdating && !isBatchJob(service) && h('p', { class: 'muted' }, `${service.updated} of ${service.desired} tasks have the new settings.`),
    service.phase !== 'converged' && !isExplained && h('p', null, sentence(service.reason)),
    advice(app.access.canChange ? withButtons(data?.advice) : data?.advice),
    data?.problems.map((text) => h('p', { key: text, class: 'advice' }, h('strong', null, 'Problem: '), text, '.')));
}

const withButtons = (text) => text
  ?.replace(/"swarmctl service promote \S+?"/, 'the Promote button').replace(/"swarmctl service rollback \S+?"/, 'the Roll back button');

const slotsWithProblems = (data) => data?.slots.filter(needsExplanation) ?? [];

function problems(data, error) {
  if (error) return h('p', { class: 'error', key: 'problems' }, error.message);
  const slots = slotsWithProblems(data);
  if (slots.length === 0 && !data?.missingNodes.length) return null;
  return h('section', { class: 'panel', key: 'problems' },
    h('header', null, h('h2', null, 'Why tasks are not running')),
    h('ul', { class: 'story' }, explainSlots(slots),
      data.missingNodes.length > 0 && h('li', { key: 'nodes' }, h('p', null, 'The service has no task on these nodes:'), obstacles(data.missingNodes))));
}

const failures = (list) => list.length > 0 && h('section', { class: 'panel', key: 'failures' },
  h('header', null, h('h2', null, 'Failures in the last 24 hours')), h('div', { class: 'story' }, attempts(list)));

function revisionChanges(revision, isOldest) {
  if (revision.changes.length === 0) return h('p', { class: 'muted' }, isOldest ? 'The oldest known settings.' : 'No diff available.');
  const changes = withoutRestart(revision.changes);
  return [
    changes.length < revision.changes.length && h('p', null, 'The tasks were restarted.'),
    changes.length > 0 && changeList(changes),
  ];
}

function history(service, { data, error }) {
  if (error) return h('p', { class: 'error' }, error.message);
  if (!data) return empty('Loading history…');
  return panel('Revision history', h('ol', { class: 'timeline' }, data.history.map((revision, i) =>
    h('li', { key: revision.number, class: revision.isCurrent ? 'now' : null },
      h('div', { class: 'toolbar' },
        h('h3', null, `Revision ${revision.number}`),
        revision.isCurrent && badge('current', 'accent'),
        h('span', { class: 'muted' }, when(revision.at), revision.author && ` by ${revision.author}`),
        !revision.isCurrent && app.access.canChange && h('button', {
          type: 'button',
          onclick: () => openAction({ kind: 'rollBack', id: service.id, revision: revision.number }, `Roll back to revision ${revision.number}?`),
        }, 'Roll back to this revision')),
      revision.restoredBy && h('p', { class: 'muted' }, `Restored by ${revision.restoredBy}.`),
      revisionChanges(revision, i === data.history.length - 1)))));
}
