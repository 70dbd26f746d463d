// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Scheduler;

/// <summary>The kinds of node changes that affect placement. A pending task is tried again only after a change that can help it.</summary>
[Flags]
[SuppressMessage("Usage", "CA2217", Justification = "A plugin compiles the value of All into its code, so it must include later kinds.")]
public enum NodeChangeKinds
{
    /// <summary>No change that affects placement.</summary>
    None = 0,

    /// <summary>The state or the availability.</summary>
    Readiness = 1,

    /// <summary>CPU, memory and generic resources, and their free amounts.</summary>
    Capacity = 2,

    /// <summary>The list of plugins, also of plugins for volumes.</summary>
    Plugins = 4,

    /// <summary>Labels, role, host name, address and platform.</summary>
    Attributes = 8,

    /// <summary>The host-mode ports in use.</summary>
    HostPorts = 16,

    /// <summary>The number of tasks of a service.</summary>
    ServiceTasks = 32,

    /// <summary>
    /// The three kinds that change when tasks start and end. A node that was rejected by one of these filters can later be rejected by another
    /// of them. So a change of one kind counts as a change of all three.
    /// </summary>
    Load = Capacity | HostPorts | ServiceTasks,

    /// <summary>All kinds, also those of later versions: the node is new.</summary>
    All = int.MaxValue,
}
