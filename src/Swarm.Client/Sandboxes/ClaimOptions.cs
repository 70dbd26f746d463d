// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>What a claim adds to a sandbox from a pool. An existing sandbox keeps what it has. Together, up to 16 KiB.</summary>
public sealed class ClaimOptions
{
    /// <summary>Gets the labels to add to the pool's.</summary>
    public IDictionary<string, string> Labels { get; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Gets the environment variables for every command. The main program is already running, so it doesn't see them. They are stored in
    /// the cluster, so pass secrets as files instead.
    /// </summary>
    public IDictionary<string, string> Environment { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);
}
