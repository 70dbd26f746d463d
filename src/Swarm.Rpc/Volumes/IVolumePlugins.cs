// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>
/// Provides a machine's Container Storage Interface (CSI) plugins. Managers call a plugin's controller service, and agents call its node
/// service. Thread-safe.
/// </summary>
public interface IVolumePlugins
{
    /// <summary>Gets the names that volumes use to select a plugin.</summary>
    /// <value>The names, in sorted order.</value>
    IReadOnlyList<string> Names { get; }

    /// <summary>Gets whether the plugins need directories on this machine. Simulated plugins do not.</summary>
    /// <value>The default is true.</value>
    bool RequiresDirectories => true;

    /// <summary>Finds a plugin.</summary>
    /// <param name="name">The name of the plugin.</param>
    /// <returns>A call invoker for the plugin, or null if this machine does not have it.</returns>
    CallInvoker? Find(string name);
}
