// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Statistics from a successful <see cref="RaftSimulation"/>.</summary>
public sealed class RaftSimulationReport
{
    public ulong Seed { get; internal init; }

    /// <summary>Gets the simulated time.</summary>
    public TimeSpan Elapsed { get; internal init; }

    /// <summary>Gets the number of delivered messages.</summary>
    public long Delivered { get; internal init; }

    /// <summary>Gets the number of client operations that got a response.</summary>
    public int Acknowledged { get; internal init; }

    /// <summary>Gets the number of client operations with an unknown outcome.</summary>
    public int Unknown { get; internal init; }

    /// <summary>Gets the number of leaders after the first one.</summary>
    public int LeaderChanges { get; internal init; }

    /// <summary>Gets the number of committed entries.</summary>
    public ulong Committed { get; internal init; }

    /// <summary>Gets the number of faults of each kind.</summary>
    public IReadOnlyDictionary<string, int> Faults { get; internal init; } = new Dictionary<string, int>();

    /// <summary>Gets the ID of the last leader.</summary>
    internal ulong Leader { get; init; }

    /// <summary>Gets the IDs of the members that behaved like SwarmKit managers.</summary>
    internal IReadOnlyList<ulong> SwarmKitMembers { get; init; } = [];

    /// <summary>Gets a hash of all events. The same seed and options produce the same hash.</summary>
    public ulong Hash { get; internal init; }
}
