// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>The place of a value in a file. Error messages start with it.</summary>
/// <param name="File">The name of the file, as the user wrote it.</param>
/// <param name="Line">The line, from 1. 0 if the value is not in the file.</param>
/// <param name="Path">The keys that lead to the value, for example <c>services.web.ports</c>. Empty for the complete file.</param>
internal readonly record struct ComposePosition(string File, int Line, string Path)
{
    /// <summary>Gets the place of a value below this place.</summary>
    /// <param name="key">The key of the value.</param>
    /// <param name="line">The line of the key.</param>
    /// <returns>The place.</returns>
    public ComposePosition At(string key, int line) => new(File, line, Path.Length == 0 ? key : $"{Path}.{key}");

    /// <summary>Formats the place.</summary>
    /// <returns>For example <c>compose.yml:7: services.web.ports</c>.</returns>
    public override string ToString() => (Line > 0 ? $"{File}:{Line}" : File) + (Path.Length == 0 ? "" : $": {Path}");
}
