// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>The network namespace of one task.</summary>
/// <param name="Path">The file of the namespace, for example <c>/run/netns/swarm-TASK</c>. Start the work of the task in it.</param>
/// <param name="ResolvConf">
/// The file that the task must see as <c>/etc/resolv.conf</c>, so that it can look up the names of services and tasks.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TaskNamespace(string Path, string ResolvConf);
