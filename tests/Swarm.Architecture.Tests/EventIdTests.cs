// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Checks that every log event has a unique ID within one of its package's blocks of 100, and that the documentation lists it.
/// </summary>
public sealed partial class EventIdTests
{
    // Package → the first ID of each of its blocks.
    private static readonly SortedDictionary<string, int[]> Blocks = new(StringComparer.Ordinal)
    {
        ["Swarm.Node"] = [0, 400],
        ["Swarm.Jobs"] = [0, 200],
        ["Swarm.Agent"] = [100],
        ["Swarm.Agent.Networking"] = [900],
        ["Swarm.Manager"] = [200, 700],
        ["Swarm.Store"] = [300],
        ["Swarm.Rpc"] = [400],
        ["Swarm.Runtime.Process"] = [500],
        ["Swarm.Runtime.Docker"] = [600],
        ["Swarm.Raft.Hosting"] = [800],
        ["Swarm.ServiceDiscovery"] = [1000],
        ["Swarm.Gateway"] = [1100],
        ["Swarm.EngineApi"] = [1200],
        ["Swarm.Dashboard"] = [1300],
        ["Swarm.EntityFrameworkCore"] = [1400],
        ["Swarm.SignalR"] = [1500],
        ["Swarm.DistributedLock"] = [1600],
    };

    public static TheoryData<string> Packages => [.. RepositoryRoot.Packages];

    [Theory]
    [MemberData(nameof(Packages))]
    public void Events_HaveIdsOfThePackagesHundred(string package)
    {
        LoggerMessageAttribute[] events = [.. Events(package).Select(e => e.Said)];
        if (!Blocks.TryGetValue(package, out int[]? blocks))
        {
            Assert.Empty(events);
            return;
        }

        Assert.NotEmpty(events);
        Assert.All(events, e => Assert.True(e.EventId > 0 && blocks.Contains(e.EventId / 100 * 100), $"{e.EventId} is in another block"));
    }

    [Fact]
    public void EventIds_AreUniqueAcrossPackages() => Assert.Distinct(Blocks.Keys.SelectMany(Events).Select(static e => e.Said.EventId));

    [Fact]
    public void Logs_AreWrittenByDeclaredEventsOnly() =>
        Assert.Empty(
            RepositoryRoot.Files("src", "*.cs").Where(f => Undeclared().IsMatch(File.ReadAllText(f))).Select(RepositoryRoot.Relative)
        );

    [Fact]
    public void Events_HaveNoRawDurations() =>
        Assert.Empty(
            from said in Blocks.Keys.SelectMany(Events)
            where said.Method.GetParameters().Any(static p => p.ParameterType == typeof(TimeSpan))
            select $"{said.Said.EventId} {said.Method.Name}: format the duration, for example with GoDuration.Format"
        );

    [Fact]
    public void Page_ListsEveryEvent()
    {
        const string Header = "| ID | Name | Level | Package |\n|---|---|---|---|\n";
        IEnumerable<string> rows =
            from package in Blocks.Keys
            from e in Events(package)
            orderby e.Said.EventId
            let level = e.Method.GetParameters().Any(static p => p.ParameterType == typeof(LogLevel)) ? "varies" : e.Said.Level.ToString()
            select $"| {e.Said.EventId} | {e.Said.EventName ?? e.Method.Name} | {level} | {package} |\n";
        string path = Path.Combine(RepositoryRoot.Path, "docs", "reference", "log-events.md");
        string page = File.ReadAllText(path);
        string expected = page.Split(Header)[0] + Header + string.Concat(rows);
        string copy = Path.Combine(AppContext.BaseDirectory, "log-events.md");
        File.WriteAllText(copy, expected);

        Assert.True(page == expected, $"The events have changed. Run: cp {copy} {path}");
    }

    private static IEnumerable<(MethodInfo Method, LoggerMessageAttribute Said)> Events(string package) =>
        from type in Assembly.Load(package).GetTypes()
        from method in type.GetMethods(
            BindingFlags.Static | BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly
        )
        let said = method.GetCustomAttribute<LoggerMessageAttribute>()
        where said is not null
        select (method, said);

    [GeneratedRegex(@"\.Log(Trace|Debug|Information|Warning|Error|Critical)\(|LoggerMessage\.Define")]
    private static partial Regex Undeclared();
}
