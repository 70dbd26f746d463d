// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Api;
using Swarm.Raft.Storage;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Life;

/// <summary>A node of <see cref="SimulatedManagers"/>.</summary>
internal sealed class SimulatedNode(int number)
{
    /// <summary>Gets the parts that survive a restart.</summary>
    public ManagerPlace Place { get; } = new($"node-{number}", number) { LogOptions = CreateLogOptions };

    /// <summary>Gets the tasks that the agent has stored. They survive a restart.</summary>
    public InMemoryTaskStateStore Tasks { get; } = new();

    /// <summary>Gets the engine labels for the next start.</summary>
    public Dictionary<string, string> Labels { get; } = [];

    /// <summary>Gets or sets the meters since the last start.</summary>
    public SimulatedMeters? Meters { get; set; }

    public string Name => Place.Name;

    /// <summary>Gets or sets <see cref="NodeClusterOptions.Managers"/> for the next start.</summary>
    public int? Managers { get; set; }

    /// <summary>Gets or sets the machine since the last start.</summary>
    public SimulatedHost Host { get; set; } = null!;

    /// <summary>Gets whether the machine is off.</summary>
    public bool IsOff => Host.Crashed;

    /// <summary>Gets or sets the node since the last start.</summary>
    public SwarmNode Node { get; set; } = null!;

    /// <summary>Gets or sets the last start. While the machine is off, this task does not end.</summary>
    public Task Started { get; set; } = Task.CompletedTask;

    /// <summary>Gets or sets the last command for this node. Each command waits for the one before it.</summary>
    public Task Command { get; set; } = Task.CompletedTask;

    /// <summary>Gets or sets the id of the node in the cluster that it created or joined last.</summary>
    public string Id { get; set; } = "";

    /// <summary>Gets or sets the role that was commanded last, and that a manager accepted.</summary>
    public NodeRole Role { get; set; }

    /// <summary>Gets or sets whether the operator removed the node, and has not commanded it to join again.</summary>
    public bool IsRemoved { get; set; }

    // The simulated disk keeps all files in memory, so use the smallest segments.
    private static RaftDiskOptions CreateLogOptions(string directory) =>
        new() { Directory = directory, SegmentBytes = RaftDiskOptions.MinSegmentBytes };
}
