// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>The events of a <see cref="RaftSimulation"/> without an error.</summary>
public sealed class RaftSimulationReport
{
    /// <summary>Gets the seed.</summary>
    public ulong Seed { get; internal init; }

    /// <summary>Gets the simulated time.</summary>
    public TimeSpan Elapsed { get; internal init; }

    /// <summary>Gets the number of delivered messages.</summary>
    public long Delivered { get; internal init; }

    /// <summary>Gets the number of client operations with a response.</summary>
    public int Acknowledged { get; internal init; }

    /// <summary>Gets the number of client operations with an unknown outcome.</summary>
    public int Unknown { get; internal init; }

    /// <summary>Gets the number of leaders after the first one.</summary>
    public int LeaderChanges { get; internal init; }

    /// <summary>Gets the number of committed entries.</summary>
    public ulong Committed { get; internal init; }

    /// <summary>Gets the number of faults of each kind.</summary>
    public IReadOnlyDictionary<string, int> Faults { get; internal init; } = new Dictionary<string, int>();

    /// <summary>Gets the id of the last leader.</summary>
    internal ulong Leader { get; init; }

    /// <summary>Gets the ids of the members that behaved like SwarmKit managers.</summary>
    internal IReadOnlyList<ulong> SwarmKitMembers { get; init; } = [];

    /// <summary>Gets the hash of all events. It is the same for the same seed and options.</summary>
    public ulong Hash { get; internal init; }
}
