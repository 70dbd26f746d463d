// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary>
/// Tests two StatefulSet clusters behind one name, in simulated time. Within a minute of both having a leader, only the older or preferred
/// one may be working and ready, all hosts must report this, and both must keep their state.
/// </summary>
public sealed class TwoClustersTests
{
    private static readonly int[] Older = [0, 1, 2];
    private static readonly int[] Younger = [3, 4, 5, 6];

    public static TheoryData<ulong> Seeds => [.. TestSeeds.Of(fast: 1, all: 40)];

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void BothRun_InAnyOrder_TheYoungerOneStops(bool olderIsFirst, bool youngerIsFirst)
    {
        using var world = new World(seed: 1);
        world.CreateBoth();
        world.RunOnly([.. olderIsFirst ? Older : [], .. youngerIsFirst ? Younger : []]);
        world.RunFor(20);

        world.RunOnly([.. Older, .. Younger]);

        Assert.InRange(world.Until(() => world.OnlyWorks(Older)), 0, 60);
        Assert.All(world.PodsOf(Younger), static pod =>
            Assert.Contains("swarmctl cluster prefer", pod.Health.Description, StringComparison.Ordinal)
        );

        // The hosts' leases do not all expire at the same moment.
        world.RunFor(2);
        SwarmException rejected = Assert.Throws<SwarmException>(() => world.Enqueue(Younger, "rejected"));
        Assert.StartsWith("this cluster has stopped its work", rejected.Message, StringComparison.Ordinal);
        world.AssertKeptJobs();
    }

    [Fact]
    public void Prefer_OnTheStoppedCluster_StopsTheOtherOneFirst_AndNewHostsJoinIt()
    {
        using var world = new World(seed: 2);
        world.CreateBoth();
        world.RunOnly([.. Older, .. Younger]);
        world.Until(() => world.OnlyWorks(Older));

        world.Prefer(Younger);
        double seconds = world.Until(() =>
        {
            Assert.InRange(world.Leaders, 0, 1);
            return world.OnlyWorks(Younger);
        });

        Assert.InRange(seconds, 0, 60);
        world.RunOnly([.. Older, .. Younger, 7]);
        world.Until(() => world.PodsOf([7]).Single().IsReady);
        Assert.Single(world.PodsOf([3, 7]).Select(static pod => pod.Node.ClusterId).Distinct());
    }

    [Fact]
    public void OlderCluster_IsGoneAgain_TheYoungerOneStaysStopped_UntilItIsPreferred()
    {
        using var world = new World(seed: 3);
        world.CreateBoth();
        world.RunOnly([.. Older, .. Younger]);
        world.Until(() => world.OnlyWorks(Older));

        world.RunOnly([]);
        world.RunOnly(Younger);
        world.RunFor(120);
        Assert.Equal(0, world.Leaders);
        Assert.DoesNotContain(world.PodsOf(Younger), static pod => pod.IsReady);
        world.Prefer(Younger);

        world.Until(() => world.Leaders == 1 && world.PodsOf(Younger).All(static pod => pod.Health.Status == HealthStatus.Healthy));
    }

    [Fact]
    public void OlderCluster_HasNoLeader_StopsNothing()
    {
        using var world = new World(seed: 4);
        world.CreateBoth();

        world.RunOnly([0, .. Younger]);
        world.RunFor(120);

        Assert.All(world.PodsOf(Younger), static pod => Assert.Equal(HealthStatus.Healthy, pod.Health.Status));
    }

    // rabbitmq-server#13050, akka-management#156
    [Fact]
    public void FoundingHosts_ArePending_TheOtherPodsCreateNoCluster()
    {
        using var world = new World(seed: 5);
        world.Platform.BootstrapHosts = ["pod-0", "pod-1", "pod-2"];
        world.Create(Older);

        world.RunOnly(Younger);
        world.RunFor(120);
        Assert.All(world.PodsOf(Younger), static pod =>
            Assert.Contains("needs the hosts pod-0, pod-1, pod-2", pod.Health.Description, StringComparison.Ordinal)
        );
        world.RunOnly([.. Older, .. Younger]);

        world.Until(() => world.Platform.Pods.TrueForAll(static pod => pod.IsReady));
        Assert.Single(world.Platform.Pods.Select(static pod => pod.Node.ClusterId).Distinct());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void RandomFaultsAndCommands_LeaveOneClusterThatWorks(ulong seed)
    {
        using var world = new World(seed);
        var random = new SeededRandom(seed);
        world.CreateBoth();
        world.Platform.DnsCacheTime = TimeSpan.FromSeconds(30 * random.Next(2));
        world.RunOnly([.. Older, .. Younger]);
        int[] winner = Older;
        for (int step = 0; step < 8; step++)
        {
            world.RunFor(1 + random.Next(20));
            SimulatedPod pod = world.Platform.Pods[random.Next(world.Platform.Pods.Count)];
            switch (random.Next(6))
            {
                case 0:
                    world.Platform.Crash(pod, keepsDirectory: true);
                    break;
                case 1:
                    world.Platform.Destroy(pod, silently: true);
                    break;
                case 2:
                    world.Platform.Isolate(pod);
                    break;
                case 3:
                    pod.Host?.Pause(TimeSpan.FromSeconds(1 + random.Next(20)));
                    break;
                default:
                    world.Platform.StopFaults();
                    winner = random.Next(2) == 0 ? Older : Younger;
                    world.Prefer(winner);
                    break;
            }
        }

        world.Platform.StopFaults();
        world.RunFor(120);

        world.Until(() => world.OnlyWorks(winner));
        world.AssertKeptJobs();
    }

    private sealed record Note;

    private sealed class NoteHandler : IJobHandler<Note>
    {
        public Task HandleAsync(Note job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed record Place(World World, SimulatedPod Pod, SimulatedHost Host);

    private class Replica(Place place) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            place.World.Running.Add(this, place);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            place.World.Running.Remove(this);
            return Task.CompletedTask;
        }
    }

    private sealed class Leader(Place place) : Replica(place);

    private sealed class World : IDisposable
    {
        private const int Pods = 8;

        public World(ulong seed) =>
            Platform = new SimulatedPlatform(seed, keepsLogs: true)
            {
                HasVolumes = true,
                Replicas = Pods,
                Application = (node, pod) =>
                {
                    node.Services.AddSingleton(new Place(this, pod, pod.Host));
                    node.AddLeaderOnly<Leader>("leader").AddReplicated<Replica>("web", 2).AddJob<Note, NoteHandler>();
                },
            };

        public SimulatedPlatform Platform { get; }

        public Dictionary<Replica, Place> Running { get; } = [];

        public int Leaders => Running.Count(static work => work.Key is Leader && !work.Value.Host.Crashed);

        public void Dispose() => Platform.Dispose();

        public IEnumerable<SimulatedPod> PodsOf(int[] numbers) => Platform.Pods.Where(pod => numbers.Contains(pod.Name[^1] - '0'));

        public void CreateBoth()
        {
            Create(Older);
            Create(Younger);
        }

        public void Create(int[] numbers)
        {
            RunOnly(numbers);
            Until(() => PodsOf(numbers).All(static pod => pod.IsReady && pod.Health.Status == HealthStatus.Healthy));
            Enqueue(numbers, "kept");
        }

        public void RunOnly(int[] numbers)
        {
            Platform.Pods.Except(PodsOf(numbers)).ToList().ForEach(pod => Platform.Destroy(pod, silently: false));
            Platform.Pending.Clear();
            Platform.Pending.UnionWith(Enumerable.Range(0, Pods).Except(numbers).Select(static number => $"pod-{number}"));
            Platform.Reconcile();
        }

        public void RunFor(int seconds)
        {
            DateTimeOffset end = Platform.Loop.Now.AddSeconds(seconds);
            Until(() => Platform.Loop.Now >= end);
        }

        public double Until(Func<bool> condition)
        {
            DateTimeOffset start = Platform.Loop.Now;
            while (!condition())
            {
                if (Platform.Loop.Now - start > TimeSpan.FromMinutes(5))
                {
                    Assert.Fail($"{Describe()}\n{Platform.History}");
                }

                Platform.Reconcile();
                Platform.Loop.RunFor(TimeSpan.FromMilliseconds(500));
            }

            return (Platform.Loop.Now - start).TotalSeconds;
        }

        public bool OnlyWorks(int[] numbers)
        {
            SimulatedPod[] winners = [.. PodsOf(numbers)];
            Place[] work = [.. Running.Values.Where(static place => !place.Host.Crashed)];
            return Leaders == 1
                && work.Length == 3
                && work.All(place => winners.Contains(place.Pod))
                && Platform.Pods.TrueForAll(pod => pod.Runs && pod.Node.Status.OtherCluster?.Wins == !winners.Contains(pod))
                && winners.All(static pod => pod.IsReady && pod.Health.Status == HealthStatus.Degraded)
                && Platform.Pods.Except(winners).All(pod => Call(pod, () => pod.Probes.FindReadinessProblemAsync(default)).Length > 0);
        }

        public void Enqueue(int[] numbers, string id)
        {
            SimulatedPod pod = PodsOf(numbers).First();
            Call(pod, () =>
                pod
                    .Program.Services.GetRequiredService<IJobClient>()
                    .EnqueueAsync(new Note(), new() { UniqueKey = id, Delay = TimeSpan.FromDays(1) })
            );
        }

        public void Prefer(int[] numbers)
        {
            Until(() =>
                FindLeader(numbers) is not null && PodsOf(numbers).All(static pod => pod.Works && pod.Node.Status.SessionManager.Length > 0)
            );
            SimulatedPod pod = FindLeader(numbers)!;
            Call(pod, () => pod.Node.Client.Clusters.MarkPreferredAsync());
        }

        public void AssertKeptJobs() =>
            Assert.All([Older, Younger], numbers =>
                Assert.NotNull(ClaimRecords.FindClaim(FindLeader(numbers)!.Node.Manager!.Writer.Committed, ClaimIds.Of("job/note", "kept")))
            );

        private SimulatedPod? FindLeader(int[] numbers) =>
            PodsOf(numbers).FirstOrDefault(static pod => pod.Runs && pod.Node.Manager is { Writer.IsLeading: true });

        private T Call<T>(SimulatedPod pod, Func<Task<T>> call)
        {
            Task<T> task = pod.Host.Create("caller").RunAsync(call);
            Assert.True(Platform.Loop.RunUntil(() => task.IsCompleted, TimeSpan.FromMinutes(2)));
            return task.GetAwaiter().GetResult();
        }

        private string Describe() =>
            string.Join('\n', Platform.Pods.Where(static pod => pod.Runs).Select(static pod => $"{pod.Name}: {pod.Health.Description}"));
    }
}
