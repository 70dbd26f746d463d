// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using NuGet.Versioning;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Testing.Tests;

/// <summary>Tests autoscaling on full nodes in virtual time.</summary>
public sealed class ScalingTests
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(20);

    private readonly List<Balancer> _balancers = [];
    private volatile float _queue;

    [Fact]
    public async Task Work_FollowsItsQueue_FromZero_AndKeepsItsCopiesWhileTheMetricFails()
    {
        await using TestCluster cluster = await StartAsync(minReplicas: 0);
        _queue = 290;
        await RunsAsync(cluster, "mailer", 6);
        ServiceHistory history = await cluster.Client.Services.GetHistoryAsync("mailer");
        Assert.Equal(
            [
                "0 4 mailer: 290 for 0 tasks, target is 50 per task. This needs 6 tasks, but the step is limited",
                "4 6 mailer: 290 for 4 tasks, target is 50 per task",
            ],
            history.Scaling.Decisions.Select(static d => $"{d.FromReplicas} {d.ToReplicas} {d.Reason}")
        );
        Assert.Single(history.Revisions);
        Assert.True(history.Service is { PreviousSpec: null, UpdateStatus: null });

        _queue = float.NaN;
        await cluster.AdvanceAsync(2 * Window);
        Assert.StartsWith("cannot read mailer: its value is NaN", (await cluster.Client.Services.ExplainAsync("mailer")).Scaling.Problem);
        Assert.Equal(6UL, Get(cluster.State, "mailer").Spec.Replicated.Replicas);

        _queue = 0;
        await RunsAsync(cluster, "mailer", 0);
        await cluster.WaitUntilAsync("the problem has ended", static s => Status(s, "mailer").Problem.Length == 0);
        await cluster.Client.Services.RemoveAsync("mailer");
        await cluster.WaitUntilAsync("the decisions are deleted", static s => !s.ResourcesByKind(ManagerRecords.ScalingKind).Any());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(4)]
    public async Task User_AllowsFewerReplicas_TheTaskThatHasJustGotAClientStays(int seconds)
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.Client.Services.CreateAsync(Web().Replicas(3, 3).ScaleOn("connections=10").Label("swarm.gateway.path", "/"));
        await RunsAsync(cluster, "web", 3);
        await cluster.AdvanceAsync(2 * Window + TimeSpan.FromSeconds(seconds));
        string busy = cluster.State.TasksBySlot(Get(cluster.State, "web").Id, 3).Single().Id;

        _balancers[0].BusyTaskIds = [busy];
        await cluster.Client.Services.UpdateAsync("web", static spec => ServiceBuilder.From(spec).Replicas(1, 3).Build());

        await RunsAsync(cluster, "web", 1);
        Assert.Equal(TaskState.Running, cluster.State.Get<ClusterTask>(busy)?.DesiredState);
    }

    [Fact]
    public async Task NewLeader_KeepsTheReplicasForOneWindow()
    {
        _queue = 150;
        await using TestCluster cluster = await StartAsync(managers: 3, workers: 0);
        await RunsAsync(cluster, "mailer", 3);

        _queue = 0;
        await cluster.AdvanceAsync(Window / 2);
        await cluster.StopAsync(cluster.Leader);
        await cluster.AdvanceAsync(Window * 0.75);

        Assert.Equal(3UL, Get(cluster.State, "mailer").Spec.Replicated.Replicas);
        await RunsAsync(cluster, "mailer", 1);
    }

    [Fact]
    public async Task User_WithAVersionBeforeDecisions_CanUpdate_AndOnlyANewNumberEndsScaling()
    {
        await using TestCluster cluster = await StartAsync();
        Service read = await cluster.Client.Services.CreateAsync(Web());
        _queue = 300;
        await RunsAsync(cluster, "web", 6);

        // The Docker CLI sends the spec along with the version it read.
        await UpdateAsync(cluster, read, ServiceBuilder.From(read.Spec).Label("team", "a"));
        Assert.Equal((6UL, true), Scaling(cluster));
        SwarmException late = await Assert.ThrowsAsync<SwarmException>(() => UpdateAsync(cluster, read, read.Spec));
        Assert.Equal(SwarmErrorCode.OutOfSequence, late.Code);

        _queue = 400;
        await RunsAsync(cluster, "web", 8);
        Assert.DoesNotContain("team", (await cluster.Client.Services.RollBackAsync("web")).Spec.Annotations.Labels.Keys);
        Assert.Equal((8UL, true), Scaling(cluster));
        await cluster.Client.Services.UpdateAsync("web", static _ => Web().Build());
        Assert.Equal((8UL, true), Scaling(cluster));

        await cluster.Client.Services.EditAsync("web", static spec =>
        {
            spec.Replicated.Replicas = 1;
        });
        await cluster.AdvanceAsync(Window);
        Assert.Equal((1UL, false), Scaling(cluster));
    }

    [Fact]
    public async Task Canary_Waits_TheServiceScalesUpAndDownWithTheOldSpec()
    {
        _queue = 150;
        await using TestCluster cluster = await StartAsync();
        await cluster.Client.Services.CreateAsync(Web().Canary(1));
        await RunsAsync(cluster, "web", 3);
        await cluster.Client.Services.EditAsync("web", static spec => spec.Task.ForceUpdate++);
        await cluster.WaitUntilAsync("the canary waits", static s => Get(s, "web").HasWaitingCanaries());

        _queue = 300;
        await RunsAsync(cluster, "web", 6);
        Assert.Equal(1UL, (await cluster.Client.Services.GetProgressAsync("web")).Updated);
        _queue = 0;
        await RunsAsync(cluster, "web", 2);
        await cluster.AdvanceAsync(2 * Window);
        Assert.True(await cluster.Client.Services.GetProgressAsync("web") is { Phase: ServicePhase.Canary, Running: 2, Updated: 1 });

        await cluster.Client.Services.PromoteAsync("web");
        await RunsAsync(cluster, "web", 1);
    }

    [Fact]
    public async Task PausedUpdate_ScalesUpWithTheTasksThatWork_AndNotDown()
    {
        _queue = 100;
        await using TestCluster cluster = await StartAsync();
        await cluster.Client.Services.CreateAsync(Web());
        await RunsAsync(cluster, "web", 2);
        await cluster.Client.Services.UpdateAsync("web", static spec => ServiceBuilder.From(spec).Work("missing").Build());
        await cluster.WaitUntilAsync("the update is paused", static s =>
            Get(s, "web").UpdateStatus?.State == UpdateStatus.Types.UpdateState.Paused
        );

        _queue = 250;
        await cluster.WaitUntilAsync("all slots but one run", static s => Running(s, "web") == 4);
        _queue = 0;
        await cluster.AdvanceAsync(2 * Window);

        Assert.Equal((5UL, true), Scaling(cluster));
        Assert.Equal(UpdateStatus.Types.UpdateState.Paused, Get(cluster.State, "web").UpdateStatus.State);
    }

    [Fact]
    public async Task FullCluster_IsReportedOnce_WithTheMissingResource()
    {
        _queue = 100;
        await using TestCluster cluster = await StartAsync();
        long memory = cluster.State.All<Node>().Max(static n => n.Description.Resources.MemoryBytes);
        await cluster.Client.Services.CreateAsync(
            Web().Configure(s => s.Task.Resources = new() { Reservations = new() { MemoryBytes = memory + (1 << 30) } })
        );
        await cluster.WaitUntilAsync("there is a problem", static s => Status(s, "web").Problem.Length > 0);
        ScalingStatus first = Status(cluster.State, "web");

        _queue = 200;
        await cluster.AdvanceAsync(Window);

        Assert.Matches("^the cluster cannot run more tasks: .*memory", first.Problem);
        Assert.Equal((4UL, first.ProblemSince), (Scaling(cluster).Replicas, Status(cluster.State, "web").ProblemSince));
    }

    [Fact]
    public async Task Service_StopsOnlyAfterAllNodesHaveClosedIt_AndWakesAtOnce()
    {
        await using TestCluster cluster = await StartAsync();
        Balancer first = _balancers[0];
        Balancer second = _balancers[1];
        first.Open = 15;
        second.Open = 15;
        await cluster.Client.Services.CreateAsync(Web().Replicas(0, 5).ScaleOn("connections=10").Label("swarm.gateway.path", "/"));
        await RunsAsync(cluster, "web", 3);

        first.Open = 0;
        second.Open = 0;
        second.Fails = true;
        await cluster.AdvanceAsync(2 * Window);
        Assert.Equal((3UL, true), Scaling(cluster));
        Assert.Contains("is not reporting its connections", Status(cluster.State, "web").Problem);

        // A client arrives just before the node closes the service.
        second.Fails = false;
        second.OpenWhenClosed = 1;
        await cluster.WaitUntilAsync("the service was closed and opened", _ => second is { WasClosed: true, IsClosed: false });
        Assert.DoesNotContain(Status(cluster.State, "web").Decisions, static d => d.ToReplicas == 0);

        second.OpenWhenClosed = 0;
        await RunsAsync(cluster, "web", 0);
        Assert.True(first.IsClosed && second.IsClosed);

        second.Wait();
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(0.5));
        Assert.Equal((1UL, "a client is waiting"), (Scaling(cluster).Replicas, Status(cluster.State, "web").Decisions[^1].Reason));
        Assert.False(first.IsClosed || second.IsClosed);

        await RunsAsync(cluster, "web", 0);
        second.Fails = true;
        second.Wait();
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(0.5));
        Assert.Equal(1UL, Scaling(cluster).Replicas);
    }

    [Fact]
    public async Task FailingService_StopsOnlyWithoutClients()
    {
        await using TestCluster cluster = await StartAsync();
        _balancers[0].Open = 1;
        await cluster.Client.Services.CreateAsync(Web().Work("missing").Replicas(0, 2).ScaleOn("cpu=80%").Label("swarm.gateway.path", "/"));
        await cluster.AdvanceAsync(2 * Window);
        Assert.Equal(1UL, Scaling(cluster).Replicas);

        _balancers[0].Open = 0;
        await RunsAsync(cluster, "web", 0);
    }

    [Fact]
    public async Task DownNode_CountsAsAClient_ForALimitedTime()
    {
        await using TestCluster cluster = await StartAsync();
        string worker = cluster.Nodes[1].Id;
        await cluster.KillAsync(cluster.Nodes[1]);
        await cluster.WaitUntilAsync("the worker is down", s => s.Get<Node>(worker)!.Status.State == NodeStatus.Types.State.Down);
        await cluster.Client.Services.CreateAsync(Web().Replicas(0, 5).ScaleOn("connections=10").Label("swarm.gateway.path", "/"));
        await cluster.AdvanceAsync(3 * Window);
        Assert.Equal(1UL, Scaling(cluster).Replicas);

        await cluster.Client.Nodes.RemoveAsync(worker);
        await RunsAsync(cluster, "web", 0);
    }

    [Fact]
    public async Task Worker_DoesNotReceiveUrls_AndCannotForgeTheLoadOfOtherServices()
    {
        await using TestCluster cluster = await StartAsync();
        string manager = cluster.Leader.Id;
        string worker = cluster.Nodes[1].Id;
        ServiceSpec program = Web().Build(),
            declared = Get(cluster.State, "mailer").Spec;
        ServiceSpec url = ServiceBuilder.From(declared.Clone()).Label(ScalingSettings.EndpointLabel, "http://queue/?token").Build();

        Assert.Equal((0.0, 900.0, 0.0, 900.0), (Total(worker, program), Total(worker, declared), Total(worker, url), Total(manager, url)));
        Assert.Equal(("", "http://queue/?token"), (Page(worker), Page(manager)));

        double Total(string node, ServiceSpec spec)
        {
            var table = new LoadTable();
            ScalingSettings settings = ScalingSettings.Find(spec)!;
            var load = new ServiceLoad
            {
                Traffic = new() { IsClientWaiting = true },
                Values =
                {
                    new LoadValue { Source = "metric=mailer", Value = 900 },
                },
            };
            Assert.Equal(new ServiceTraffic(), table.Add(node, load, spec, settings, cluster.State, default));
            return table.Read(settings.Targets[0], settings, [], 0, default).Load.Sum;
        }

        string Page(string node)
        {
            var core = new ScaledServicesMachine();
            core.StartLeading(cluster.State, default);
            core.SetScaledServices(new() { Services = { new ScaledService { MetricsEndpoint = "http://queue/?token" } } });
            core.Follow(1, node);
            return core.Outputs.Take().OfType<MachineOutput.Send<ScaledServices>>().Single().Message.Services[0].MetricsEndpoint;
        }
    }

    [Fact]
    public void NewVersionOfAProgram_KeepsTheNumberOfAPerson_UntilItChangesItsRange()
    {
        ServiceSpec stored = Declare("1.0.0", 10).CreateSpec(default);
        stored = ServiceBuilder.From(ScaledReplicas.Deploy(stored, null)).Replicas(5).Build();

        Declare("2.0.0", 10).ApplyTo(stored);
        Assert.True(stored.Replicated.Replicas == 5 && ScaledReplicas.FindRange(stored) is null);
        Declare("3.0.0", 11).ApplyTo(stored);
        Assert.Equal((1, 11), ScaledReplicas.FindRange(stored));

        static ServiceDeclaration Declare(string version, int max) =>
            new(
                Web().Replicas(1, max).Build(),
                NuGetVersion.TryParse(version, out NuGetVersion? parsed) ? parsed : throw new FormatException()
            );
    }

    private static ServiceBuilder Web() =>
        ServiceBuilder
            .From(TestWorkload.Service("web", 1))
            .Replicas(1, 10)
            .ScaleOn("metric=mailer:50")
            .Label(ScalingSettings.WindowLabel, "20s");

    private static Service Get(StoreView state, string name) => state.GetByName<Service>(name)!;

    private static ScalingStatus Status(StoreView state, string name) => ScalingWrite.ReadStatus(state, Get(state, name).Id);

    private static (ulong Replicas, bool IsOn) Scaling(TestCluster cluster) =>
        (Get(cluster.State, "web").Spec.Replicated.Replicas, ScalingSettings.Find(Get(cluster.State, "web").Spec) is not null);

    private static int Running(StoreView state, string name) =>
        state
            .TasksByService(Get(state, name).Id)
            .Count(static t => t is { DesiredState: TaskState.Running, Status.State: TaskState.Running });

    private static Task RunsAsync(TestCluster cluster, string name, int replicas) =>
        cluster.WaitUntilAsync($"{name} has {replicas} tasks", s =>
            s.GetByName<Service>(name)?.Spec.Replicated.Replicas == (ulong)replicas && Running(s, name) == replicas
        );

    private static Task<UpdateServiceResponse> UpdateAsync(TestCluster cluster, Service read, ServiceSpec spec) =>
        ApiCalls.CallAsync(
            new Control.ControlClient(cluster.Client.Invoker).UpdateServiceAsync(
                new()
                {
                    ServiceId = read.Id,
                    ServiceVersion = read.Meta.Version,
                    Spec = spec,
                }
            )
        );

    private Task<TestCluster> StartAsync(int minReplicas = 1, int managers = 1, int workers = 1) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = managers,
                Workers = workers,
                Time = new FakeTimeProvider(),
                ConfigureNode = node =>
                {
                    _balancers.Add(new Balancer());
                    node.Services.AddSingleton<ITrafficSource>(_balancers[^1]);
                    node.AddReplicated<Mailer>("mailer", minReplicas, configure: static s => s.Label(ScalingSettings.WindowLabel, "20s"))
                        .ScaleOn("mailer", () => _queue, perReplica: 50);
                },
            }
        );

    private sealed class Mailer : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Balancer : ITrafficSource
    {
        private Action? _onClientWaiting;
        private int _waiting;

        public ulong Open { get; set; }

        public ulong OpenWhenClosed { get; set; }

        public string[] BusyTaskIds { get; set; } = [];

        public bool Fails { get; set; }

        public bool IsClosed { get; private set; }

        public bool WasClosed { get; private set; }

        public void Wait()
        {
            Volatile.Write(ref _waiting, 1);
            _onClientWaiting!();
        }

        public void WatchClients(Action onClientWaiting) => _onClientWaiting = onClientWaiting;

        public Task<IReadOnlyDictionary<string, ServiceTraffic>> MeasureTrafficAsync(
            IReadOnlyList<ScaledService> services,
            CancellationToken cancellationToken
        )
        {
            bool isWaiting = Interlocked.Exchange(ref _waiting, 0) == 1;
            string[] waiting = [.. services.Where(_ => isWaiting).Select(static s => s.ServiceId)];
            IsClosed = Fails
                ? throw new UncountedClientsException(waiting, new IOException("no response"))
                : services.Any(static s => s.IsClosed);
            WasClosed |= IsClosed;
            var traffic = new ServiceTraffic { OpenConnections = IsClosed ? OpenWhenClosed : Open, IsClientWaiting = isWaiting };
            traffic.BusyTaskIds.Add(BusyTaskIds);
            return Task.FromResult<IReadOnlyDictionary<string, ServiceTraffic>>(
                services.ToDictionary(static s => s.ServiceId, _ => traffic)
            );
        }
    }
}
