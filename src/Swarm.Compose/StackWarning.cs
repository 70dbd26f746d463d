// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>A warning about Compose content that is valid but probably does not do what the author intended. Immutable.</summary>
/// <param name="File">The file name.</param>
/// <param name="Line">The one-based line number.</param>
/// <param name="Message">A description of the problem, such as an ignored key.</param>
public sealed record StackWarning(string File, int Line, string Message)
{
    /// <summary>Formats the warning.</summary>
    /// <returns>A string such as <c>compose.yml:7: services.web.build: this key is ignored: …</c>.</returns>
    public override string ToString() => $"{File}:{Line}: {Message}";
}
