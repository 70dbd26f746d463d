// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Tests.Hosts;

/// <summary>The application that every simulated host runs. It records the work actually performed across all hosts.</summary>
internal sealed class SimulatedApplication
{
    public const string Network = "inside";
    public const string Volume = "data";
    public const string HostName = "shop.example.org.simulated";
    public const string Job = "report";
    public const string Scaled = "consumer";
    public const int LoadPerReplica = 10;

    /// <summary>Gets or sets the message backlog that drives autoscaling of <see cref="Scaled"/>.</summary>
    public int Load { get; set; } = LoadPerReplica;

    private readonly Dictionary<string, (string ServiceId, ulong Slot)> _slots = [];
    private readonly List<string> _killedTasks = [];

    /// <summary>Gets the running tasks and their machines.</summary>
    public List<(string Machine, string TaskId)> Tasks { get; } = [];

    /// <summary>Gets the running instances of the leader-only service.</summary>
    public List<(string Machine, long Term)> Leaders { get; } = [];

    /// <summary>Gets the fencing token of every leader-only instance started so far.</summary>
    public List<long> Terms { get; } = [];

    /// <summary>Gets the completed iterations of <see cref="Job"/>.</summary>
    public SortedSet<ulong> CompletedRuns { get; } = [];

    /// <summary>Gets the scheduled times of the recurring job's completed occurrences.</summary>
    public HashSet<DateTimeOffset?> CompletedTimes { get; } = [];

    public void AddTo(ISwarmBuilder node, string machine)
    {
        node.Services.AddSingleton(new Place(this, machine));
        node.Services.AddHostedService<Gateway>();
        node.AddLeaderOnly<Leader>("leader")
            .AddSchedule<Invoices>("invoices", "* * * * *")
            .UseInProcessExecutor(executor => executor.Register(Job, ReportAsync))
            .DeclareService(ServiceBuilder.ReplicatedBatchJob(Job).Work(Job).RestartOnFailure(maxAttempts: 3).Schedule("* * * * *"))
            .AddReplicated<Worker>("web", replicas: 4, configure: static s => s.Network(Network).Label(GatewayLabels.Host, HostName))
            .AddReplicated<Worker>("database", configure: static s => s.Work(static w => w.Name("database").ClusterVolume(Volume)))
            .AddReplicated<Worker>(Scaled)
            .ScaleOn(Scaled, () => Load, LoadPerReplica);
    }

    /// <summary>Counts the processes that were killed while they were running a task of this slot.</summary>
    public int CountKills(string serviceId, ulong slot) => _killedTasks.Count(id => _slots[id] == (serviceId, slot));

    public void Crash(string machine)
    {
        _killedTasks.AddRange(Tasks.Where(t => t.Machine == machine).Select(static t => t.TaskId));
        Tasks.RemoveAll(t => t.Machine == machine);
        Leaders.RemoveAll(l => l.Machine == machine);
    }

    private async Task ReportAsync(InProcessTaskContext task, CancellationToken stop)
    {
        await Task.Delay(TimeSpan.FromSeconds(3), task.Time, CancellationToken.None);
        CompletedRuns.Add(task.Task.JobIteration.Index);
    }

    private sealed record Place(SimulatedApplication Application, string Machine);

    private sealed class Worker(Place place, InProcessTaskContext task) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            place.Application.Tasks.Add((place.Machine, task.Task.Id));
            place.Application._slots[task.Task.Id] = (task.Task.ServiceId, task.Task.Slot);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            place.Application.Tasks.Remove((place.Machine, task.Task.Id));
            return Task.CompletedTask;
        }
    }

    private sealed class Leader(Place place, LeaderContext term) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            place.Application.Leaders.Add((place.Machine, term.FencingToken));
            place.Application.Terms.Add(term.FencingToken);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            place.Application.Leaders.Remove((place.Machine, term.FencingToken));
            return Task.CompletedTask;
        }
    }

    private sealed class Invoices(Place place, TimeProvider time) : IJobHandler
    {
        public async Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken)
        {
            await Task.Delay(TimeSpan.FromSeconds(3), time, cancellationToken);
            place.Application.CompletedTimes.Add(attempt.ScheduledAt);
        }
    }

    // The leader requests certificates only while a gateway is connected.
    private sealed class Gateway(SwarmNode node, TimeProvider time) : SimulatedService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            for (int attempt = 0; ; attempt++)
            {
                await Task.Delay(TimeSpan.FromSeconds(5), time, stoppingToken);
                try
                {
                    await (node.Manager is null ? Task.CompletedTask : FollowAsync(attempt, stoppingToken));
                }
                catch (Exception e) when (e is RpcException or SwarmException)
                {
                    // Retry on the next iteration.
                }
            }
        }

        private async Task FollowAsync(int attempt, CancellationToken stoppingToken)
        {
            await using IRpcConnection connection = node.Lifecycle.Router.Connect(attempt, isCritical: false);
            using AsyncServerStreamingCall<HostChanges> call = new Gateways.GatewaysClient(connection.Invoker).Follow(
                new FollowHostsRequest(),
                cancellationToken: stoppingToken
            );
            while (await call.ResponseStream.MoveNext(stoppingToken))
            {
                // Discard updates. The invariant checks read certificates from the cluster state.
            }
        }
    }
}
