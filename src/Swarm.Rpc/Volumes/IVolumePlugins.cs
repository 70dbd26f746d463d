// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>
/// The storage plugins of a machine. They use the Container Storage Interface (CSI). Managers call their controller part, and agents call
/// their node part. Thread-safe.
/// </summary>
public interface IVolumePlugins
{
    /// <summary>Gets the names of all plugins. Volumes select their plugin by this name.</summary>
    /// <value>The names, ordered.</value>
    IReadOnlyList<string> Names { get; }

    /// <summary>Gets whether the plugins need directories on this machine. Plugins in a simulation need none.</summary>
    /// <value>Default: true.</value>
    bool NeedDirectories => true;

    /// <summary>Finds a plugin.</summary>
    /// <param name="name">The name of the plugin.</param>
    /// <returns>Sends calls to the plugin. Null if this machine does not have the plugin.</returns>
    CallInvoker? Find(string name);
}
