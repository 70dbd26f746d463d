// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Actions;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Tests.Support;
using ClusterSnapshot = Swarm.Dashboard.Actions.ClusterSnapshot;

namespace Swarm.Dashboard.Tests.Actions;

public sealed class ServiceActionsTests
{
    private static readonly string Resolved = "nginx:2@sha256:" + new string('a', 64);

    private static readonly Node[] Nodes = [Samples.Node(1, isManager: true), Samples.Node(2), Samples.Node(3)];

    [Fact]
    public void Scale_Up_NamesTheNodes()
    {
        Service web = Samples.Service("web", 1);

        PlannedAction plan = Plan(web, Samples.Task(web, 1, node: 1)).Scale(3);

        Assert.Equal(("Scale web from 1 to 3 tasks?", "Scale to 3", "7"), (plan.Preview.Title, plan.Preview.Button, plan.Preview.Version));
        Assert.Equal(["Starts 2 tasks: 1 on node-2 and 1 on node-3."], plan.Preview.Effects);
        Assert.Empty(plan.Preview.Warnings);
        Assert.Equal([new SettingChange("replicated.replicas", "1", "3")], plan.Preview.Changes);
        var request = Assert.IsType<UpdateServiceRequest>(plan.Request);
        Assert.Equal((Samples.StoredVersion, 3UL), (request.ServiceVersion.Index, request.Spec.Replicated.Replicas));
        Assert.Equal(1UL, web.Spec.Replicated.Replicas);
    }

    [Fact]
    public void Scale_UpWithoutSuitableNodes_WarnsWithTheReason()
    {
        Service web = Samples.Service("web", 1);
        web.Spec.Task.Placement = new Placement { MaxReplicas = 1 };

        ActionPreview preview = Plan(web, Samples.Task(web, 1, node: 1)).Scale(5).Preview;

        Assert.Equal(["Starts 2 tasks: 1 on node-2 and 1 on node-3."], preview.Effects);
        Assert.StartsWith("2 new tasks will wait: no suitable node (", Assert.Single(preview.Warnings), StringComparison.Ordinal);
    }

    // For example, after a deployment, when no host has the old version of the application anymore.
    [Fact]
    public void RollBack_ToSettingsThatNoNodeMeets_Warns()
    {
        Service web = Samples.Service("web", 2);
        web.PreviousSpec = web.Spec.Clone();
        web.PreviousSpec.Task.Container.Image = "nginx:0";
        web.PreviousSpec.Task.Placement = new Placement { Constraints = { "engine.labels.version==1" } };

        ActionPreview preview = Plan(web, Samples.Task(web, 1, node: 1), Samples.Task(web, 2, node: 2)).RollBack(null).Preview;

        Assert.Contains(preview.Warnings, static w => w.StartsWith("No node can run the new tasks: ", StringComparison.Ordinal));
    }

    [Fact]
    public void Scale_Down_SaysThatTasksStop()
    {
        ActionPreview preview = Plan(Samples.Service("web", 5)).Scale(0).Preview;

        Assert.Equal(["Stops 5 tasks."], preview.Effects);
        MessageAssert.Mentions(Assert.Single(preview.Warnings), "web", "no running tasks", "kept");
    }

    [Fact]
    public void Scale_WithoutAnEffect_IsRejected()
    {
        AssertRejected("web is already scaled to 2 tasks", () => Plan(Samples.Service("web", 2)).Scale(2));
        AssertRejected("web is a global service or a batch job, so it cannot be scaled here", () =>
            Plan(Samples.Service("web", null)).Scale(2)
        );
    }

    [Theory]
    [InlineData("a b")]
    [InlineData("Nginx:latest")]
    public void ChangeImage_InvalidName_IsRejectedBeforeTheConfirmation(string image)
    {
        SwarmException error = Assert.Throws<SwarmException>(() =>
            Plan(Samples.Service("web", 2)).ChangeImage(image, null, "the registry did not respond")
        );

        Assert.Equal(
            (SwarmErrorCode.InvalidArgument, $"ContainerSpec: \"{image}\" is not a valid repository/tag"),
            (error.Code, error.Message)
        );
    }

    [Fact]
    public void ChangeImage_DescribesTheUpdate()
    {
        Service web = Samples.Service("web", 2);
        web.Spec.Update = new UpdateConfig
        {
            Parallelism = 1,
            Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(10)),
            FailureAction = UpdateConfig.Types.FailureAction.Rollback,
            Order = UpdateConfig.Types.UpdateOrder.StartFirst,
        };
        ServiceActions actions = Plan(web, Samples.Task(web, 1), Samples.Task(web, 2));

        PlannedAction plan = actions.ChangeImage("nginx:2", new ResolvedImage(Resolved, []), "");

        MessageAssert.EachMentions(plan.Preview.Effects, ["2 tasks", "1 at a time", "10 s"], ["starts before"], ["rolled back"]);
        Assert.Empty(plan.Preview.Warnings);
        Assert.Equal([new SettingChange("task.container.image", "nginx:1", Resolved)], plan.Preview.Changes);
        Assert.Equal(Resolved, Assert.IsType<UpdateServiceRequest>(plan.Request).Spec.Task.Container.Image);
    }

    [Fact]
    public void ChangeImage_OnlyTaskAndNoRegistry_Warns()
    {
        Service web = Samples.Service("web", 1);

        ActionPreview preview = Plan(web, Samples.Task(web, 1)).ChangeImage("nginx:2", null, "the registry did not respond.").Preview;

        MessageAssert.EachMentions(
            preview.Warnings,
            ["lookup failed", "the registry did not respond"],
            ["web", "briefly", "no running tasks"]
        );
    }

    [Fact]
    public void ChangeImage_SameImage_IsRejected() =>
        AssertRejected("web already uses image nginx:1. To recreate its tasks, restart the service", () =>
            Plan(Samples.Service("web", 1)).ChangeImage("nginx:1", null, "no registry")
        );

    // The managers need the credentials in the request, but a browser must not receive them.
    [Fact]
    public void Preview_DoesNotContainCredentials()
    {
        Service web = Samples.Service("web", 1);
        web.PreviousSpec = web.Spec.Clone();
        web.PreviousSpec.Annotations.Labels["a"] = "b";
        web.Spec.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "secret" };

        PlannedAction restart = Plan(web).Restart();

        Assert.Equal("secret", Assert.IsType<UpdateServiceRequest>(restart.Request).Spec.Task.Container.PullOptions.RegistryAuth);
        Assert.Empty(restart.Preview.Changes);
        Assert.Equal([new SettingChange("annotations.labels[a]", null, "b")], Plan(web).RollBack(null).Preview.Changes);
    }

    [Fact]
    public void Restart_ChangesOnlyTheCounter()
    {
        Service web = Samples.Service("web", 1);

        ServiceSpec spec = Assert.IsType<UpdateServiceRequest>(Plan(web).Restart().Request).Spec;

        Assert.Equal(1UL, spec.Task.ForceUpdate);
        spec.Task.ForceUpdate = 0;
        Assert.Equal(web.Spec, spec);
    }

    [Fact]
    public void RollBack_WithoutEarlierSettings_IsRejected()
    {
        Service web = Samples.Service("web", 1);
        AssertRejected("web has no previous settings to roll back to", () => Plan(web).RollBack(null));
        AssertRejected("web already has these settings", () => Plan(web).RollBack(new ServiceRevision { Number = 1, Spec = web.Spec }));
        AssertRejected("web cannot be rolled back to revision 4 because its settings were too large to store", () =>
            Plan(web).RollBack(new ServiceRevision { Number = 4 })
        );
    }

    [Theory]
    [InlineData(5, 3, "Stops 2 tasks.")]
    [InlineData(1, 3, "Starts 2 tasks: 1 on node-2 and 1 on node-3.")]
    public void RollBack_OfTheNumberOfTasks_SaysHowManyStartOrStop(int now, int before, string effect)
    {
        Service web = Samples.Service("web", (ulong)now);
        web.PreviousSpec = Samples.Service("web", (ulong)before).Spec;

        ActionPreview preview = Plan(web, Tasks(web, now)).RollBack(null).Preview;

        Assert.Equal([effect, "No task is replaced, because none needs different settings."], preview.Effects);
        Assert.Equal([new SettingChange("replicated.replicas", $"{now}", $"{before}")], preview.Changes);
    }

    [Fact]
    public void RollBack_ToFewerTasksWithOtherSettings_ReplacesOnlyTheRemainingTasks()
    {
        Service web = Samples.Service("web", 5);
        ServiceSpec first = Samples.Service("web", 3).Spec;
        first.Task.Container.Image = "nginx:0";

        ActionPreview preview = Plan(web, Tasks(web, 5)).RollBack(new ServiceRevision { Number = 1, Spec = first }).Preview;

        Assert.Equal(["Stops 2 tasks.", "Replaces 3 tasks, 1 at a time."], preview.Effects.Take(2));
    }

    [Fact]
    public void RollBack_OfAnUnfinishedUpdate_ReplacesOnlyTheUpdatedTasks()
    {
        Service old = Samples.Service("web", 3);
        Service web = Samples.Service("web", 3);
        web.Spec.Task.Container.Image = "nginx:2";
        web.SpecVersion = new ObjectVersion { Index = old.SpecVersion.Index + 1 };
        web.PreviousSpec = old.Spec;
        ClusterTask[] tasks =
        [
            Samples.Task(web, 1),
            Samples.Task(old, 2),
            Samples.Task(web, 2, state: TaskState.Preparing, age: 1),
            Samples.Task(old, 3),
        ];

        ActionPreview preview = Plan(web, tasks).RollBack(null).Preview;

        MessageAssert.EachMentions(
            preview.Effects,
            ["Replaces 1 task"],
            ["stops before"],
            ["pauses"],
            ["Keeps 2 tasks"],
            ["Discards 1 task"]
        );
        Assert.Empty(preview.Warnings);
    }

    [Fact]
    public void RollBack_ToOtherConstraints_ReplacesOnlyTheTasksThatBreakThem()
    {
        Service web = Samples.Service("web", 2);
        web.PreviousSpec = web.Spec.Clone();
        web.PreviousSpec.Task.Placement = new Placement { Constraints = { "node.hostname!=node-2" } };

        ActionPreview preview = Plan(web, Samples.Task(web, 1, node: 1), Samples.Task(web, 2, node: 2)).RollBack(null).Preview;

        MessageAssert.EachMentions(preview.Effects, ["Replaces 1 task"], ["stops before"], ["pauses"], ["Keeps 1 task"]);
    }

    [Fact]
    public void RollBack_ToNoTasks_Warns()
    {
        Service web = Samples.Service("web", 2);
        web.PreviousSpec = Samples.Service("web", 0).Spec;

        ActionPreview preview = Plan(web, Tasks(web, 2)).RollBack(null).Preview;

        Assert.Equal(["Stops 2 tasks."], preview.Effects);
        MessageAssert.Mentions(Assert.Single(preview.Warnings), "web", "no running tasks", "kept");
    }

    private static ClusterTask[] Tasks(Service service, int count) =>
        [.. Enumerable.Range(1, count).Select(slot => Samples.Task(service, (ulong)slot))];

    private static ServiceActions Plan(Service service, params ClusterTask[] tasks) =>
        new(service, new ClusterSnapshot(Nodes, [service], tasks, Samples.Now));

    private static void AssertRejected(string message, Func<PlannedAction> plan)
    {
        SwarmException error = Assert.Throws<SwarmException>(plan);
        Assert.Equal((SwarmErrorCode.FailedPrecondition, message), (error.Code, error.Message));
    }
}
