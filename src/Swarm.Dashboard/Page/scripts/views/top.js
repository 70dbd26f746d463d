// SPDX-License-Identifier: Apache-2.0
import { revokeSession } from '../api.js';
import { app } from '../app.js';
import { h } from '../dom.js';
import { findTabs } from '../model/pages.js';
import { badge, subtabs } from '../parts/basics.js';
import { searchBox } from '../parts/find.js';
import { icon, logo } from '../parts/icons.js';
import { showMessage } from '../parts/toast.js';
import { refresh } from '../refresh.js';
import { removeSession } from '../session.js';

const themes = { '': 'light', light: 'dark', dark: '' };
const themeNames = { '': 'System theme', light: 'Light theme', dark: 'Dark theme' };
const readOnlyHint = "Changes require a full sign-in link or the application's ChangePolicy";

/** Renders the header: navigation, search and connection status. */
export function topView(page, isReady) {
  const { value } = window.swarmTheme;
  const { main: tabs, others } = isReady ? findTabs(app.cluster, app.features) : { main: [], others: [] };
  return [
    h('button', { type: 'button', class: 'skip', onclick: () => document.querySelector('h1')?.focus() }, 'Skip to content'),
    h('a', { class: 'brand', href: '#/', 'aria-label': 'Swarm' }, logo(), h('span', null, 'Swarm')),
    h('nav', { class: 'tabs', 'aria-label': 'Pages' }, tabs.map(([name, title, picture]) => h('a', {
      key: title, href: `#/${name}`, 'aria-current': page === name ? 'page' : null,
    }, icon(picture), title)),
    others.map(([name, title]) => h('a', { key: title, class: 'wide', href: `#/${name}`, 'aria-current': page === name ? 'page' : null }, title)),
    others.length > 0 && h('a', {
      key: 'more', class: 'narrow', href: `#/${others[0][0]}`, 'aria-current': others.some(([name]) => name === page) ? 'true' : null,
    }, icon('events'), 'More')),
    h('div', { class: 'right' },
      searchBox(),
      !app.access.canChange && app.access.isKnown && h('span', { title: readOnlyHint }, badge('read-only')),
      connection(),
      app.access.canSignOut && h('button', { type: 'button', class: 'plain', key: 'sign-out', onclick: signOut }, 'Sign out'),
      h('button', {
        type: 'button', class: 'plain', title: themeNames[value], 'aria-label': `${themeNames[value]}. Switch theme`,
        onclick: () => {
          window.swarmTheme.value = themes[value];
          refresh();
        },
      }, icon('theme'))),
  ];
}

/** Renders links to the pages that don't fit in a narrow header. */
export function moreTabs(page) {
  const { others } = findTabs(app.cluster, app.features);
  return others.some(([name]) => name === page) && h('div', { class: 'narrow', key: 'more' }, subtabs('More pages', [], page, others));
}

async function signOut() {
  try {
    await revokeSession();
  } catch (error) {
    // Forgetting the token now would leave a valid session that nobody can revoke.
    showMessage(`You are still signed in. ${error.message}`, true);
    return;
  }

  removeSession();
  location.replace('login');
}

function connection() {
  const { problem, isLoaded } = app.cluster;
  const connecting = isLoaded ? 'Reconnecting…' : 'Connecting…';
  const text = problem ? 'Stale' : app.isConnected ? 'Live' : connecting;
  return h('span', { class: `connection ${text === 'Live' ? '' : 'lost'}`, role: 'status', title: problem }, text);
}
