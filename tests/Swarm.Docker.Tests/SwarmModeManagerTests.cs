// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>
/// Tests a Raft group shared by Swarm managers and an engine's SwarmKit manager. Either side can create the cluster or be the leader.
/// </summary>
/// <remarks>
/// On a busy machine, an election can happen at any time and any manager can win it. A test that needs a specific leader therefore demotes
/// or kills the others, or runs that step before they join.
/// </remarks>
public sealed class SwarmModeManagerTests : IAsyncLifetime
{
    private const string Address = "127.0.0.1:4242";
    private const string BothReachable = "ours reachable, theirs reachable";
    private const string AllReachable = "ours reachable, ours-2 reachable, theirs reachable";
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarm-mixed-");
    private PrivateEngine? _engine;
    private EngineSwarm? _swarm;
    private readonly List<NodeProcess> _ours = [];
    private SwarmClient? _client;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private EngineSwarm Theirs => _swarm!;

    private SwarmClient Ours => _client!;

    public async ValueTask InitializeAsync()
    {
        _engine = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = "theirs" }, Cancel);
        _swarm = new EngineSwarm(_engine);
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        foreach (NodeProcess node in _ours)
        {
            await node.DisposeAsync();
        }

        _swarm?.Dispose();
        if (_engine is not null)
        {
            await _engine.DisposeAsync();
        }

        _directory.Delete(recursive: true);
    }

    [Fact(Timeout = TestLimits.LongRunSeconds * 1000)]
    public async Task OursJoinsAnEnginesSwarm_HasItsState_AndTakesOver()
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        await Theirs.InitAsync();
        await Theirs.CreateSecretAsync("a");
        await JoinAsync();

        // The new manager receives the existing secret, and the engine receives a secret that the new manager creates.
        await HasAsync("a");
        await CreateAsync("b");
        Assert.Equal("a b", await Theirs.SecretsAsync());

        // If the engine is the leader, it first transfers leadership to our manager, which then removes it from the Raft group.
        await Theirs.SetRoleAsync("theirs", "worker");
        await Eventually.TrueAsync(
            "ours leads alone",
            async () => (await NodesAsync(Ours)) == "ours Manager leads, theirs Worker",
            state: LogAsync
        );
        await CreateAsync("c");
    }

    [Theory(Timeout = TestLimits.LongRunSeconds * 1000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Logs_FromEitherNodeThroughEitherManager_AreExact(bool oursCreatesTheCluster)
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        if (oursCreatesTheCluster)
        {
            Start();
            await Eventually.TrueAsync("ours leads", async () => (await NodesAsync(Ours)) == "ours Manager leads", state: LogAsync);
            await Theirs.JoinAsync(Address, (await Ours.Clusters.ListAsync(cancellationToken: Cancel)).Single().RootCa.JoinTokens.Manager);
            await Theirs.ManagersAreAsync(BothReachable, Log);
        }
        else
        {
            await Theirs.InitAsync();
            await JoinAsync();
        }

        const string script = "seq 5000; exec sleep 999";
        string[] expected = [.. Enumerable.Range(1, 5000).Select(static i => $"{i}\n")];
        await using var theirs = new SwarmClient(Theirs.ControlSocket);
        ServiceBuilder[] specs =
        [
            ServiceBuilder.Replicated("ours", 1).Process("/bin/sh", "-c", script).Constraint("node.hostname==ours"),
            ServiceBuilder
                .Replicated("theirs", 1)
                .Image(PrivateEngine.Image)
                .Container(static c => c.Command("sh", "-c", script))
                .Constraint("node.hostname==theirs"),
        ];
        foreach (ServiceBuilder spec in specs)
        {
            var selector = new LogSelector { ServiceIds = { (await Ours.Services.CreateAsync(spec, cancellationToken: Cancel)).Id } };
            foreach (SwarmClient client in new[] { Ours, theirs })
            {
                IAsyncEnumerable<LogMessage> lines = client.Logs.ReadAsync(selector, new LogSubscriptionOptions { Follow = true }, Cancel);
                List<LogMessage> read = await lines.Take(expected.Length).ToListAsync(Cancel);
                Assert.Equal(expected, read.Select(static line => line.Data.ToStringUtf8()));
            }
        }
    }

    [Fact(Timeout = TestLimits.LongRunSeconds * 1000)]
    public async Task OursJoinsAnEnginesSwarm_ThatKeepsSnapshotsOnly_IsSentOne_AndGoesOnFromThere()
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        await Theirs.InitAsync();
        await Theirs.KeepSnapshotsOnlyAsync();
        string[] names = [.. Enumerable.Range(10, 4 * EngineSwarm.SnapshotInterval).Select(static n => $"s{n}")];
        foreach (string name in names)
        {
            await Theirs.CreateSecretAsync(name);
        }

        await JoinAsync();
        await HasAsync(string.Join(' ', names));
        await SaysAsync("sent a snapshot");
        await CreateAsync("t");
        await HasAsync(string.Join(' ', [.. names, "t"]));
    }

    [Fact(Timeout = TestLimits.LongRunSeconds * 1000)]
    public async Task EngineJoinsOurSwarm_ThatKeepsSnapshotsOnly_IsSentOne_AndTakesOver()
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        Start();
        await Eventually.TrueAsync("ours leads", async () => (await NodesAsync(Ours)) == "ours Manager leads", state: LogAsync);
        Cluster cluster = await Ours.Clusters.UpdateAsync(
            (await Ours.Clusters.ListAsync(cancellationToken: Cancel)).Single().Id,
            static spec =>
            {
                spec.Raft.SnapshotInterval = EngineSwarm.SnapshotInterval;
                spec.Raft.LogEntriesForSlowFollowers = 1;
            },
            cancellationToken: Cancel
        );
        string[] names = [.. Enumerable.Range(10, 4 * EngineSwarm.SnapshotInterval).Select(static n => $"s{n}")];
        foreach (string name in names)
        {
            await CreateAsync(name);
        }

        await Theirs.JoinAsync(Address, cluster.RootCa.JoinTokens.Manager);
        await Theirs.ManagersAreAsync(BothReachable, Log);
        Assert.Equal(string.Join(' ', names), await Theirs.SecretsAsync());
        await SaysAsync("has received the snapshot up to");
        await Theirs.CreateSecretAsync("t");
        await HasAsync(string.Join(' ', [.. names, "t"]));

        // If our manager is the leader, it first transfers leadership to the engine, which then removes it and carries on with the full
        // state.
        await Theirs.SetRoleAsync("ours", "worker");
        await Theirs.ManagersAreAsync("theirs reachable leads", Log);
        Assert.Equal(string.Join(' ', [.. names, "t"]), await Theirs.SecretsAsync());
    }

    [Fact(Timeout = TestLimits.LongRunSeconds * 1000)]
    public async Task OursTakesOver_ServiceThatFollowsASecret_GetsTheVersionFromBefore()
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        await Theirs.InitAsync();

        // SwarmKit stores the labels on the service and the versions without interpreting them. The engine must be the leader, because it
        // is still the only manager.
        await using (var client = new SwarmClient(Theirs.ControlSocket))
        {
            await CreateAsync(client, "password");
            await client.Services.CreateAsync(
                Swarm
                    .Core.ServiceBuilder.Replicated("web", replicas: 0)
                    .Image(PrivateEngine.Image)
                    .Container(static c => c.Secret("password"))
                    .FollowSecret("password"),
                Cancel
            );
            await client.Secrets.CreateVersionAsync("password", ByteString.CopyFromUtf8("next"), Cancel);
            Assert.Equal("password", await FindSecretOfServiceAsync(client));
        }

        await JoinAsync();
        await HasAsync("password password.v2");
        await Theirs.SetRoleAsync("theirs", "worker");
        await Eventually.TrueAsync(
            "the service uses the new version",
            async () => await FindSecretOfServiceAsync(Ours) == "password.v2",
            state: LogAsync
        );
    }

    [Fact(Timeout = TestLimits.LongRunSeconds * 1000)]
    public async Task EngineWithTwoOfOurs_Fails_OneOfOursIsElected_AndTheEngineFollowsIt()
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        await Theirs.InitAsync();
        await JoinAsync();
        await RespondsAsync(Ours);
        StartNode("ours-2", "127.0.0.1:4243", "--join-addr", EngineSwarm.Address, "--join-token", await Theirs.ManagerTokenAsync());
        await Theirs.ManagersAreAsync(AllReachable, Log);
        await using (var second = new SwarmClient(SocketOf("ours-2")))
        {
            await RespondsAsync(second);
        }

        // Only our two managers remain, so one of them must win the election.
        await _engine!.KillAsync(Cancel);
        await Eventually.TrueAsync(
            "a manager of ours leads",
            async () =>
                (await NodesAsync(Ours))
                    .Split(", ")
                    .Any(static node =>
                        node.StartsWith("ours", StringComparison.Ordinal) && node.EndsWith(" leads", StringComparison.Ordinal)
                    ),
            state: LogAsync
        );
        await CreateAsync("a");

        await _engine.RestartAsync(Cancel);
        await Theirs.ManagersAreAsync(AllReachable, Log);
        Assert.Equal("a", await Theirs.SecretsAsync());
        await Theirs.CreateSecretAsync("b");
        await HasAsync("a b");
    }

    private static async Task<string> FindSecretOfServiceAsync(SwarmClient client)
    {
        try
        {
            return (await client.Services.ResolveAsync("web", Cancel)).Spec.Task.Container.Secrets.Single().SecretName;
        }
        catch (SwarmException)
        {
            return ""; // There is currently no leader.
        }
    }

    /// <summary>Starts our manager, which joins the engine's swarm.</summary>
    private async Task JoinAsync()
    {
        Start("--join-addr", EngineSwarm.Address, "--join-token", await Theirs.ManagerTokenAsync());
        await Theirs.ManagersAreAsync(BothReachable, Log);
    }

    private void Start(params string[] join)
    {
        StartNode("ours", Address, join);
        _client = new SwarmClient(SocketOf("ours"));
    }

    private void StartNode(string name, string address, params string[] join)
    {
        string[] command = _engine!.CommandInNetwork([
            Tool.Path("swarmd"),
            "--state-dir",
            StateOf(name),
            "--hostname",
            name,
            "--executor",
            "process",
            "--listen-remote-api",
            address,
            "--listen-control-api",
            SocketOf(name),
            .. join,
        ]);
        _ours.Add(NodeProcess.StartProgram(command[0], [], command[1..]));
    }

    private string StateOf(string name) => Path.Combine(_directory.FullName, name);

    private string SocketOf(string name) => Path.Combine(StateOf(name), "control.sock");

    // Our manager logs this line once the other manager has acknowledged the snapshot, which can be after that manager's first response.
    private Task SaysAsync(string text) =>
        Eventually.TrueAsync(
            $"ours says '{text}'",
            () => Task.FromResult(_ours[0].Output.Contains(text, StringComparison.Ordinal)),
            state: LogAsync
        );

    private Task RespondsAsync(SwarmClient client) =>
        Eventually.TrueAsync("the new manager responds", async () => (await NodesAsync(client)).Length > 0, state: LogAsync);

    private Task CreateAsync(string name) => CreateAsync(Ours, name);

    private static Task CreateAsync(SwarmClient client, string name) =>
        client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = name },
                Data = ByteString.CopyFromUtf8(name),
            },
            Cancel
        );

    private Task HasAsync(string secrets) =>
        Eventually.TrueAsync(
            $"ours has the secrets {secrets}",
            async () =>
                string.Join(
                    ' ',
                    (await Ours.Secrets.ListAsync(cancellationToken: Cancel)).Select(static s => s.Spec.Annotations.Name).Order()
                ) == secrets,
            state: LogAsync
        );

    private static async Task<string> NodesAsync(SwarmClient client)
    {
        try
        {
            return string.Join(
                ", ",
                (await client.Nodes.ListAsync(cancellationToken: Cancel))
                    .Select(static n => $"{n.Description?.Hostname} {n.Role}{(n.ManagerStatus is { Leader: true } ? " leads" : "")}")
                    .Order()
            );
        }
        catch (SwarmException)
        {
            // The manager isn't listening yet, or there is currently no leader.
            return "";
        }
    }

    private string Log() =>
        string.Join('\n', [.. _ours.Select(static node => node.Output), File.ReadAllText(Path.Combine(_engine!.Root, "dockerd.log"))]);

    private Task<string> LogAsync() => Task.FromResult(Log());
}
