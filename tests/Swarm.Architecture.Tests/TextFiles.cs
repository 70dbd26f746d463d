// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Architecture.Tests;

/// <summary>Lists the text files of the project.</summary>
internal static class TextFiles
{
    private static readonly string[] TextEndings =
    [
        ".cs",
        ".js",
        ".css",
        ".html",
        ".md",
        ".sh",
        ".txt",
        ".props",
        ".targets",
        ".csproj",
        ".proto",
        ".json",
        ".editorconfig",
        "/run",
    ];

    // Vendored libraries.
    private const string Cronstrue = "src/Swarm.Dashboard/Page/cronstrue/";
    private const string Xterm = "src/Swarm.Dashboard/Page/xterm/";

    /// <summary>Gets the sorted paths, relative to the repository root.</summary>
    public static IReadOnlyList<string> All { get; } =
    [
        .. RepositoryRoot
            .Files("", "*")
            .Select(RepositoryRoot.Relative)
            .Where(f => Array.Exists(TextEndings, e => f.EndsWith(e, StringComparison.Ordinal)))
            .Where(f => !f.StartsWith(Xterm, StringComparison.Ordinal) && !f.StartsWith(Cronstrue, StringComparison.Ordinal)),
    ];
}
