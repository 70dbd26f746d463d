// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>A part of a Compose file that is valid, but that probably does not do what its author expects. Immutable.</summary>
/// <param name="File">The name of the file.</param>
/// <param name="Line">The line, from 1.</param>
/// <param name="Message">What happens, for example that a key is ignored.</param>
public sealed record StackWarning(string File, int Line, string Message)
{
    /// <summary>Formats the warning.</summary>
    /// <returns>For example <c>compose.yml:7: services.web.build is ignored: …</c>.</returns>
    public override string ToString() => $"{File}:{Line}: {Message}";
}
