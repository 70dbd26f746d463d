// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Tests.Support;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests.Actions;

/// <summary>Reads each preview as an operator would, confirms it, and compares it with what the cluster then does.</summary>
[Slow]
public sealed partial class GeneratedPreviewTests
{
    private const int Steps = 12;

    private static readonly string[] Kinds = ["scale", "scale", "restart", "rollBack", "drain", "pause", "activate", "activate"];

    public static TheoryData<ulong> Seeds => [.. TestSeeds.Of(fast: 3, all: 100)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Preview_SaysWhatThenHappens(ulong seed)
    {
        var random = new Random((int)seed);
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = random.Next(1, 4),
                Seed = seed,
                Time = new FakeTimeProvider(),
            }
        );
        await using DashboardApp app = await DashboardApp.StartAsync(cluster.Client);
        foreach (string name in (string[])["api", "db", "web"])
        {
            await cluster.Client.Services.CreateAsync(Generate(name, random, cluster.Nodes.Count));
        }

        Placement[] before = await SettleAsync(cluster);
        List<string> history = [];
        while (history.Count < Steps)
        {
            ActionRequest request = Choose(random, cluster);
            ApiResult preview = await app.PostAsync("api/actions/preview", ToJson(request));
            if (preview.Status == 409)
            {
                // The action would change nothing.
                continue;
            }

            string said = string.Join(" ", [preview.GetText("title"), .. preview.GetTexts("effects"), .. preview.GetTexts("warnings")]);
            history.Add(said);
            Assert.Equal(200, (await app.PostAsync("api/actions", ToJson(request with { Version = preview.GetText("version") }))).Status);
            Placement[] after = await SettleAsync(cluster);

            string? difference = Compare(request, said, before, after);
            Assert.True(
                difference is null,
                $"{difference}\n{string.Join('\n', history)}\nBefore: {string.Join(", ", before)}\nAfter: {string.Join(", ", after)}"
            );
            before = after;
        }
    }

    private static ServiceSpec Generate(string name, Random random, int nodes) =>
        TestWorkload.Service(name, random.Next(4) == 0 ? null : (ulong)random.Next(5), spec =>
        {
            spec.Task.Placement = random.Next(4) switch
            {
                0 => new() { Constraints = { $"node.hostname==node-{random.Next(nodes) + 1}" } },
                1 => new() { Constraints = { $"node.hostname!=node-{random.Next(nodes) + 1}" } },
                2 when spec.Global is null => new() { MaxReplicas = (ulong)random.Next(1, 3) },
                _ => new(),
            };
            spec.Update = new UpdateConfig { Parallelism = (ulong)random.Next(3) };
        });

    private static ActionRequest Choose(Random random, TestCluster cluster)
    {
        string kind = Kinds[random.Next(Kinds.Length)];
        Service[] services = [.. cluster.State.All<Service>().OrderBy(static s => s.Spec.Annotations.Name, StringComparer.Ordinal)];
        return kind is "drain" or "pause" or "activate"
            ? new ActionRequest(kind, cluster.Nodes[random.Next(cluster.Nodes.Count)].Id)
            : new ActionRequest(kind, services[random.Next(services.Length)].Id) { Replicas = (ulong)random.Next(7) };
    }

    private static string ToJson(ActionRequest request) => JsonSerializer.Serialize(request, DashboardJson.Default.ActionRequest);

    // Returns the tasks that run or should run.
    private static async Task<Placement[]> SettleAsync(TestCluster cluster)
    {
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(45));
        return
        [
            .. from task in cluster.State.All<ClusterTask>()
            let isRunning = task.ObservedState() == TaskState.Running
            where isRunning || task.MustRun()
            let node = isRunning ? cluster.Nodes.Single(n => n.Id == task.NodeId).Name : null
            orderby task.ServiceAnnotations.Name, task.Slot
            select new Placement(task.Id, task.ServiceAnnotations.Name, task.Slot, node),
        ];
    }

    private static string? Compare(ActionRequest request, string said, Placement[] before, Placement[] after)
    {
        Placement[] started = [.. after.Except(before).Where(static t => t.Node is not null)];
        Placement[] stopped = [.. before.Where(t => t.Node is not null && !after.Contains(t))];
        (string Said, string Done) outcome = request.Kind switch
        {
            "drain" => CompareMoves(said, started, stopped),
            "pause" => ("0 0", $"{started.Length} {stopped.Length}"),
            "activate" => (List(ReadCounts(OfService(), said)), List(started.Where(IsOwnStart).Select(static t => t.Service))),
            _ => CompareUpdate(said, before, after),
        };
        return outcome.Said == outcome.Done ? null : $"The preview said '{outcome.Said}', but it was '{outcome.Done}'.";

        bool IsOwnStart(Placement task) =>
            !said.Contains($"update of {task.Service} can then continue", StringComparison.Ordinal) || !stopped.Any(task.HasSameSlot);
    }

    // Tasks of one service are interchangeable, so only the number that moves and the destinations must match.
    private static (string, string) CompareMoves(string said, Placement[] started, Placement[] stopped)
    {
        IEnumerable<Match> moves = Move().Matches(said);
        IEnumerable<string> leaving = moves.SelectMany(static m => Names().Matches(m.Groups["tasks"].Value)).Select(GetService);
        IEnumerable<string> targets =
            from move in moves
            from Match node in Names().Matches(move.Groups["nodes"].Value)
            select $"{GetService(Names().Match(move.Groups["tasks"].Value))} to {node.Value}";
        bool waits = said.Contains("cannot move", StringComparison.Ordinal);
        IEnumerable<string> ending = waits ? [] : StopLast().Matches(said).Select(static m => m.Groups[1].Value);
        IEnumerable<string> reached = started.Select(static t => $"{t.Service} to {t.Node}").Distinct();
        return (
            $"stops {List(leaving.Concat(ending))}; moves {List(said.Contains("probably", StringComparison.Ordinal) ? reached : targets)}",
            $"stops {List(stopped.Select(static t => t.Service))}; moves {List(reached)}"
        );

        static string GetService(Match task) => task.Value.Split('.')[0];
    }

    private static (string, string) CompareUpdate(string said, Placement[] before, Placement[] after)
    {
        Placement[] added = [.. after.Where(t => before.All(old => old.Id != t.Id))];
        Placement[] grown = [.. added.Where(t => t.Slot > 0 && !before.Any(t.HasSameSlot))];
        int stopped = before.Where(t => t.Slot > 0 && !after.Any(t.HasSameSlot)).DistinctBy(static t => t.Slot).Count();
        int replaced = added.Length - grown.Length;

        if (said.Contains("retries the failed update", StringComparison.Ordinal))
        {
            return ($"adds {Read(@"Adds (\d+)")}; stops {Read(@"Stops (\d+)")}", $"adds {grown.Length}; stops {stopped}");
        }

        // Where a stalled update stops depends on its order.
        int limit = Read(@"Replaces up to (\d+)");
        bool hasStalled = replaced < limit || (replaced == limit && added.Any(static t => t.Node is null));
        int announced = hasStalled ? replaced : Read(@"Replaces (\d+)");
        return (
            Describe(ReadCounts(OnNode(), said), Read(@"(\d+) new tasks? will wait"), Read(@"Stops (\d+)"), announced),
            Describe(grown.Select(static t => t.Node).OfType<string>(), grown.Count(static t => t.Node is null), stopped, replaced)
        );

        int Read(string pattern) => Regex.Match(said, pattern) is { Success: true } match ? ToNumber(match.Groups[1]) : 0;

        static string Describe(IEnumerable<string> nodes, int waiting, int stopped, int replaced) =>
            $"starts on {List(nodes)}; {waiting} wait; stops {stopped}; replaces {replaced}";
    }

    private static IEnumerable<string> ReadCounts(Regex pattern, string said) =>
        pattern.Matches(said).SelectMany(static m => Enumerable.Repeat(m.Groups[2].Value, ToNumber(m.Groups[1])));

    private static int ToNumber(Group digits) => int.Parse(digits.Value, CultureInfo.InvariantCulture);

    private static string List(IEnumerable<string> names) => $"[{string.Join(", ", names.Order(StringComparer.Ordinal))}]";

    [GeneratedRegex(@"(\d+) on (node-\d)")]
    private static partial Regex OnNode();

    [GeneratedRegex(@"(\d+) tasks? of (\w+)")]
    private static partial Regex OfService();

    [GeneratedRegex(@"(?<tasks>(\w+\.\d+(, | and )?)+) will (probably )?move to (?<nodes>[^.]+)\.")]
    private static partial Regex Move();

    [GeneratedRegex(@"(\w+)(\.[\w-]+)? will stop last")]
    private static partial Regex StopLast();

    [GeneratedRegex(@"\w+[.-]\d+")]
    private static partial Regex Names();

    private sealed record Placement(string Id, string Service, ulong Slot, string? Node)
    {
        public bool HasSameSlot(Placement other) => Service == other.Service && Slot == other.Slot;

        public override string ToString() => $"{Service}.{Slot} {Id[..3]} {Node ?? "waits"}";
    }
}
