// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>Floods full hosts in simulated time, through a follower.</summary>
public sealed class FloodTests
{
    [Fact]
    public void Writes_FromAClientThatDoesNotRetry_AreEitherAppliedOrRejectedWithADelay()
    {
        using ClaimWorld world = new ClaimWorld().Start();

        Task[] calls = world.Call(FindFollower(world), static c =>
        {
            var control = new Control.ControlClient(c.Node.Lifecycle.Router.ControlApi);
            return Task.FromResult(Repeat(600, i => control.CreateConfigAsync(new() { Spec = Config(i) }).ResponseAsync));
        });
        world.Until(() => calls.All(static call => call.IsCompleted));

        Assert.Equal(
            calls.Select(static c => c.IsCompletedSuccessfully),
            calls.Select((_, i) => world.State.GetByName<Config>($"c{i}") is not null)
        );
        RpcException[] errors = [.. calls.Select(static call => call.Exception?.InnerException).OfType<RpcException>()];
        Assert.Equal(88, errors.Length);
        Assert.All(errors, static error => Assert.Equal("250", error.Trailers.GetValue(LoadShedding.RetryTrailer)));
    }

    [Fact]
    public void Lists_InABurstBeyondEveryQueue_AllSucceed()
    {
        using ClaimWorld world = new ClaimWorld().Start();

        Task[] calls = world.Call(FindFollower(world), static c => Task.FromResult(Repeat(1_100, _ => c.Node.Client.Configs.ListAsync())));

        Array.ForEach(calls, world.Await);
        Assert.All(world.Machines, static machine => Assert.Equal(0, machine.LostLeases));
    }

    [Fact]
    public void Watches_OfOneCaller_StopShortOfTheManagersLimit()
    {
        using ClaimWorld world = new ClaimWorld().Start(hosts: 1);

        Task[] calls = world.Call(0, static c =>
        {
            var watches = new Watch.WatchClient(c.Node.Lifecycle.Router.ControlApi);
            var request = new WatchRequest
            {
                Entries =
                {
                    new WatchRequest.Types.WatchEntry { Kind = "config", Action = WatchActionKind.WatchActionCreate },
                },
            };
            return Task.FromResult(Repeat(810, _ => watches.Watch(request).ResponseStream.MoveNext(default)));
        });
        world.Until(() => calls.All(static call => call.IsCompleted));

        Assert.Equal(800, calls.Count(static call => call.IsCompletedSuccessfully));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Level(TestLevel.Long)]
    public void Enqueues_FasterThanTheDisk_AreShedAtOnceAndUnstored_AndALockGetsThrough(bool usesClient)
    {
        using ClaimWorld world = new ClaimWorld().Start(hosts: 1);
        world.Call(0, static c => c.Mails.PauseAsync());
        var remote = new RemoteJobSink(world.Leader.Node.Client);
        world.Leader.Host.Load.DiskDelay = TimeSpan.FromSeconds(0.5);

        var calls = new List<Task>();
        int shed = 0;
        for (int second = 0; second < 6; second++)
        {
            calls.AddRange(world.Call(0, c => Task.FromResult(Repeat(4_000, _ => Enqueue(c)))));
            world.RunFor(1);
        }

        world.Call(0, static c => c.Locks.AcquireAsync("import"));
        world.Until(() => calls[^1].IsCompleted && calls.TrueForAll(static call => call.IsCompleted));

        Assert.InRange(shed, 1, calls.Count / 2);
        Assert.Equal(calls.Count - shed, world.Claims(ClaimIds.OfWork(WorkKind.Job, "mail")).Length);

        Task Enqueue(Caller caller)
        {
            var local = (JobClient)caller.Jobs;
            IJobClient jobs = usesClient ? new JobClient(local.Catalog, local.Catalog.Root, remote) : local;
            Task call = jobs.EnqueueAsync(new Mail("a"));
            shed += call.Exception?.InnerException is SwarmException { Reason: LoadShedding.Reason } ? 1 : 0;
            return call;
        }
    }

    [Fact]
    public void Commands_SentDirectlyToAConnection_AreBounded()
    {
        using ClaimWorld world = new ClaimWorld().Start(hosts: 1);
        var command = new ClaimCommand
        {
            Work = ClaimIds.OfWork(WorkKind.Job, "mail"),
            Key = "a",
            Get = new(),
        };

        Task[] calls = world.Call(0, c =>
        {
            using var leave = new CancellationTokenSource();
            JobConnection client = JobConnection.Create(c.Node.Client);
            Task[] sent = Repeat(100_001, _ => client.SendAsync(command, leave.Token));
            leave.Cancel();
            return Task.FromResult(sent);
        });

        Assert.False(calls[^2].IsFaulted);
        Assert.Equal(LoadShedding.Reason, Assert.IsType<SwarmException>(calls[^1].Exception?.InnerException).Reason);
    }

    [Fact]
    public void Enqueue_CanceledWhileItWaitsInAClient_IsNotSent()
    {
        using ClaimWorld world = new ClaimWorld().Start(hosts: 1);
        world.Call(0, static c => c.Mails.PauseAsync());
        string work = ClaimIds.OfWork(WorkKind.Job, "mail");

        world.Call(0, async c =>
        {
            using var leave = new CancellationTokenSource();
            JobConnection client = JobConnection.Create(c.Node.Client);
            Task[] calls = [Enqueue("a", default), Enqueue("b", leave.Token), Enqueue("c", default)];
            leave.Cancel();
            await calls[2];

            Task Enqueue(string key, CancellationToken token) =>
                client.SendAsync(
                    new ClaimCommand
                    {
                        Work = work,
                        Key = key,
                        Enqueue = new() { Job = new(), Limit = 10 },
                    },
                    token
                );
        });

        Assert.Equal(["a", "c"], world.Claims(work).Select(static claim => claim.Key));
    }

    [Fact]
    public void Runs_InABurst_StartAFewAtATime_AndAnotherCallerDoesNotWait()
    {
        using var world = SandboxWorld.Create(managers: 3);
        SandboxMachine leader = world.FindLeader()!;
        SandboxMachine follower = world.Machines.First(machine => machine != leader);
        ContainerRunBuilder run = world.Script(static _ => { });
        world.Worker.Engine.Latency = TimeSpan.FromSeconds(3);

        Task[] calls = world.Call(c => Task.FromResult(Repeat(100, _ => c.RunAsync(run))), follower);
        world.RunFor(1);
        Assert.Equal(StartingRuns.MinLimit, world.State.Count<ClusterTask>());
        Task other = world.Begin(c => c.RunAsync(run), leader);
        world.RunFor(0.2);
        Assert.Equal(StartingRuns.MinLimit + 1, world.State.Count<ClusterTask>());

        Array.ForEach([.. calls, other], world.Await);
        Assert.Equal(101, world.Started.Count);
    }

    private static int FindFollower(ClaimWorld world) => world.Machines.FindIndex(machine => machine != world.Leader);

    private static Task[] Repeat(int count, Func<int, Task> call) => [.. Enumerable.Range(0, count).Select(call)];

    private static ConfigSpec Config(int number) =>
        new()
        {
            Annotations = new() { Name = $"c{number}" },
            Data = ByteString.CopyFromUtf8("x"),
        };
}
