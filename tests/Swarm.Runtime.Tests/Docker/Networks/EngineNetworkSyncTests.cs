// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Tests.Networks;

public class EngineNetworkSyncTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("db:sql", "sql=db")]
    [InlineData("/db:/client/sql", "sql=db")]
    [InlineData("db", "")]
    public void ParseLinks_EachForm_MapsTheAliasToTheName(string link, string expected) =>
        Assert.Equal(expected, string.Concat(UserContainers.ParseLinks([link]).Select(static l => $"{l.Key}={l.Value}")));

    [Fact]
    public async Task UseNetworks_AttachableNetworks_ExistWhileTheyAreDefined()
    {
        var engine = new EngineWithNetworks();
        engine.Add("users");
        engine.Add("other-node", "other", "x-id");
        engine.Add("unused", "node", "unused-id");
        engine.Add("used", "node", "used-id", "known");
        engine.Containers["c"] = ["used"];
        await using var rounds = new Rounds(engine);
        var networks = new ClusterNetworks { Networks = null, Endpoints = ["known", "lost"] };
        await using var executor = new DockerExecutor(rounds.Engine.Options());

        // While the networks are unknown, nothing changes.
        executor.UseNetworks(networks);
        Assert.Equal(4, engine.Names.Count);

        Task created = rounds.WaitForAsync("DELETE", "/networks/");
        networks.Change(ClusterNetworks.Of("back", 1), ClusterNetworks.Of("front", 2));
        await created;
        Assert.Equal(["users", "other-node", "used", "back", "front"], engine.Names);

        Task removed = rounds.WaitForAsync("DELETE", "/networks/");
        networks.Change(ClusterNetworks.Of("front", 2));
        await removed;
        await executor.DisposeAsync();
        Assert.Equal(["users", "other-node", "used", "front"], engine.Names);
        Assert.Equal(["lost"], networks.RemovedEndpoints.Distinct());
    }

    [Fact]
    public async Task UseNetworks_OldNetworkWithTheSameName_IsReplacedWhenNoContainerUsesIt()
    {
        var engine = new EngineWithNetworks { Containers = { ["old"] = ["back"] } };
        engine.Add("back", "node", "old-id");
        await using var rounds = new Rounds(engine);
        ContainerNetwork back = ClusterNetworks.Of("back", 1) with { IsAttachable = true };
        var networks = new ClusterNetworks { Networks = [back] };
        await using var executor = new DockerExecutor(rounds.Engine.Options());
        Task created = rounds.WaitForAsync("POST", "/networks/create");
        engine.Containers["task"] = ["back-swarm-n1"];
        executor.UseNetworks(networks);
        await created;
        Assert.Equal(["back", "back-swarm-n1"], engine.Names);

        created = rounds.WaitForAsync("POST", "/networks/create");
        engine.Containers.TryRemove("old", out _);
        networks.Change(back);
        await created;
        Assert.Equal(["back-swarm-n1", "back"], engine.Names);

        Task removed = rounds.WaitForAsync("DELETE", "/networks/");
        engine.Containers.TryRemove("task", out _);
        networks.Change(back);
        await removed;
        Assert.Equal(["back"], engine.Names);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Update_NameOfAnotherNetworkBecomesFree_KeepsTheSecondNetworkForItsUsers(bool isRejected)
    {
        const string users = """
            {"Id":"users","Name":"/users","State":{"Error":"plugin swarm-n1 not found"},"HostConfig":{"RestartPolicy":{"Name":"always"}}}
            """;
        var engine = new EngineWithNetworks();
        engine.Add("back");
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/containers/users/json" => call.JsonAsync(users),
                "/containers/users/start" => call.NoContentAsync(),
                "/networks/create" when isRejected && !engine.Names.Contains("back") => call.RejectAsync(500, "no space left on device"),
                _ => engine.AnswerAsync(call),
            }
        );
        using var access = new EngineAccess(fake.Options(), TimeProvider.System);
        using var engineNetworks = new EngineNetworks(access, TimeProvider.System, NullLogger.Instance);
        await using var sync = new EngineNetworkSync(engineNetworks, static () => "node", TimeProvider.System, NullLogger.Instance)
        {
            CleanUpFormerContainersAsync = static _ => Task.CompletedTask,
        };
        var networks = new ClusterNetworks { Driver = "swarm-n1", Networks = [ClusterNetworks.Of("back", 1) with { IsAttachable = true }] };
        await sync.UpdateAsync(networks, "node", Cancel);
        Assert.Equal(["back", "back-swarm-n1"], engine.Names);

        // The machine reboots. The engine cannot start the container, because the node is not ready yet.
        engine.Remove("back");
        engine.Containers["users"] = ["back-swarm-n1"];
        await sync.UpdateAsync(networks, "node", Cancel);
        Assert.Contains(fake.Calls, static call => call.Path == "/containers/users/start");

        // The user replaces the container.
        engine.Containers.TryRemove("users", out _);
        await sync.UpdateAsync(networks, "node", Cancel);
        Assert.Equal(isRejected ? ["back-swarm-n1"] : ["back-swarm-n1", "back"], engine.Names);
    }

    // If the engine stops during a request, the node cannot tell whether the request took effect.
    [Theory]
    [InlineData("")]
    [InlineData("no such driver")]
    [InlineData("context canceled")]
    public async Task Update_ContainerOfATaskHasLostItsLink_IsConnectedAgainOrEnds(string error)
    {
        var engine = new EngineWithNetworks { Containers = { ["container-of-e1"] = ["back"], ["container-of-e2"] = ["back"] } };
        engine.Add("back", "node", "back-id", "e1", "e2");
        engine.ContainerLabels["container-of-e1"] = new() { ["swarm.owner.node.id"] = "node" };
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/networks/n0/connect" when error.Length > 0 => call.RejectAsync(500, error),
                "/containers/container-of-e1/kill" => call.NoContentAsync(),
                _ => engine.AnswerAsync(call),
            }
        );
        await UpdateAsync(fake, new ClusterNetworks { Endpoints = ["e1", "e2"], Disconnected = ["e1"] });

        FakeCall[] changes = [.. fake.Calls.Where(static c => c.Method == "POST")];
        Assert.Equal(
            ["disconnect", "connect", .. error.Length == 0 ? (string[])[] : ["kill"]],
            changes.Select(static c => c.Path.Split('/')[^1])
        );
        Assert.All(changes[..2], static c => Assert.Contains("container-of-e1", c.Body, StringComparison.Ordinal));
        Assert.Contains("alias-in-back", changes[1].Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Update_ContainerStartsSlowly_KeepsItsLink()
    {
        var engine = new EngineWithNetworks { Containers = { ["container-of-e1"] = ["back"] } };
        engine.Add("back", "node", "back-id", "e1");
        var networks = new ClusterNetworks { Endpoints = ["e1"], Disconnected = ["e1"] };
        await using var fake = new FakeEngine(call =>
        {
            // The engine only responds to this request after the container starts, which moves the link into the container.
            networks.Disconnected = call.Path == "/containers/container-of-e1/json" ? [] : networks.Disconnected;
            return engine.AnswerAsync(call);
        });

        await UpdateAsync(fake, networks);

        Assert.Empty(networks.Disconnected);
        Assert.DoesNotContain(fake.Calls, static c => c.Method == "POST");
    }

    [Fact]
    public async Task Update_ContainerOfAUserCannotBeConnectedYet_TriesAgain()
    {
        // The node has rejoined under a different ID, so it re-creates the network.
        var engine = new EngineWithNetworks { Driver = "swarm-n1", Containers = { ["users"] = ["back"] } };
        engine.Add("back", "former", "former-id");
        int attempts = 0;
        await using var fake = new FakeEngine(call =>
            !call.Path.EndsWith("/connect", StringComparison.Ordinal)
                ? engine.AnswerAsync(call)
                : ++attempts switch
                {
                    1 => call.RejectAsync(500, "no manager responds"),
                    2 => Task.CompletedTask, // The engine stops.
                    _ => engine.AnswerAsync(call),
                }
        );
        var networks = new ClusterNetworks { Driver = "swarm-n1", Networks = [ClusterNetworks.Of("back", 1)] };

        await UpdateAsync(fake, networks, times: 5);

        Assert.Equal(3, attempts);
        Assert.Equal(["back"], engine.Containers["users"]);
    }

    [Fact]
    public async Task Update_NodeHasLeftItsCluster_DisconnectsTheRunningContainersOfUsers()
    {
        var engine = new EngineWithNetworks
        {
            Driver = "swarm-n1",
            Containers =
            {
                ["users"] = ["back"],
                ["task"] = ["front"],
                ["stopped"] = ["other"],
            },
            Stopped = ["stopped"],
        };
        engine.ContainerLabels["task"] = new() { ["swarm.owner.node.id"] = "node" };
        engine.Add("back", "node", "back-id");
        engine.Add("front", "node", "front-id");
        engine.Add("other", "node", "other-id");
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await UpdateAsync(fake, new ClusterNetworks { Driver = "swarm-n1" });

        Assert.Equal(["front", "other"], engine.Names);
        Assert.Empty(engine.Containers["users"]);
        Assert.Equal(["other"], engine.Containers["stopped"]);
    }

    [Fact]
    public async Task Update_StoppedContainerOfAUserIsInARemovedNetwork_MovesToTheNewNetworkWithThisName()
    {
        var engine = new EngineWithNetworks
        {
            Driver = "swarm-n1",
            Containers = { ["stopped"] = ["back"] },
            Stopped = ["stopped"],
        };
        engine.Add("back", "node", "old-id");
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await UpdateAsync(
            fake,
            new ClusterNetworks { Driver = "swarm-n1", Networks = [ClusterNetworks.Of("back", 1) with { IsAttachable = true }] }
        );

        Assert.Equal(["back"], engine.Names);
        Assert.Equal(["back"], engine.Containers["stopped"]);
    }

    [Fact]
    public async Task Attachment_Task_RunsUntilItIsStopped()
    {
        await using var fake = new FakeEngine(new EngineWithNetworks().AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        var task = new ClusterTask
        {
            Id = "t",
            Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec { ContainerId = "c" } },
        };
        Assert.True(executor.CanRun(task));
        await using ITaskController controller = executor.CreateController(task, ITaskDependencies.None);

        await controller.PrepareAsync(Cancel);
        await controller.StartAsync(Cancel);
        Task wait = controller.WaitAsync(Cancel);
        Assert.False(wait.IsCompleted);
        await controller.ShutdownAsync(Cancel);
        await wait.WaitAsync(TestLimits.Hang, Cancel);
        Assert.Empty(fake.Calls);
    }

    [Fact]
    public async Task Attachment_OfAUsersContainer_ReportsTheIdFromTheEngine()
    {
        var engine = new EngineWithNetworks { Containers = { ["container-of-e1"] = ["back"] } };
        engine.Add("back", "node", "back-id", "e1");
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        var task = new ClusterTask
        {
            Id = "t",
            Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec() },
        };
        await using ITaskController controller = executor.CreateController(task, ITaskDependencies.None);
        var source = (IContainerStatusSource)controller;
        Assert.Null(await source.GetContainerStatusAsync(Cancel));

        var reported = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ((ITaskStatusNotifier)controller).StatusChanged += (_, _) => reported.TrySetResult();
        executor.UseNetworks(
            new ClusterNetworks
            {
                Endpoints = ["e1"],
                Attachments = new Dictionary<string, string> { ["e1"] = "t" },
            }
        );
        await reported.Task.WaitAsync(TestLimits.Hang, Cancel);

        Assert.Equal("container-of-e1", (await source.GetContainerStatusAsync(Cancel))?.ContainerId);

        // An agent that resumes the task later must not miss the change.
        bool isNotified = false;
        ((ITaskStatusNotifier)controller).StatusChanged += (_, _) => isNotified = true;
        Assert.True(isNotified);
    }

    [Fact]
    public async Task Attachment_WhileTheContainerJoins_IsCheckedAgainSoon()
    {
        // While a container is joining a network, the engine has no ID for it.
        string key = "ep-e1";
        var engine = new EngineWithNetworks { Containers = { ["c"] = ["back"] } };
        engine.Add("back", "node", "back-id", "e1");
        await using var fake = new FakeEngine(async call =>
        {
            if (call.Path == "/networks/n0")
            {
                await call.JsonAsync($$$$"""{"Id":"n0","Containers":{"{{{{key}}}}":{"EndpointID":"e1"}}}""");
                key = "c1";
                return;
            }

            await engine.AnswerAsync(call);
        });
        await using var executor = new DockerExecutor(fake.Options());
        var task = new ClusterTask
        {
            Id = "t",
            Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec() },
        };
        await using ITaskController controller = executor.CreateController(task, ITaskDependencies.None);
        var reported = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ((ITaskStatusNotifier)controller).StatusChanged += (_, _) => reported.TrySetResult();

        executor.UseNetworks(
            new ClusterNetworks
            {
                Endpoints = ["e1"],
                Attachments = new Dictionary<string, string> { ["e1"] = "t" },
            }
        );
        await reported.Task.WaitAsync(TestLimits.Hang, Cancel);

        Assert.Equal("c1", (await ((IContainerStatusSource)controller).GetContainerStatusAsync(Cancel))?.ContainerId);
    }

    [Fact]
    public async Task Update_AttachedContainer_IsInspectedOnlyWhenItsNamesMayHaveChanged()
    {
        string id = new('a', 64);
        string name = "database";
        bool fails = true;
        int inspections = 0;
        var engine = new EngineWithNetworks { Containers = { [id] = ["back"] } };
        engine.Add("back", "node", "back-id");
        await using var fake = new FakeEngine(call =>
        {
            if (call.Path == "/networks/n0")
            {
                return call.JsonAsync($$$$"""{"Id":"n0","Containers":{"{{{{id}}}}":{"EndpointID":"e1","Name":"{{{{name}}}}"}}}""");
            }

            if (call.Path != $"/containers/{id}/json")
            {
                return engine.AnswerAsync(call);
            }

            inspections++;
            return fails
                ? call.RejectAsync(500, "broken")
                : call.JsonAsync(
                    $$$$$"""
                    {"Name":"/{{{{{name}}}}}","Config":{"Hostname":"box"},
                    "NetworkSettings":{"Networks":{"other":{"Aliases":["x"]},"back":{"Aliases":["pg","not valid"]}}}}
                    """
                );
        });
        var networks = new ClusterNetworks
        {
            Endpoints = ["e1"],
            Attachments = new Dictionary<string, string> { ["e1"] = "t" },
        };
        using var access = new EngineAccess(fake.Options(), TimeProvider.System);
        using var engineNetworks = new EngineNetworks(access, TimeProvider.System, NullLogger.Instance);
        await using var sync = new EngineNetworkSync(engineNetworks, static () => "node", TimeProvider.System, NullLogger.Instance)
        {
            CleanUpFormerContainersAsync = static _ => Task.CompletedTask,
        };

        Assert.False(await sync.UpdateAsync(networks, "node", Cancel));
        Assert.Null(sync.Containers.Find("t")!.Names);

        fails = false;
        Assert.True(await sync.UpdateAsync(networks, "node", Cancel));
        Assert.True(await sync.UpdateAsync(networks, "node", Cancel));
        Assert.Equal((2, " [swarm.names=database,aaaaaaaaaaaa,box,pg]"), (inspections, sync.Containers.Find("t")!.Names));
        Assert.NotNull(sync.Containers.Find("t")!.Problem);

        name = "renamed";
        await sync.UpdateAsync(networks, "node", Cancel);
        Assert.Equal(" [swarm.names=renamed,aaaaaaaaaaaa,box,pg]", sync.Containers.Find("t")!.Names);
    }

    private static async Task UpdateAsync(FakeEngine engine, ClusterNetworks networks, int times = 1, ILogger? log = null)
    {
        using var access = new EngineAccess(engine.Options(), TimeProvider.System);
        using var engineNetworks = new EngineNetworks(access, TimeProvider.System, log ?? NullLogger.Instance);
        await using var sync = new EngineNetworkSync(engineNetworks, static () => "node", TimeProvider.System, NullLogger.Instance)
        {
            CleanUpFormerContainersAsync = static _ => Task.CompletedTask,
        };
        for (int i = 0; i < times; i++)
        {
            await sync.UpdateAsync(networks, "node", Cancel);
        }
    }

    /// <summary>Waits for requests to the engine.</summary>
    private sealed class Rounds : IAsyncDisposable
    {
        private readonly ConcurrentDictionary<(string Method, string Path), TaskCompletionSource> _expected = new();

        public Rounds(EngineWithNetworks engine) =>
            Engine = new FakeEngine(async call =>
            {
                await engine.AnswerAsync(call);
                foreach (
                    (string Method, string Path) key in _expected.Keys.Where(k =>
                        k.Method == call.Method && call.Path.StartsWith(k.Path, StringComparison.Ordinal)
                    )
                )
                {
                    if (_expected.TryRemove(key, out TaskCompletionSource? expected))
                    {
                        expected.SetResult();
                    }
                }
            });

        public FakeEngine Engine { get; }

        public Task WaitForAsync(string method, string path)
        {
            var expected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _expected[(method, path)] = expected;
            return expected.Task.WaitAsync(TestLimits.Hang, Cancel);
        }

        public ValueTask DisposeAsync() => Engine.DisposeAsync();
    }
}
