// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Swarm.Tests;

/// <summary>The storage of a simulated member. It survives crashes of the member.</summary>
internal interface IMemberStorage
{
    /// <summary>Starts the process.</summary>
    IRaftStorage Open(out RaftInitialState state);

    /// <summary>Ends the process.</summary>
    void Crash();
}
