// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>A rule of Raft was broken in a <see cref="RaftSimulation"/>.</summary>
public sealed class RaftSimulationException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="rule">The name of the rule.</param>
    /// <param name="inner">The original exception, if there was one.</param>
    public RaftSimulationException(string rule, string details, Exception? inner = null)
        : base($"{rule}: {details}", inner) => Rule = rule;

    /// <summary>Gets the name of the broken rule.</summary>
    public string Rule { get; }
}
