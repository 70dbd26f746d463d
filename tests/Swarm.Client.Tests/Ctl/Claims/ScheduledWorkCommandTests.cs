// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the drain, canary and local volume commands. The manager runs no controllers.</summary>
public sealed class ScheduledWorkCommandTests
{
    [Fact]
    public async Task Drain_DryRunOrAMistake_ChangesNoNode()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));

        MessageAssert.Mentions(
            (await manager.CtlAsync("node", "drain", "node-1", "--dry-run")).Succeeded().Output,
            "No service tasks",
            "node-1"
        );
        (await manager.CtlAsync("node", "drain", "node-1", "node-9")).FailedWith("node-9");
        (await manager.CtlAsync("node", "drain", "node-1", "--deadline", "1000h")).FailedWith("use a duration from 0s to 720h");

        Assert.Equal(NodeSpec.Types.Availability.Active, manager.Writer.Committed.Get<Node>("n1")!.Spec.Availability);
    }

    [Fact]
    public async Task Drain_OfAGateway_SaysThatVisitorsStillUseIt()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        (await manager.CtlAsync("node", "update", "node-1", "--label-add", "swarm.gateway=true")).Succeeded();
        (await manager.CtlAsync("service", "create", "--name", "web", "--image", "nginx", "--host", "shop.example.com")).Succeeded();

        string plan = (await manager.CtlAsync("node", "drain", "node-1", "--dry-run")).Succeeded().Output;

        Assert.Contains("If node-1 hosts a gateway, the gateway will keep running", plan, StringComparison.Ordinal);
    }

    [Fact]
    public async Task LocalVolume_WithoutATask_IsListedWithEachNode()
    {
        await using TestManager manager = await TestManager.StartAsync();
        foreach (string name in (string[])["node-1", "node-2"])
        {
            Node node = TestObjects.Node(name, name);
            node.Description.Engine = new EngineDescription { Labels = { [EngineVolumes.Label] = "rows" } };
            node.Status.State = name == "node-1" ? NodeStatus.Types.State.Ready : NodeStatus.Types.State.Down;
            await manager.PutAsync(node);
        }

        Assert.Matches("rows +local .*node-1, node-2 DOWN", (await manager.CtlAsync("volume", "ls")).Succeeded().Output);
        Assert.Empty((await manager.CtlAsync("volume", "ls", "-q")).Succeeded().Output);
        (await manager.CtlAsync("volume", "rm", "rows")).FailedWith("rows is a local volume on node-1, node-2");
        CtlResult created = await manager.CtlAsync("service", "create", "--name", "db", "--image", "db", "--volume", "rows:/d");
        MessageAssert.Mentions(created.Error, "db", "volume rows", "any of these nodes");
    }

    [Fact]
    public async Task Labels_AreReplaced_TheSettingsStay()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(ServiceBuilder.From(TestObjects.Spec("web")).Canary(1).StayWithData(true));

        (await manager.CtlAsync("service", "update", "web", "--label", "team=a")).Succeeded();

        ServiceSpec spec = manager.Writer.Committed.GetByName<Service>("web")!.Spec;
        Assert.Equal((1, "true"), (Canaries.GetCount(spec), spec.Annotations.Labels[LocalVolumes.StayLabel.Name]));
    }

    [Fact]
    public async Task Rollback_ToTwoWritersOnOneVolume_Warns()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string[] create = ["service", "create", "--name", "db", "--image", "db", "--volume", "rows:/d", "--rollback-order", "start-first"];
        Assert.Contains("two tasks will write", (await manager.CtlAsync(create)).Error, StringComparison.Ordinal);
        (await manager.CtlAsync("service", "update", "db", "--rollback-order", "stop-first")).Succeeded();

        Assert.Contains("two tasks will write", (await manager.CtlAsync("service", "rollback", "db")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Create_WithTheVolumeOfAnotherService_Warns()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string[] create = ["service", "create", "--image", "db", "--volume", "rows:/d", "--name"];
        (await manager.CtlAsync([.. create, "a"])).Succeeded();

        Assert.Contains("b and a will both write", (await manager.CtlAsync([.. create, "b"])).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ForgetData_NeverUsesOrMissesACopySilently()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("service", "create", "--name", "db", "--image", "db", "--volume", "rows:/d")).Succeeded();
        Service service = manager.Writer.Committed.GetByName<Service>("db")!;
        await manager.PutAsync(TestObjects.Task("t", service, 1, TaskState.Pending).WithNodeId(""));
        (await manager.CtlAsync("service", "forget-data", "db", "--use-copy")).FailedWith("no node reports a copy");

        Node node = TestObjects.Node("n2", "node-2");
        node.Description.Engine = new EngineDescription { Labels = { [EngineVolumes.Label] = "rows" } };
        await manager.PutAsync(node);

        (await manager.CtlAsync("service", "forget-data", "db")).FailedWith("rows on node-2. If this copy is up to date");

        Node third = TestObjects.Node("n3", "node-3");
        third.Description.Engine = node.Description.Engine;
        await manager.PutAsync(third);
        (await manager.CtlAsync("service", "forget-data", "db", "--use-copy")).FailedWith("several nodes have a copy");
        (await manager.CtlAsync("service", "forget-data", "db", "--node", "node-3")).FailedWith("--node requires --use-copy");
    }

    [Fact]
    public async Task ForgetData_ARemovedSlotHasLeftItsVolume_ThisIsACopy()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("service", "create", "--name", "db", "--image", "db", "--volume", "rows:/d")).Succeeded();
        Service service = manager.Writer.Committed.GetByName<Service>("db")!;
        await manager.PutAsync(TestObjects.Task("t", service, 1, TaskState.Pending).WithNodeId(""));
        Node node = TestObjects.Node("n2", "node-2");
        node.Description.Engine = new EngineDescription { Labels = { [EngineVolumes.Label] = "rows" } };
        await manager.PutAsync(node);
        var location = new Api.Ext.DataLocation
        {
            Service = "db",
            Slot = 2,
            Source = "rows",
            Volume = "rows",
            NodeId = "n2",
        };
        await manager.WriteAsync(tx =>
        {
            tx.Create(
                new Api.Objects.Extension
                {
                    Id = "kind",
                    Annotations = new() { Name = DataLocationRecords.Kind },
                }
            );
            tx.Create(
                new Resource
                {
                    Id = DataLocationRecords.GetPrefix("db") + "2/rows",
                    Annotations = new() { Name = DataLocationRecords.GetPrefix("db") + "2/rows" },
                    Kind = DataLocationRecords.Kind,
                    Payload = Google.Protobuf.WellKnownTypes.Any.Pack(location),
                }
            );
        });
        Assert.Contains("node-2 (formerly db.2)", (await manager.CtlAsync("volume", "ls")).Output, StringComparison.Ordinal);

        (await manager.CtlAsync("service", "forget-data", "db")).FailedWith("rows on node-2 (last used by db.2). If this copy is");
        (await manager.CtlAsync("service", "forget-data", "db")).FailedWith("'swarmctl volume rm rows --node NODE'");
        (await manager.CtlAsync("service", "forget-data", "db", "--use-copy", "--slot", "7")).FailedWith(
            "no task of service db in slot 7 is waiting"
        );
    }

    [Theory]
    [InlineData(UpdateStatus.Types.UpdateState.Paused, "paused after a failure")]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackPaused, "rollback paused after a failure")]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackCompleted, "rolled back")]
    public async Task Update_HasFailed_IsListed(UpdateStatus.Types.UpdateState state, string text)
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(TestObjects.Spec("web"));
        await manager.WriteAsync(tx => tx.Update(tx.GetByName<Service>("web")!.WithUpdateStatus(new() { State = state })));

        Assert.EndsWith(text, (await manager.CtlAsync("service", "ls")).Output.TrimEnd(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Canary_Waits_IsListedUntilItsPromotion()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(TestObjects.Spec("web"));
        (await manager.CtlAsync("service", "update", "web", "--update-canary", "1", "--force")).Succeeded();
        var waits = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.Updating,
            Message = StatusText.Create(StatusReason.CanariesAwaitingPromotion),
        };
        await manager.WriteAsync(tx => tx.Update(tx.GetByName<Service>("web")!.WithUpdateStatus(waits)));

        Assert.Contains("canary awaiting promotion", (await manager.CtlAsync("service", "ls")).Output, StringComparison.Ordinal);
        Assert.Contains("swarmctl service promote web", (await manager.CtlAsync("service", "why", "web")).Output, StringComparison.Ordinal);
        (await manager.CtlAsync("service", "promote", "web")).Succeeded();
        Assert.DoesNotContain("canary", (await manager.CtlAsync("service", "ls")).Output, StringComparison.Ordinal);
    }
}
