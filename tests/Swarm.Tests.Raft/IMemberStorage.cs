// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Swarm.Tests;

/// <summary>A simulated member's storage, which survives crashes.</summary>
internal interface IMemberStorage
{
    /// <summary>Opens the storage and recovers its state, as on process startup.</summary>
    IRaftStorage Open(out RaftInitialState state);

    /// <summary>Simulates a process crash.</summary>
    void Crash();
}
