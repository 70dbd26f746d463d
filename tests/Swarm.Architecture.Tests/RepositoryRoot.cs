// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Architecture.Tests;

/// <summary>Finds the repository that contains these tests.</summary>
internal static class RepositoryRoot
{
    // Folders of git, of editors, and with the results of builds.
    private static readonly string[] Ignored =
    [
        ".git",
        ".idea",
        ".vs",
        ".vscode",
        "artifacts",
        "bin",
        "obj",
        "BenchmarkDotNet.Artifacts",
        "TestResults",
    ];

    public static string Path => TestMachine.Repository;

    /// <summary>Gets the complete paths of the files in a folder and below it, in order.</summary>
    public static IEnumerable<string> Files(string folder, string pattern) =>
        FilesBelow(System.IO.Path.Combine(Path, folder), pattern).Order(StringComparer.Ordinal);

    /// <summary>Gets a path relative to the root. It has forward slashes on all systems.</summary>
    public static string Relative(string path) => System.IO.Path.GetRelativePath(Path, path).Replace('\\', '/');

    private static IEnumerable<string> FilesBelow(string folder, string pattern) =>
        Directory
            .EnumerateDirectories(folder)
            .Where(child => !Ignored.Contains(System.IO.Path.GetFileName(child)))
            .SelectMany(child => FilesBelow(child, pattern))
            .Concat(Directory.EnumerateFiles(folder, pattern));
}
