// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// A dry run that JIT-compiles a feature's code during startup. Its scratch store initially contains only the caller's node.
/// </summary>
/// <remarks>Not thread-safe. Do not modify it after returning it from <see cref="FeatureBuilder.CreateWarmup"/>.</remarks>
public sealed class FeatureWarmup
{
    /// <summary>Gets the controller factories. The controllers get up to 16 turns after each command. Initially empty.</summary>
    public IList<Func<IController>> Controllers { get; } = [];

    /// <summary>Gets the commands, which run in order, each in its own transaction. Initially empty.</summary>
    public IList<Action<IStoreTransaction>> Commands { get; } = [];
}
