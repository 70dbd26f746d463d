// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>The parts of a simulated node that survive a restart: its name on the network, its disk and its certificate.</summary>
internal sealed class ManagerPlace(string name, int number)
{
    public string Name => name;

    public string Address { get; set; } = $"10.0.0.{number}:4242";

    public IManagerDiscovery? Discovery { get; set; }

    /// <summary>Gets or sets a function that replaces the transport of the node.</summary>
    public Func<INodeTransport, INodeTransport> Transport { get; set; } = static transport => transport;

    /// <summary>Gets or sets how far the date of the node is ahead.</summary>
    public TimeSpan ClockShift { get; set; }

    public SimulatedDisk Disk { get; set; } = new((ulong)number);

    public InMemoryNodeIdentityStore Identity { get; } = new();

    /// <summary>Gets the function that creates the settings of the log from its directory.</summary>
    public Func<string, RaftDiskOptions> LogOptions { get; init; } = RaftDiskOptions.Embedded;

    public ManagerStateDirectory State => new($"/{name}", Disk) { LogOptions = LogOptions };

    /// <summary>Deletes everything that survives a restart.</summary>
    public void Erase()
    {
        Disk = new SimulatedDisk((ulong)number);
        Identity.Clear();
    }

    /// <summary>Gets the files of a manager that remain on the disk.</summary>
    public IReadOnlyList<string> Left => [.. Disk.List($"/{name}"), .. Disk.List($"/{name}/raft").Where(static file => file != "lock")];
}
