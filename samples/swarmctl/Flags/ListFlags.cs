// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags of each <c>ls</c> command.</summary>
internal sealed class ListFlags
{
    /// <summary>Gets the flag that prints only ids.</summary>
    public Option<bool> Quiet { get; } = new("--quiet", "-q") { Description = "Only display IDs" };

    /// <summary>Gets the flag that selects a table or JSON.</summary>
    public FormatFlag Format { get; } = new();

    /// <summary>Gets all flags of this class.</summary>
    public IEnumerable<Symbol> Symbols => [Quiet, Format.Option];
}
