// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>A machine of <see cref="SimulatedManagers"/>, with what the operator has commanded.</summary>
internal sealed class SimulatedNode(int number) : SimulatedMachine($"node-{number}", number)
{
    /// <summary>Gets the engine labels for the next start.</summary>
    public Dictionary<string, string> Labels { get; } = [];

    /// <summary>Gets or sets <see cref="NodeClusterOptions.Managers"/> for the next start.</summary>
    public int? Managers { get; set; }

    /// <summary>Gets or sets the last command for this node. Each command waits for the one before it.</summary>
    public Task Command { get; set; } = Task.CompletedTask;

    /// <summary>Gets or sets the id of the node in the cluster that it created or joined last.</summary>
    public string Id { get; set; } = "";

    /// <summary>Gets or sets the role that was commanded last, and that a manager accepted.</summary>
    public NodeRole Role { get; set; }

    /// <summary>Gets or sets whether the operator removed the node, and has not commanded it to join again.</summary>
    public bool IsRemoved { get; set; }
}
