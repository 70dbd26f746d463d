// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Lists the I/O adapters: the code that can use clocks, threads and random numbers. So a review shows each new one. For all other code, the
/// analyzer rejects the members in <c>src/BannedSymbols.txt</c>.
/// </summary>
public sealed partial class IoAdapterTests
{
    // The sections of .editorconfig that disable the rule. The first one is generated code.
    private static readonly string[] AdapterFolders =
    [
        "[artifacts/obj/**.cs]",
        "[src/Swarm.{Dashboard,EngineApi,Hosting,Raft.Hosting,Rpc,Runtime.Docker,ServiceDiscovery,Yarp}/**.cs]",
        "[src/Swarm.{Agent/Networks,Manager/Consensus/Transport,Runtime/Processes}/**.cs]",
    ];

    private static readonly string[] AdapterFiles =
    [
        "src/Swarm.Core/Ids/SystemIdGenerator.cs",
        "src/Swarm.Core/Mailboxes/ThreadPoolMailbox.cs",
        "src/Swarm.Networking/Namespaces/NetworkNamespace.cs",
        "src/Swarm.Raft/Node/RaftWorkQueue.cs",
        "src/Swarm.Raft/Storage/Encryption/SystemRandomBytes.cs",
        "src/Swarm.Rpc/Security/Issuers/OperatingSystemCertificateIssuer.cs",
        "src/Swarm.Runtime/Processes/Native/Spawner.cs",
    ];

    // src/BannedSymbols.txt must contain at least these members.
    private static readonly string[] MustBeBanned =
    [
        "P:System.DateTime.Now", "P:System.DateTime.UtcNow", "P:System.DateTimeOffset.Now", "P:System.DateTimeOffset.UtcNow",
        "P:System.Environment.TickCount", "P:System.Environment.TickCount64", "T:System.Diagnostics.Stopwatch",
        "P:System.Random.Shared", "M:System.Random.#ctor", "M:System.Random.#ctor(System.Int32)",
        "T:System.Security.Cryptography.RandomNumberGenerator", "M:System.Guid.NewGuid", "M:System.Guid.CreateVersion7",
        "M:System.Threading.Tasks.Task.Run(System.Action)", "M:System.Threading.Tasks.Task.ConfigureAwait(System.Boolean)",
        "T:System.Threading.Thread", "T:System.Threading.ThreadPool", "T:System.Threading.Timer", "T:System.Timers.Timer",
        "T:System.Threading.Tasks.Parallel", "T:System.HashCode", "M:System.String.GetHashCode",
        "M:System.String.GetHashCode(System.StringComparison)",
        "M:System.Threading.Tasks.Task.WhenAny(System.Threading.Tasks.Task[])",
        "M:System.Threading.Tasks.Task.WhenAll(System.Threading.Tasks.Task[])",
    ];

    [Fact]
    public void Folders_WithIoAdapters_AreTheseOnly() => Assert.Equal(
        AdapterFolders,
        from file in TextFiles.All
        where file.EndsWith(".editorconfig", StringComparison.Ordinal)
        from section in File.ReadAllText(Path.Combine(RepositoryRoot.Path, file)).Split("\n[")
        where Disabled().IsMatch(section)
        select "[" + section.Split('\n')[0]);

    [Fact]
    public void Projects_DoNotSwitchTheAnalyzersOff() => Assert.Equal(
        ["Swarm.Api"], // All its code is generated.
        Projects().Where(p => p.Xml.Descendants("RunAnalyzers").Any() || p.Xml.Descendants("RunAnalyzersDuringBuild").Any()
                || p.Xml.Descendants("NoWarn").Any(e => e.Value.Contains("RS00", StringComparison.Ordinal)))
            .Select(p => p.Name));

    [Fact]
    public void Files_WithIoAdapters_AreTheseAndSayWhy()
    {
        (string File, string Line)[] found =
            [.. RepositoryRoot.Files("src", "*.cs").SelectMany(f => File.ReadLines(f)
                .Where(l => l.Contains("RS0030", StringComparison.Ordinal) && !l.Contains("restore", StringComparison.Ordinal))
                .Select(l => (RepositoryRoot.Relative(f), l)))];

        Assert.Equal(AdapterFiles, found.Select(f => f.File).Distinct().Order(StringComparer.Ordinal));
        Assert.All(found, f => Assert.Matches(Reason(), f.Line));
    }

    [Fact]
    public void BannedList_HoldsWhatTheArchitectureNames_OnceAndWithAnAnswer()
    {
        string[] lines = File.ReadAllLines(Path.Combine(RepositoryRoot.Path, "src", "BannedSymbols.txt"));
        string[] symbols = [.. lines.Select(l => l.Split(';')[0])];

        Assert.Empty(MustBeBanned.Except(symbols));
        Assert.Equal(symbols.Distinct(StringComparer.Ordinal), symbols);
        Assert.All(lines, l => Assert.Matches("^[PMT]:[^;]+;.{10,}$", l));
    }

    private static IEnumerable<(string Name, XDocument Xml)> Projects() =>
        RepositoryRoot.Files("src", "*.csproj").Select(f => (Path.GetFileNameWithoutExtension(f), XDocument.Load(f)));

    [GeneratedRegex(@"RS0030\.severity = (?!warning)")]
    private static partial Regex Disabled();

    [GeneratedRegex(@"^\s*#pragma warning disable RS0030 // .{20,}\.$")]
    private static partial Regex Reason();
}
