// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Live;
using Swarm.Dashboard.Tests.Support;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests.Live;

public sealed class LoadHistoryTests
{
    private static readonly Node[] Nodes = [CreateNode(1), CreateNode(2)];

    private readonly LoadHistory _history = new();

    [Fact]
    public void Load_OfAMeasuredMachine_ReplacesItsTasks()
    {
        static TaskUsage Use(string task, string node, long cpus) =>
            new()
            {
                TaskId = task,
                NodeId = node,
                NanoCpus = cpus * 1_000_000_000,
            };

        _history.Add(At(0), new UsageReport { Tasks = { Use("a", "n1", 1), Use("b", "n2", 1) }, Machines = { Use("", "n1", 2) } }, Nodes);

        Assert.Equal(0.75, Assert.Single(_history.Read(At(1))).Cpus);
    }

    [Fact]
    public void Load_BetweenTwoMeasurements_ComesFromTheProcessorTime()
    {
        Add(0, seconds: 0);
        Add(5, seconds: 300);
        Add(20, seconds: 9_000);

        Assert.Equal([new(At(0), 0.125, 0.25), new(At(5), 0.25, 0.25), new LoadRow(At(20), 0.125, 0.25)], _history.Read(At(20)));
    }

    [Fact]
    public void Load_OfSilentNodes_IsUnknown()
    {
        Add(0, 0, "n2");
        Add(10, 0, "n1", "n2");

        Assert.Equal([new LoadRow(At(0), 0.25, 0.5)], _history.Read(At(10)));
    }

    [Fact]
    public void History_OfTwoDays_KeepsOneDay()
    {
        const int Minutes = 2 * 24 * 60;
        for (int minute = 0; minute < Minutes; minute++)
        {
            Add(minute, 0);
        }

        Assert.Equal((288, At(24 * 60)), (_history.Read(At(Minutes)).Count, _history.Read(At(Minutes))[0].At));
        Assert.Empty(_history.Read(At((24 * 60) - 1)));
        Assert.Empty(_history.Read(At(Minutes + (24 * 60))));
    }

    [Fact]
    public async Task Run_AfterAFailure_MeasuresAgain()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(managers: 1, workers: 0);
        await cluster.Writer.SubmitAsync("resources", static tx => tx.Create(CreateNode(9)), TestContext.Current.CancellationToken);
        var time = new FakeTimeProvider(Samples.Now);
        using var stop = new CancellationTokenSource();
        int calls = 0;

        Task running = _history.RunAsync(() => ++calls == 1 ? throw new InvalidOperationException() : cluster.Client, time, stop.Token);
        await Eventually.TrueAsync(() =>
        {
            time.Advance(Volatile.Read(ref calls) < 2 ? LoadHistory.Interval : TimeSpan.Zero);
            return _history.Read(time.GetUtcNow()).Count > 0;
        });
        await stop.CancelAsync();
        await running.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

        Assert.Equal(0, _history.Read(time.GetUtcNow())[0].Cpus);
    }

    private static DateTimeOffset At(int minute) => Samples.Now.AddMinutes(minute);

    private static Node CreateNode(int number)
    {
        Node node = Samples.Node(number);
        node.Description.Resources = new Resources { NanoCpus = 2_000_000_000, MemoryBytes = 1000 };
        return node;
    }

    private void Add(int minute, int seconds, params string[] missing)
    {
        var task = new TaskUsage
        {
            TaskId = "t",
            NodeId = "n1",
            NanoCpus = 500_000_000,
            MemoryBytes = 500,
            CpuTime = new Duration { Seconds = seconds },
        };
        _history.Add(At(minute), new UsageReport { Tasks = { task }, MissingNodeIds = { missing } }, Nodes);
    }
}
