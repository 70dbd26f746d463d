// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the steps of the run.sh demo.</summary>
[Level(TestLevel.Smoke)]
public sealed partial class WalkthroughTests
{
    [Fact]
    public async Task Tour_EachStepConverges()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 2);
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "--runtime",
                "process",
                "--command",
                Tool.Replica,
                "--replicas",
                "5"
            )
        ).Succeeded();
        await cluster.WaitForReplicasAsync("web", "5/5");

        using var http = new HttpClient { Timeout = TestLimits.Hang };
        var pages = new List<string>();
        foreach ((string id, _, _) in await cluster.RunningAsync("web"))
        {
            pages.Add(await http.GetStringAsync($"http://127.0.0.1:{await PortAsync(cluster, id)}/"));
        }

        Assert.Equal(5, pages.Distinct().Count());
        Assert.All(pages, p => Assert.Contains("web", p, StringComparison.Ordinal));

        (await cluster.CtlAsync("service", "update", "web", "--replicas", "8")).Succeeded();
        await cluster.WaitForReplicasAsync("web", "8/8");
        (await cluster.CtlAsync("node", "drain", "node-3")).Succeeded();
        await cluster.WaitUntilAsync("node-3 has no tasks and web has 8/8", async () =>
        {
            List<(string Id, string Name, string Node)> running = await cluster.RunningAsync("web");
            return running.Count == 8 && running.All(t => t.Node != "node-3");
        });
        await cluster.WaitUntilAsync("the log of web shows the requests", async () =>
            (await cluster.CtlAsync("service", "logs", "web")).Output.Contains("GET /", StringComparison.Ordinal)
        );

        (await cluster.CtlAsync("service", "rm", "web")).Succeeded();
        await cluster.WaitUntilAsync("no task exists", async () => !(await cluster.CtlAsync("task", "ls", "--all")).Rows.Any());
    }

    private static async Task<int> PortAsync(ProcessCluster cluster, string task)
    {
        // A node reports a task's ports shortly after the task starts.
        Match port = Match.Empty;
        await cluster.WaitUntilAsync($"task {task} shows its port", async () =>
            (port = PortOfTask().Match((await cluster.CtlAsync("task", "inspect", task)).Succeeded().Output)).Success
        );
        return int.Parse(port.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex(@"([0-9]+)/tcp")]
    private static partial Regex PortOfTask();
}
