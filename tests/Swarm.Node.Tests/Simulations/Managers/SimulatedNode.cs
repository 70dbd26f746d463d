// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>A machine in <see cref="SimulatedManagers"/>, and the state that the operator has requested for it.</summary>
internal sealed class SimulatedNode(int number) : SimulatedMachine($"node-{number}", number)
{
    /// <summary>Gets the engine labels for the next start.</summary>
    public Dictionary<string, string> Labels { get; } = [];

    /// <summary>Gets or sets <see cref="NodeClusterOptions.Managers"/> for the next start.</summary>
    public int? Managers { get; set; }

    /// <summary>Gets or sets the last command for this node. Each command waits for the previous one.</summary>
    public Task Command { get; set; } = Task.CompletedTask;

    /// <summary>Gets or sets the node's ID in the cluster that it last created or joined.</summary>
    public string Id { get; set; } = "";

    /// <summary>Gets or sets the last requested role that a manager accepted.</summary>
    public NodeRole Role { get; set; }

    /// <summary>Gets or sets whether the operator has removed the node and not told it to rejoin.</summary>
    public bool IsRemoved { get; set; }
}
