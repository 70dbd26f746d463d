// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Thrown when a <see cref="RaftSimulation"/> violates a Raft invariant.</summary>
public sealed class RaftSimulationException : Exception
{
    public RaftSimulationException(string rule, string details, Exception? inner = null)
        : base($"{rule}: {details}", inner) => Rule = rule;

    /// <summary>Gets the name of the violated invariant.</summary>
    public string Rule { get; }
}
