// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A task's network namespace.</summary>
/// <param name="Path">The path of the namespace to start the task in, such as <c>/run/netns/swarm-TASK</c>.</param>
/// <param name="ResolvConf">The file to expose as <c>/etc/resolv.conf</c>, so that the task can resolve service and task names.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TaskNamespace(string Path, string ResolvConf);
