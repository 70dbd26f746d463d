// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that the CA1416 analyzer can detect every platform-specific call.</summary>
public sealed class OperatingSystemTests
{
    [Fact]
    public void Analyzer_IsOnInAllProjectsAndInAllCodeOfThePackages()
    {
        string[] folders = ["src", "samples", "templates", "tests", "benchmarks"];
        string[] projects = ["*.csproj", "*.props", "*.targets"];
        IEnumerable<string> files =
        [
            .. folders.SelectMany(folder => projects.SelectMany(pattern => RepositoryRoot.Files(folder, pattern))),
            .. RepositoryRoot.Files("src", "*.cs"),
            .. RepositoryRoot.Files("samples", "*.cs"),
            .. projects.SelectMany(static pattern => Directory.GetFiles(RepositoryRoot.Path, pattern)),
            Path.Combine(RepositoryRoot.Path, ".editorconfig"),
        ];

        static bool IsSetting(string line) =>
            line.Contains("CA1416", StringComparison.Ordinal) && !line.Contains("<!--", StringComparison.Ordinal);

        Assert.Empty(files.Where(static file => File.ReadLines(file).Any(IsSetting)).Select(RepositoryRoot.Relative));
    }

    [Fact]
    public void SystemCalls_NameTheSystemOfTheirLibrary()
    {
        const BindingFlags All = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
        IEnumerable<(string, string?)> calls =
            from type in Assembly.Load("Swarm.Unix").GetTypes()
            from method in type.GetMethods(All)
            let import = method.GetCustomAttribute<LibraryImportAttribute>()
            where import is not null
            let platform = method.GetCustomAttribute<SupportedOSPlatformAttribute>()
                ?? type.GetCustomAttribute<SupportedOSPlatformAttribute>()
            select (import.LibraryName, platform?.PlatformName);

        Assert.Equal([("/usr/lib/libSystem.B.dylib", "macos"), ("kernel32", "windows"), ("libc", "linux")], calls.Distinct().Order());
    }
}
