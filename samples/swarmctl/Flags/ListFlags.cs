// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags shared by all <c>ls</c> commands.</summary>
internal sealed class ListFlags
{
    /// <summary>Gets the flag that prints only IDs.</summary>
    public Option<bool> Quiet { get; } = new("--quiet", "-q") { Description = "Only display IDs" };

    /// <summary>Gets the output format flag.</summary>
    public FormatFlag Format { get; } = new();

    /// <summary>Gets the flags to add to a command.</summary>
    public IEnumerable<Symbol> Symbols => [Quiet, Format.Option];
}
