// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Scheduler;

/// <summary>The kinds of node changes that affect placement. A pending task is retried only after a change that could unblock it.</summary>
[Flags]
[SuppressMessage("Usage", "CA2217", Justification = "A plugin compiles the value of All into its code, so it must include later kinds.")]
public enum NodeChangeKinds
{
    /// <summary>No change that affects placement.</summary>
    None = 0,

    /// <summary>The node's state or availability.</summary>
    Readiness = 1,

    /// <summary>Total or free CPU, memory or generic resources.</summary>
    Capacity = 2,

    /// <summary>The available plugins, including volume plugins.</summary>
    Plugins = 4,

    /// <summary>Labels, role, host name, address and platform.</summary>
    Attributes = 8,

    /// <summary>The host-mode ports in use.</summary>
    HostPorts = 16,

    /// <summary>A service's task count on the node.</summary>
    ServiceTasks = 32,

    /// <summary>
    /// The three kinds that change as tasks start and stop. A node rejected for one of them can later be rejected for another, so a change
    /// to one counts as a change to all.
    /// </summary>
    Load = Capacity | HostPorts | ServiceTasks,

    /// <summary>Every kind, including any added in future versions. Reported for a new node.</summary>
    All = int.MaxValue,
}
