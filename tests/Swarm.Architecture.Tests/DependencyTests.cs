// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that packages depend on each other only as docs/reference/packages.md shows.</summary>
public sealed class DependencyTests
{
    // Package → its direct references. A package may also use its transitive references.
    private static readonly Dictionary<string, string[]> Dependencies = new(StringComparer.Ordinal)
    {
        [Unix] = [],
        ["Swarm.Api"] = [],
        ["Swarm.Core"] = ["Swarm.Api"],
        ["Swarm.Store"] = ["Swarm.Core"],
        ["Swarm.Scheduler"] = ["Swarm.Core"],
        ["Swarm.Raft"] = [],
        ["Swarm.Raft.Hosting"] = ["Swarm.Raft"],
        ["Swarm.Networking"] = [],
        ["Swarm.Rpc"] = ["Swarm.Core"],
        ["Swarm.Runtime"] = ["Swarm.Core"],
        ["Swarm.Runtime.Docker"] = ["Swarm.Runtime"],
        ["Swarm.Runtime.Process"] = ["Swarm.Runtime"],
        ["Swarm.Agent"] = ["Swarm.Runtime", "Swarm.Rpc"],
        ["Swarm.Agent.Networking"] = ["Swarm.Agent", "Swarm.Networking"],
        ["Swarm.Manager"] = ["Swarm.Store", "Swarm.Scheduler", "Swarm.Raft", "Swarm.Rpc"],
        ["Swarm.Client"] = ["Swarm.Rpc", "Swarm.Scheduler"],
        ["Swarm.ServiceDiscovery"] = ["Swarm.Jobs.Client"],
        ["Swarm.Gateway"] = ["Swarm.ServiceDiscovery"],
        ["Swarm.Node"] = ["Swarm.Agent", "Swarm.Manager", "Swarm.Client"],
        ["Swarm.Jobs.Abstractions"] = [],
        ["Swarm.Jobs.Client"] = ["Swarm.Client", "Swarm.Jobs.Abstractions"],
        ["Swarm.Jobs"] = ["Swarm.Node", "Swarm.Jobs.Abstractions", "Swarm.Jobs.Client"],
        ["Swarm.Hosting"] = ["Swarm.Node", "Swarm.Jobs"],
        ["Swarm.EngineApi"] = ["Swarm.Node", "Swarm.Runtime.Docker"],
        ["Swarm.Dashboard"] = ["Swarm.Jobs.Client"],
        ["Swarm.Compose"] = ["Swarm.Client"],
        ["Swarm.Aspire"] = ["Swarm.Compose"],
        ["Swarm.EntityFrameworkCore"] = ["Swarm.Hosting"],
        ["Swarm.DistributedLock"] = ["Swarm.Hosting"],
        ["Swarm.FusionCache"] = ["Swarm.Hosting"],
        ["Swarm.SignalR"] = ["Swarm.Hosting"],
        ["Swarm.Testing"] = ["Swarm.Hosting"],
    };

    // Any package may use it.
    private const string Unix = "Swarm.Unix";

    public static TheoryData<string> Packages => [.. Dependencies.Keys];

    [Fact]
    public void EveryPackage_HasItsArrowsDrawn() => Assert.Equal(Dependencies.Keys.Order(StringComparer.Ordinal), RepositoryRoot.Packages);

    [Theory]
    [MemberData(nameof(Packages))]
    public void Project_References_FollowTheArrows(string package)
    {
        XDocument project = XDocument.Load(Path.Combine(RepositoryRoot.Path, "src", package, package + ".csproj"));
        IEnumerable<string> references = project
            .Descendants("ProjectReference")
            .Where(r => r.Attribute("OutputItemType")?.Value != "Analyzer")
            .Select(r => Path.GetFileNameWithoutExtension(r.Attribute("Include")!.Value));

        Assert.Empty(references.Except([Unix, .. Reachable(package)]));
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public void Assembly_References_FollowTheArrows(string package)
    {
        HashSet<string> allowed = Reachable(package);
        IEnumerable<string> seen = References(package).Where(r => r.StartsWith("Swarm.", StringComparison.Ordinal));

        Assert.Empty(seen.Except([Unix, .. allowed]));
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public void OnlyServers_UseAspNet(string package)
    {
        string project = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "src", package, package + ".csproj"));
        bool usesAspNet =
            project.Contains("Microsoft.AspNetCore.App", StringComparison.Ordinal)
            || References(package).Exists(static r => r.Contains("AspNetCore", StringComparison.Ordinal));

        Assert.Equal(
            package
                is "Swarm.Node"
                    or "Swarm.Jobs"
                    or "Swarm.Agent.Networking"
                    or "Swarm.Gateway"
                    or "Swarm.EngineApi"
                    or "Swarm.Dashboard"
                    or "Swarm.SignalR"
                    or "Swarm.Testing",
            usesAspNet
        );
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public void OnlyRpc_UsesTheGrpcClient(string package) =>
        Assert.Equal(
            package == "Swarm.Rpc",
            References(package).Exists(static r => r.StartsWith("Grpc.Net.Client", StringComparison.Ordinal))
        );

    [Theory]
    [InlineData("Swarm.Scheduler")]
    [InlineData("Swarm.Runtime")]
    public void UsefulAlone_SeesNothingOfOursButCore(string package) =>
        Assert.Empty(
            References(package).Where(r => r.StartsWith("Swarm.", StringComparison.Ordinal)).Except(["Swarm.Core", "Swarm.Api", Unix])
        );

    // Other assemblies cannot implement such a member. DispatchProxy and mocking libraries fail even if the member has a body.
    [Theory]
    [MemberData(nameof(Packages))]
    public void PublicInterfaces_HaveNoInternalMembersToImplement(string package) =>
        Assert.Empty(
            from type in Assembly.Load(package).GetExportedTypes()
            where type.IsInterface
            from method in type.GetMethods(BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)
            where method.IsVirtual && (method.IsAssembly || method.IsFamilyAndAssembly)
            select $"{type.Name}.{method.Name}"
        );

    [Fact]
    public void Hosting_BringsNoOptionalPart()
    {
        string[] optional =
        [
            "Swarm.Networking",
            "Swarm.Agent.Networking",
            "Swarm.Compose",
            "Swarm.Runtime.Process",
            "MessagePack",
            "YamlDotNet",
        ];
        string[] packages = ["Swarm.Hosting", .. Reachable("Swarm.Hosting")];

        Assert.Empty(packages.SelectMany(References).Intersect(optional));
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public void Internals_AreVisibleToNoOtherPackage(string package) =>
        Assert.Empty(
            Assembly
                .Load(package)
                .GetCustomAttributes<InternalsVisibleToAttribute>()
                .Select(a => a.AssemblyName)
                .Intersect(Dependencies.Keys)
        );

    [Theory]
    [MemberData(nameof(Packages))]
    public void Namespaces_BeginWithThePackage(string package)
    {
        // Extension methods are in the namespace of the type that they extend.
        static bool HasExtensions(string file) => file.EndsWith("Extensions.cs", StringComparison.Ordinal);

        Assert.Empty(
            from file in RepositoryRoot.Files($"src/{package}", "*.cs")
            let name = Regex.Match(File.ReadAllText(file), "^namespace (.*);", RegexOptions.Multiline).Groups[1].Value
            where name.StartsWith("Swarm.", StringComparison.Ordinal) || !HasExtensions(file)
            where !$"{name}.".StartsWith($"{RootNamespace(package)}.", StringComparison.Ordinal)
            select RepositoryRoot.Relative(file)
        );
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public void TypesForOurOwnPackages_AreHiddenFromIntelliSense(string package) =>
        Assert.Empty(
            from type in Assembly.Load(package).GetExportedTypes()
            where !type.IsNested
            let isInternal = type.Namespace == $"{RootNamespace(package)}.Internal"
            let isHidden = type.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State == EditorBrowsableState.Never
            where isInternal != isHidden
            select type.Name
        );

    // The guest is a static executable that references no package.
    [Fact]
    public void OnlyUnixAndTheGuest_DeclareSystemCalls() =>
        Assert.Empty(
            RepositoryRoot
                .Files("src", "*.cs")
                .Where(f => !RepositoryRoot.Relative(f).StartsWith($"src/{Unix}/", StringComparison.Ordinal))
                .Where(f => !RepositoryRoot.Relative(f).StartsWith("src/Swarm.Guest/", StringComparison.Ordinal))
                .Where(f =>
                    File.ReadAllText(f) is var text
                    && (text.Contains("[LibraryImport", StringComparison.Ordinal) || text.Contains("[DllImport", StringComparison.Ordinal))
                )
                .Select(RepositoryRoot.Relative)
        );

    [Fact]
    public void Docker_IsUnknownToEveryPackageButItsExecutor()
    {
        foreach (string package in Dependencies.Keys.Where(p => p != "Swarm.Runtime.Docker"))
        {
            Assert.DoesNotContain(References(package), r => r.StartsWith("Docker.", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void JobAbstractions_DependOnlyOnTheRuntime() =>
        Assert.All(References("Swarm.Jobs.Abstractions"), static name => Assert.StartsWith("System.", name, StringComparison.Ordinal));

    // A family of packages shares one namespace, as in Microsoft.Extensions. A Swarm.Node namespace would also hide the Node type.
    private static string RootNamespace(string package) =>
        package switch
        {
            "Swarm.Node" => "Swarm.Hosting",
            "Swarm.Jobs.Abstractions" or "Swarm.Jobs.Client" => "Swarm.Jobs",
            _ => package,
        };

    private static HashSet<string> Reachable(string package)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var queue = new Queue<string>(Dependencies[package]);
        while (queue.TryDequeue(out string? next))
        {
            if (seen.Add(next))
            {
                foreach (string further in Dependencies[next])
                {
                    queue.Enqueue(further);
                }
            }
        }

        return seen;
    }

    private static List<string> References(string package)
    {
        using FileStream file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, package + ".dll"));
        using var image = new PEReader(file);
        MetadataReader reader = image.GetMetadataReader();
        return [.. reader.AssemblyReferences.Select(h => reader.GetString(reader.GetAssemblyReference(h).Name))];
    }
}
