// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Finds the current leader, as far as this manager knows it. Thread-safe.</summary>
internal interface ILeaderResolver
{
    /// <summary>Raised after <see cref="Current"/> changed. Runs on any thread. Handlers must return immediately.</summary>
    event EventHandler? Changed;

    LeaderState Current { get; }
}
