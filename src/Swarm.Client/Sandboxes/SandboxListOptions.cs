// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Filters for <see cref="SandboxOperations.ListAsync"/>.</summary>
public sealed class SandboxListOptions
{
    /// <summary>Gets the labels that must all match exactly. Default: none.</summary>
    public IDictionary<string, string> Labels { get; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Gets or sets whether runs are listed too. Default: false.</summary>
    public bool IncludeRuns { get; set; }
}
