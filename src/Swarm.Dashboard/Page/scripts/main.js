// SPDX-License-Identifier: Apache-2.0
// Starts the app and re-renders on every change.

import { app } from './app.js';
import { polled } from './details.js';
import { h, render } from './dom.js';
import { follow } from './live.js';
import { isApplication, workTabs } from './model/pages.js';
import { empty, subtabs } from './parts/basics.js';
import { listenForSlash } from './parts/find.js';
import { staleNotice } from './parts/notices.js';
import { hideTip } from './parts/tip.js';
import { onRefresh, refresh, refreshLater } from './refresh.js';
import { route } from './router.js';
import { onSignOut } from './session.js';
import { applicationView } from './views/application.js';
import { changesView } from './views/changes.js';
import { clusterView } from './views/cluster.js';
import { failuresView } from './views/failures.js';
import { hostsView } from './views/hosts.js';
import { jobView } from './views/job.js';
import { keysView, workView } from './views/keys.js';
import { missing } from './views/missing.js';
import { nodeView } from './views/node.js';
import { nodesView } from './views/nodes.js';
import { networksView, secretsView, volumesView } from './views/objects.js';
import { queuesView, kindView } from './views/queues.js';
import { sandboxView } from './views/sandbox.js';
import { nameSandboxTasks, sandboxesView, usesSandboxes } from './views/sandboxes.js';
import { schedulesView, scheduleView } from './views/schedules.js';
import { serviceView } from './views/service.js';
import { servicesView } from './views/services.js';
import { stackView, stacksView } from './views/stacks.js';
import { taskView } from './views/task.js';
import { moreTabs, topView } from './views/top.js';

const timeInterval = 5_000;
const pagesWithTasks = new Set(['', 'nodes', 'tasks']);
const main = document.getElementById('main');
let current = route();
let hasNewPage = false;

onRefresh(() => {
  const features = polled('features');
  app.features = { ...features.data, sandboxes: usesSandboxes() };
  if (pagesWithTasks.has(current.name)) nameSandboxTasks();
  const isReady = app.cluster.isLoaded && (features.data || features.error || app.cluster.problem);
  const { title, content, section } = isReady ? view(current) : { title: 'Connecting', content: empty('Waiting for cluster state…') };

  // If there are containers too, work pages share one tab.
  const isWorkSubpage = section !== undefined && !isApplication(app.cluster, app.features);
  const tab = isWorkSubpage ? 'work' : section ?? current.name;
  document.title = `${title} · Swarm`;
  render(document.getElementById('top'), topView(tab, isReady));
  render(main,
    staleNotice(app.cluster),
    h('div', { key: pageOf(current), class: app.cluster.problem ? 'page stale' : 'page' },
      isReady && current.parts.length === 0 && moreTabs(tab),
      isWorkSubpage && h('div', { key: 'work' }, subtabs('Work pages', [], section || 'work', workTabs(app.features, 'work'))),
      content));
  if (hasNewPage) {
    hasNewPage = false;
    scrollTo(0, 0);
    main.querySelector('h1')?.focus({ preventScroll: true });
  }
});

addEventListener('hashchange', () => {
  const next = route();
  // Navigating within a page keeps focus and scroll position.
  hasNewPage = pageOf(next) !== pageOf(current);
  current = next;
  hideTip();
  document.getElementById('dialog').close();
  refresh();
});
listenForSlash();
onSignOut(() => location.reload());
setInterval(refreshLater, timeInterval); // Keeps "3 min ago" labels current.
follow();
refresh();

function pageOf({ name, parts }) {
  return `${name}/${name === 'job' ? parts.join('/') : parts[0] ?? ''}`;
}

function view({ name, parts, query }) {
  if (name === '') return isApplication(app.cluster, app.features) ? applicationView(query) : clusterView();
  if (name === 'services') return parts.length > 0 ? serviceView(parts) : servicesView();
  if (name === 'nodes') return parts.length > 0 ? nodeView(parts) : nodesView();
  if (name === 'stacks') return parts.length > 0 ? stackView(parts) : stacksView();
  if (name === 'work' && parts.length === 0) return applicationView(query);
  if (name === 'work') return parts[0].startsWith('job/') ? kindView(parts, query) : workView(parts, query);
  if (name === 'queues') return queuesView(query);
  if (name === 'failures') return failuresView(query);
  if (name === 'job' && parts.length > 1) return jobView(parts, query);
  if (name === 'schedules') return parts.length > 0 ? scheduleView(parts) : schedulesView(query);
  if (name === 'keys') return keysView();
  if (name === 'hosts') return hostsView();
  if (name === 'sandboxes') return parts.length > 0 ? sandboxView(parts) : sandboxesView(query);
  if (name === 'networks') return networksView();
  if (name === 'secrets') return secretsView();
  if (name === 'volumes') return volumesView();
  if (name === 'changes') return changesView();
  if (name === 'tasks' && parts.length > 0) return taskView(parts);
  return missing('page', { title: 'Home', address: '#/' });
}
