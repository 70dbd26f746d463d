// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Rpc;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the cluster, node, network and data commands, and the rules common to all commands.</summary>
public sealed class CommandTests
{
    [Fact]
    public async Task Cluster_LsInspectUpdate()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await PutClusterAsync(manager);

        Assert.Equal("ID       Name\n--       ----\ncluster  default\n", (await manager.CtlAsync("cluster", "ls")).Succeeded().Output);
        Assert.Equal("cluster\n", (await manager.CtlAsync("cluster", "list", "-q")).Succeeded().Output);
        Assert.Equal(
            """
            ID          : cluster
            Name        : default
            Orchestration settings:
              Task history entries: 5
            Dispatcher settings:
              Dispatcher heartbeat period: 5s
            Certificate Authority settings:
              Certificate Validity Duration: 2160h0m0s
              Join Tokens:
                Worker: old-worker
                Manager: old-manager

            """,
            (await manager.CtlAsync("cluster", "inspect", "default")).Succeeded().Output
        );

        CtlResult updated = await manager.CtlAsync(
            "cluster",
            "update",
            "default",
            "--heartbeatperiod",
            "3s",
            "--certexpiry",
            "24h",
            "--taskhistory",
            "7",
            "--rotate-join-token",
            "worker"
        );

        Assert.Matches("^cluster\nWorker join token: SWMTKN-1-[^\n]+\n$", updated.Succeeded().Output);
        string inspected = (await manager.CtlAsync("cluster", "inspect", "default")).Output;
        Assert.Contains("heartbeat period: 3s\n", inspected, StringComparison.Ordinal);
        Assert.Contains("Validity Duration: 24h0m0s\n", inspected, StringComparison.Ordinal);
        Assert.Contains("history entries: 7\n", inspected, StringComparison.Ordinal);
        Assert.Contains("Worker: SWMTKN-1-", inspected, StringComparison.Ordinal);
        Assert.Contains("Manager: old-manager", inspected, StringComparison.Ordinal);

        var worker = Rpc.JoinToken.Parse(manager.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Worker);
        CtlResult reserved = await manager.CtlAsync("cluster", "inspect", "--reserved-for", "ci");
        Assert.Equal($"{worker.ForReservedNodes("ci").Text}\n", reserved.Succeeded().Output);
    }

    [Fact]
    public async Task Node_LabelsAreReplaced_StaysReservedUntilThatLabelIsRemoved()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));
        (await manager.CtlAsync("node", "update", "node-2", "--label-add", "swarm.ext.v1.reserved=ci")).Succeeded();

        (await manager.CtlAsync("node", "update", "node-2", "--label", "foo=bar")).Succeeded();
        Assert.True(manager.Writer.Committed.Get<Node>("n2")!.IsReservedWorker());

        (await manager.CtlAsync("node", "update", "node-2", "--label-rm", "swarm.ext.v1.reserved")).Succeeded();
        Assert.False(manager.Writer.Committed.Get<Node>("n2")!.IsReservedWorker());
    }

    [Fact]
    public async Task Cluster_UnlockKey_FollowsAutolockAndRotation()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec { Annotations = new Annotations { Name = "default" } },
                RootCa = new RootCA { CaCert = manager.RootPem },
            }
        );

        Assert.Equal("Managers not auto-locked\n", (await manager.CtlAsync("cluster", "unlock-key", "default")).Succeeded().Output);
        (await manager.CtlAsync("cluster", "update", "default", "--rotate-unlock-key")).FailedWith("add --autolock to enable it");
        string locked = (await manager.CtlAsync("cluster", "update", "default", "--autolock")).Succeeded().Output;
        string first = (await manager.CtlAsync("cluster", "unlock-key", "default")).Succeeded().Output;
        Assert.Contains($"\nUnlock key: {first[^53..]}", locked, StringComparison.Ordinal);
        Assert.Matches("^Managers auto-locked\\.  Unlock key: SWMKEY-1-[A-Za-z0-9+/]{43}\n$", first);
        Assert.Equal(await manager.Client.Clusters.GetUnlockKeyAsync(TestContext.Current.CancellationToken), first[^53..].Trim());

        (await manager.CtlAsync("cluster", "update", "default", "--rotate-unlock-key")).Succeeded();
        string second = (await manager.CtlAsync("cluster", "unlock-key", "default")).Succeeded().Output;
        Assert.NotEqual(first, second);
        (await manager.CtlAsync("cluster", "update", "default", "--autolock=false")).Succeeded();
        Assert.Equal("Managers not auto-locked\n", (await manager.CtlAsync("cluster", "unlock-key", "default")).Succeeded().Output);
        Assert.Null(await manager.Client.Clusters.GetUnlockKeyAsync(TestContext.Current.CancellationToken));
        (await manager.CtlAsync("cluster", "unlock-key", "other")).FailedWith("other");
    }

    [Fact]
    public async Task Node_LsDrainUpdateInspectRm()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Node node = TestObjects.Node("n1", "node-1");
        node.ManagerStatus = new ManagerStatus
        {
            Leader = true,
            Reachability = RaftMemberStatus.Types.Reachability.Reachable,
            Addr = "0.0.0.0:4242",
        };
        await manager.PutAsync(node);
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));

        (await manager.CtlAsync("node", "drain", "node-2")).Succeeded();
        (await manager.CtlAsync("node", "update", "node-2", "--label", "foo=bar")).Succeeded();

        Assert.Equal(
            """
            ID  Name    Membership  Status  Availability  Manager Status
            --  ----    ----------  ------  ------------  --------------
            n1  node-1  ACCEPTED    READY   ACTIVE        REACHABLE *
            n2  node-2  ACCEPTED    READY   DRAIN         |

            """.Replace("|", "", StringComparison.Ordinal),
            (await manager.CtlAsync("node", "ls")).Succeeded().Output
        );
        Assert.Contains(
            "Node Labels                 : foo=bar\n",
            (await manager.CtlAsync("node", "inspect", "n2")).Output,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "  Leader                    : yes\n",
            (await manager.CtlAsync("node", "inspect", "n1")).Output,
            StringComparison.Ordinal
        );
        (await manager.CtlAsync("node", "rm", "node-2")).FailedWith("node n2 is not down and can't be removed");
        (await manager.CtlAsync("node", "rm", "--force", "node-2")).Succeeded();
        (await manager.CtlAsync("node", "promote", "node-1")).Succeeded();
    }

    [Fact]
    public async Task NodeInspect_NodeWithClaims_ShowsItsLeaderOnlyWork()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));
        (string, bool)[] claims = [("leader/shop.reports", true), ("leader/shop.invoices", true), ("leader/lost", false), ("key/a", true)];
        foreach ((string work, bool isRunning) in claims)
        {
            var claim = new Api.Ext.Claim
            {
                Work = work,
                Key = "0",
                Keyed = new(),
                NodeId = "n1",
                State = isRunning ? Api.Ext.Claim.Types.State.Running : Api.Ext.Claim.Types.State.Waiting,
            };
            await manager.WriteAsync(tx => ClaimRecords.Write(tx, claim));
        }

        Assert.Matches(
            "Leader-only Work +: shop.invoices, shop.reports\n",
            (await manager.CtlAsync("node", "inspect", "n1")).Succeeded().Output
        );
        Assert.DoesNotContain(
            "Leader-only",
            (await manager.CtlAsync("node", "inspect", "n2")).Succeeded().Output,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task ServiceLs_JobThatNeverRan_SaysSo()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(
            Swarm.Core.ServiceBuilder.ReplicatedBatchJob("import").Work("import").Schedule("0 0 29 2 *")
        );

        Assert.Contains("no runs yet", (await manager.CtlAsync("service", "ls")).Succeeded().Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_ThatCannotVoteYet_IsJoining()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Node node = TestObjects.Node("n1", "node-1");
        node.Spec.DesiredRole = NodeRole.Manager;
        node.ManagerStatus = new ManagerStatus { Reachability = RaftMemberStatus.Types.Reachability.Unknown, Addr = "10.0.0.1:4242" };
        await manager.PutAsync(node);

        Assert.Contains("ACTIVE        JOINING\n", (await manager.CtlAsync("node", "ls")).Succeeded().Output, StringComparison.Ordinal);
        Assert.Contains(
            "  Raft status               : JOINING\n",
            (await manager.CtlAsync("node", "inspect", "n1")).Output,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task SecretAndConfig_CreateLsInspectRm()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "the-data", TestContext.Current.CancellationToken);
        foreach (string kind in new[] { "secret", "config" })
        {
            string id = (await manager.CtlAsync(kind, "create", "x1", "-f", file)).Succeeded().Output.Trim();

            Assert.Contains($"{id}  x1", (await manager.CtlAsync(kind, "ls")).Output, StringComparison.Ordinal);
            string inspected = (await manager.CtlAsync(kind, "inspect", "x1")).Succeeded().Output;
            Assert.StartsWith($"ID             : {id}\nName           : x1\nCreated        : ", inspected, StringComparison.Ordinal);
            Assert.Equal(kind == "config", inspected.Contains("the-data", StringComparison.Ordinal));
            (await manager.CtlAsync(kind, "create", "x1", "-f", file)).FailedWith("already exists");
            Assert.Equal(id + "\n", (await manager.CtlAsync(kind, "rm", "x1")).Succeeded().Output);
        }

        File.Delete(file);
        (await manager.CtlAsync("secret", "create", "x1", "-f", file)).FailedWith(file);
    }

    [Fact]
    public async Task Network_LsInspect()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(
            new Network
            {
                Id = "net1",
                Spec = new NetworkSpec { Annotations = new Annotations { Name = "net1" } },
                DriverState = new Driver { Name = "overlay", Options = { ["vxlanid"] = "4097" } },
            }
        );

        Assert.Equal(
            "ID    Name  Driver   Attachable\n--    ----  ------   ----------\nnet1  net1  overlay  no\n",
            (await manager.CtlAsync("network", "ls")).Succeeded().Output
        );
        Assert.Equal(
            """
            ID                   : net1
            Name                 : net1
            Spec:                |
              IPv6Enabled        : false
              Internal           : false
              Attachable         : false
            Driver:              |
              Name               : overlay
              Options:           |
                vxlanid = 4097

            """.Replace("|", "", StringComparison.Ordinal),
            (await manager.CtlAsync("network", "inspect", "net1")).Succeeded().Output
        );
    }

    [Theory]
    [InlineData("service nothere not found", "service", "inspect", "nothere")]
    [InlineData("task nothere not found", "task", "inspect", "nothere")]
    [InlineData("node nothere not found", "node", "inspect", "nothere")]
    [InlineData("the name can contain only letters", "service", "create", "--name", "bad_name!", "--image", "x")]
    [InlineData("--name and --image are mandatory", "service", "create", "--name", "noimg")]
    [InlineData("arg", "task", "ls", "glob")]
    [InlineData("--nonsense", "node", "ls", "--nonsense")]
    [InlineData("nonsense", "nonsense")]
    [InlineData("use a duration", "cluster", "update", "default", "--heartbeatperiod", "3")]
    [InlineData("both", "cluster", "update", "default", "--rotate-join-token", "both")]
    public async Task Mistakes_AreOneClearError(string text, params string[] arguments)
    {
        await using TestManager manager = await TestManager.StartAsync();
        CtlResult result = await manager.CtlAsync(arguments);

        result.FailedWith(text);
    }

    [Theory]
    [InlineData("node")]
    [InlineData("service", "create", "--help")]
    [InlineData("--help")]
    public async Task Help_IsPrinted(params string[] arguments)
    {
        await using TestManager manager = await TestManager.StartAsync();

        Assert.Contains("Usage:", (await manager.CtlAsync(arguments)).Succeeded().Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Interrupted_SaysNothingAndExitsAsShellsHaveIt()
    {
        await using TestManager manager = await TestManager.StartAsync();
        using var interrupt = new CancellationTokenSource();
        await interrupt.CancelAsync();

        CtlResult result = await manager.CtlAsync(interrupt.Token, "node", "ls");

        Assert.Equal((130, "", ""), (result.Exit, result.Output, result.Error));
    }

    [Fact]
    public async Task Version_IsPrinted()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Assembly program = typeof(Samples.Swarmctl.VersionCommand).Assembly;
        string version = program.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;

        Assert.Equal($"swarmctl Swarm.Client {version}\n", (await manager.CtlAsync("version")).Succeeded().Output);
    }

    internal static Task PutClusterAsync(TestManager manager) =>
        manager.PutAsync(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec { Annotations = new Annotations { Name = "default" } },
                RootCa = new RootCA
                {
                    CaCert = manager.RootPem,
                    JoinTokens = new JoinTokens { Worker = "old-worker", Manager = "old-manager" },
                },
            }
        );
}
