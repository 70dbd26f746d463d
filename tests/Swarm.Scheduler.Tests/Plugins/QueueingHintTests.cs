// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Tests;

/// <summary>A task rejected by a plugin is retried only after a change that matches the plugin's hints.</summary>
public sealed class QueueingHintTests
{
    [Theory]
    [InlineData("license", 10, true)]
    [InlineData("license", 0, false)]
    [InlineData("other", 10, false)]
    public void ObjectChanged_ObjectThatTheHintSelects_HelpsTheTask(string name, int seats, bool helps)
    {
        var objects = new Objects();
        PlacementQueue queue = Queue(new LicensePlugin(), objects);
        Assert.Equal(["t: no suitable node (no license on 1 node)"], Run(queue));

        Resource? old = objects.License;
        objects.License = CreateResource(name, seats);
        queue.ObjectChanged(old, objects.License);

        string[] expected = helps ? ["t -> a"] : [];
        Assert.Equal(expected, Run(queue));
    }

    [Fact]
    public void ObjectChanged_TaskThatWaitsForAnotherReason_IsNotTriedAgain()
    {
        var plugin = new LicensePlugin();
        var objects = new Objects { License = CreateResource("license", 1) };
        PlacementQueue queue = Queue(plugin, objects, Make.Reserving(9));
        Assert.Equal(["t: no suitable node (insufficient resources on 1 node)"], Run(queue));

        queue.ObjectChanged(null, objects.License);

        Assert.Empty(Run(queue));
        Assert.Equal(0, plugin.Hints);
    }

    [Fact]
    public void ObjectChanged_NodeHasFreeResourcesAgain_HelpsTheTask()
    {
        var objects = new Objects();
        PlacementQueue queue = Queue(new LicensePlugin(), objects, Make.Reserving(8));
        queue.TaskChanged(Make.On("a", "old", "db", with: Make.Reserving(8)), Make.Now);
        Assert.Equal(["t: no suitable node (insufficient resources on 1 node)"], Run(queue));
        queue.TaskRemoved("old");
        Assert.Empty(Run(queue));

        objects.License = CreateResource("license", 1);
        queue.ObjectChanged(null, objects.License);

        Assert.Equal(["t -> a"], Run(queue));
    }

    [Fact]
    public void ObjectChanged_HintThrows_OtherTasksAreTriedAgain()
    {
        var objects = new Objects();
        var created = new Meta { CreatedAt = Timestamp.FromDateTimeOffset(Make.Now) };
        PlacementQueue queue = Queue(new LicensePlugin { FailsFor = "api" }, objects, t => t.Meta = created);
        queue.TaskChanged(Make.Pending("older", "api"), Make.Now);
        Assert.Equal(2, Run(queue).Count);

        objects.License = CreateResource("license", 1);
        Assert.Throws<InvalidOperationException>(() => queue.ObjectChanged(null, objects.License));

        Assert.Equal(["t -> a"], Run(queue));
    }

    [Fact]
    public void NodeChanged_PluginWithoutHints_EachChangeOfANodeCanHelp()
    {
        PlacementQueue queue = Queue(new LabelPlugin(), new Objects());
        Assert.Equal(["t: no suitable node (no label on 1 node)"], Run(queue));

        queue.NodeChanged(Make.Node("a", with: static n => n.Spec.Annotations.Labels.Add("x", "y")));

        Assert.Equal(["t -> a"], Run(queue));
    }

    private static Resource CreateResource(string name, int seats) =>
        new()
        {
            Id = "r",
            Annotations = new Annotations { Name = name, Labels = { ["seats"] = $"{seats}" } },
        };

    private static PlacementQueue Queue(IPlacementPlugin plugin, IObjectReader objects, Action<ClusterTask>? with = null)
    {
        var queue = new PlacementQueue(new PlacementOptions().WithPlugins([plugin])) { Objects = objects };
        queue.NodeChanged(Make.Node("a"));
        queue.TaskChanged(Make.Pending("t", with: with), Make.Now);
        return queue;
    }

    private static List<string> Run(PlacementQueue queue)
    {
        var log = new List<string>();
        queue.Run(Make.Now, decision =>
        {
            log.Add(decision.Task.Id + (decision.Failure is { } failure ? ": " + failure.Text.WithoutAmounts() : " -> " + decision.NodeId));
            queue.TaskChanged(decision.Apply(new Timestamp()), Make.Now);
            return PlacementResult.Applied;
        });
        return log;
    }

    private sealed class Objects : IObjectReader
    {
        public Resource? License { get; set; }

        public T? Get<T>(string id)
            where T : class, IStoreObject => License?.Id == id ? License as T : null;

        public T? GetByName<T>(string name)
            where T : class, IStoreObject => License?.Annotations.Name == name ? License as T : null;
    }

    private sealed class LicensePlugin : IFilterPlugin
    {
        public LicensePlugin() =>
            QueueingHints = [
                QueueingHint.For<Resource>(
                    (task, _, now) =>
                    {
                        Hints++;
                        if (task.ServiceId == FailsFor)
                        {
                            throw new InvalidOperationException("this hint has a defect");
                        }

                        return task.ServiceId == "web" && now?.Annotations.Name == "license";
                    }
                ),
            ];

        public int Hints { get; private set; }

        public string? FailsFor { get; init; }

        public string Name => "licenses";

        public IReadOnlyList<QueueingHint> QueueingHints { get; }

        public string? Filter(PlacementContext context, NodeInfo node) =>
            context.GetByName<Resource>("license")?.Annotations.Labels["seats"] is null or "0" ? "no license" : null;
    }

    private sealed class LabelPlugin : IFilterPlugin
    {
        public string Name => "label";

        public string? Filter(PlacementContext context, NodeInfo node) => node.GetLabel("x") is null ? "no label" : null;
    }
}
