// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Architecture.Tests;

/// <summary>Finds the repository that contains these tests.</summary>
internal static class RepositoryRoot
{
    // Git, editor and build output folders.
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

    /// <summary>Gets the sorted full paths of the files in a folder and its subfolders.</summary>
    public static IEnumerable<string> Files(string folder, string pattern) =>
        FilesBelow(System.IO.Path.Combine(Path, folder), pattern).Order(StringComparer.Ordinal);

    /// <summary>Gets the sorted names of the projects in <c>src</c> that are published as packages.</summary>
    public static IEnumerable<string> Packages =>
        new DirectoryInfo(System.IO.Path.Combine(Path, "src"))
            .EnumerateDirectories()
            .Select(static folder => folder.Name)
            .Except(["Swarm.Api.Generators", "Swarm.Guest"])
            .Order(StringComparer.Ordinal);

    /// <summary>Gets a path relative to the root, with forward slashes on every platform.</summary>
    public static string Relative(string path) => System.IO.Path.GetRelativePath(Path, path).Replace('\\', '/');

    private static IEnumerable<string> FilesBelow(string folder, string pattern) =>
        Directory
            .EnumerateDirectories(folder)
            .Where(child => !Ignored.Contains(System.IO.Path.GetFileName(child)))
            .SelectMany(child => FilesBelow(child, pattern))
            .Concat(Directory.EnumerateFiles(folder, pattern));
}
