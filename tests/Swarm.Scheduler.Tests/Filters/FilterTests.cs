// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler.Tests;

public sealed class FilterTests
{
    [Theory]
    [InlineData(NodeStatus.Types.State.Ready, NodeSpec.Types.Availability.Active, true)]
    [InlineData(NodeStatus.Types.State.Ready, NodeSpec.Types.Availability.Pause, false)]
    [InlineData(NodeStatus.Types.State.Ready, NodeSpec.Types.Availability.Drain, false)]
    [InlineData(NodeStatus.Types.State.Down, NodeSpec.Types.Availability.Active, false)]
    [InlineData(NodeStatus.Types.State.Unknown, NodeSpec.Types.Availability.Active, false)]
    [InlineData(NodeStatus.Types.State.Disconnected, NodeSpec.Types.Availability.Active, false)]
    public void Ready_ByStateAndAvailability_PassesReadyActiveNodes(
        NodeStatus.Types.State state,
        NodeSpec.Types.Availability availability,
        bool passes
    )
    {
        Node node = Make.Node("n", with: n =>
        {
            n.Status.State = state;
            n.Spec.Availability = availability;
        });
        Assert.Equal(passes, Passes(new ReadyFilter(), Make.Pending("t"), node));
    }

    [Theory]
    [InlineData(4, 100, true)]
    [InlineData(5, 0, false)]
    [InlineData(0, 101, false)]
    [InlineData(0, 0, true)]
    [InlineData(long.MaxValue, long.MaxValue, false)]
    [InlineData(-1, -1, true)]
    public void Resource_ByWhatIsFree_PassesWhatFits(long cpus, long memory, bool passes)
    {
        Node node = Make.Node("n", cpus: 10, memory: 200);
        ClusterTask held = Make.On("n", "held", with: Make.Reserving(6, 100));
        Assert.Equal(passes, Passes(new ResourceFilter(), Make.Pending("t", with: Make.Reserving(cpus, memory)), node, held));
    }

    [Fact]
    public void Resource_ManyHugeReservations_DoNotWrapAround()
    {
        Node node = Make.Node("n", cpus: long.MaxValue);
        ClusterTask[] held = [.. Enumerable.Range(0, 3).Select(i => Make.On("n", "h" + i, with: Make.Reserving(long.MaxValue)))];
        Assert.False(Passes(new ResourceFilter(), Make.Pending("t", with: Make.Reserving(1)), node, held));
    }

    [Theory]
    [InlineData("gpu", 1, true)]
    [InlineData("gpu", 2, false)]
    [InlineData("ssd", 2, true)]
    [InlineData("ssd", 3, false)]
    [InlineData("fpga", 1, false)]
    public void Resource_Generic_CountsNamesAndNumbers(string kind, long count, bool passes)
    {
        Node node = Make.Node("n", with: n =>
            n.Description.Resources.Generic.AddRange([Make.Named("gpu", "a"), Make.Named("gpu", "b"), Make.Discrete("ssd", 3)])
        );
        ClusterTask held = Make.On("n", "held", with: t =>
            t.AssignedGenericResources.AddRange([Make.Named("gpu", "b"), Make.Discrete("ssd", 1)])
        );
        Assert.Equal(passes, Passes(new ResourceFilter(), Make.Pending("t", with: Make.Reserving(0, 0, (kind, count))), node, held));
    }

    [Fact]
    public void Resource_OneKindAskedTwice_IsAddedUp()
    {
        Node node = Make.Node("n", with: n => n.Description.Resources.Generic.Add(Make.Discrete("ssd", 3)));
        Assert.False(Passes(new ResourceFilter(), Make.Pending("t", with: Make.Reserving(0, 0, ("ssd", 2), ("ssd", 2))), node));
        Assert.False(Passes(new ResourceFilter(), Make.Pending("t", with: Make.Reserving(0, 0, ("ssd", long.MaxValue), ("ssd", 2))), node));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("local", true)]
    [InlineData("nfs", true)]
    [InlineData("nfs:latest", true)]
    [InlineData("nfs:2", false)]
    [InlineData("ceph", false)]
    public void Plugin_VolumeDriver_MustBeListed(string driver, bool passes)
    {
        ClusterTask task = Make.Pending("t", with: t => t.Spec.Container.Mounts.Add(
                new Mount
                {
                    Type = Mount.Types.Type.Volume,
                    VolumeOptions = new Mount.Types.VolumeOptions { DriverConfig = new Driver { Name = driver } },
                }
            ));
        Assert.Equal(passes, Passes(new PluginFilter(), task, WithPlugins("Volume/nfs")));
        Assert.Equal(passes, Passes(new PluginFilter(), task, WithPlugins("Volume/nfs:latest")));
    }

    [Theory]
    [InlineData("overlay", true)]
    [InlineData("weave", false)]
    public void Plugin_NetworkDriver_MustBeListed(string driver, bool passes)
    {
        ClusterTask task = Make.Pending("t", with: t =>
            t.Networks.Add(new NetworkAttachment { Network = new Network { DriverState = new Driver { Name = driver } } })
        );
        Assert.Equal(passes, Passes(new PluginFilter(), task, WithPlugins("Network/overlay")));
    }

    [Fact]
    public void Plugin_SeveralNetworksWithOneDriver_AreExplainedOnce()
    {
        var attachment = new NetworkAttachment { Network = new Network { DriverState = new Driver { Name = "overlay" } } };
        ClusterTask task = Make.Pending("t", with: t => t.Networks.AddRange([attachment, attachment]));

        Assert.Equal(
            "missing plugin on 1 node: no network driver overlay or no executor for runtime docker",
            Explain(new PluginFilter(), 1, task)
        );
    }

    [Theory]
    [InlineData("syslog", "Log/syslog", true)]
    [InlineData("syslog", "Log/journald", false)]
    [InlineData("syslog", "Volume/nfs", true)]
    [InlineData("none", "Log/journald", true)]
    public void Plugin_LogDriver_MustBeListedWhereTheNodeListsAny(string driver, string plugin, bool passes)
    {
        ClusterTask task = Make.Pending("t", with: t => t.Spec.LogDriver = new Driver { Name = driver });
        Assert.Equal(passes, Passes(new PluginFilter(), task, WithPlugins(plugin)));
    }

    [Theory]
    [InlineData("", true, false)]
    [InlineData("Runtime/docker", true, false)]
    [InlineData("Runtime/process", false, true)]
    [InlineData("Runtime/docker Runtime/process", true, true)]
    public void Plugin_Runtime_ANodeThatListsNoneTakesContainersOnly(string plugins, bool container, bool process)
    {
        Node node = WithPlugins(plugins.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        ClusterTask generic = Make.Pending("t", with: t => t.Spec.Generic = new GenericRuntimeSpec { Kind = "process" });
        Assert.Equal(container, Passes(new PluginFilter(), Make.Pending("t"), node));
        Assert.Equal(process, Passes(new PluginFilter(), generic, node));
    }

    [Fact]
    public void Plugin_Explain_NamesWhatTheTaskNeeds()
    {
        ClusterTask process = Make.Pending("t", with: t => t.Spec.Generic = new GenericRuntimeSpec { Kind = "process" });
        Assert.Equal("missing plugin on 2 nodes: no executor for runtime process", Explain(new PluginFilter(), 2, process));
        ClusterTask container = Make.Pending("t", with: t =>
        {
            t.Spec.Container.Mounts.Add(
                new Mount
                {
                    Type = Mount.Types.Type.Volume,
                    VolumeOptions = new Mount.Types.VolumeOptions { DriverConfig = new Driver { Name = "nfs" } },
                }
            );
            t.Spec.LogDriver = new Driver { Name = "syslog" };
        });
        Assert.Equal(
            "missing plugin on 1 node: no log driver syslog or no volume driver nfs or no executor for runtime docker",
            Explain(new PluginFilter(), 1, container)
        );
    }

    [Fact]
    public void Plugin_NodeWithoutDescription_TakesContainersOnly()
    {
        Node node = Make.Node("n", with: n => n.Description = null);
        ClusterTask generic = Make.Pending("t", with: t => t.Spec.Generic = new GenericRuntimeSpec { Kind = "process" });
        Assert.True(Passes(new PluginFilter(), Make.Pending("t"), node));
        Assert.False(Passes(new PluginFilter(), generic, node));
    }

    [Theory]
    [InlineData(new[] { "node.role==worker", "node.id==N" }, true)]
    [InlineData(new[] { "node.role==worker", "node.id!=n" }, false)]
    [InlineData(new[] { "this is none" }, false)]
    public void Constraint_AllMustHold(string[] constraints, bool passes) =>
        Assert.Equal(passes, Passes(new ConstraintFilter(), Make.Pending("t", with: Make.Constrained(constraints)), Make.Node("n")));

    [Theory]
    [InlineData("linux", "amd64", true)]
    [InlineData("linux", "x86_64", true)]
    [InlineData("", "amd64", true)]
    [InlineData("linux", "", true)]
    [InlineData("windows", "amd64", false)]
    [InlineData("linux", "arm64", false)]
    public void Platform_AnyEntryMayFit(string os, string architecture, bool passes)
    {
        ClusterTask task = Make.Pending("t", with: t =>
            t.Spec.Placement.Platforms.AddRange([new Platform { Os = "plan9" }, new Platform { Os = os, Architecture = architecture }])
        );
        Assert.Equal(passes, Passes(new PlatformFilter(), task, Make.Node("n")));
        Assert.False(Passes(new PlatformFilter(), task, Make.Node("n", with: n => n.Description.Platform = null)));
    }

    [Theory]
    [InlineData(80, PortConfig.Types.Protocol.Tcp, false)]
    [InlineData(80, PortConfig.Types.Protocol.Udp, true)]
    [InlineData(81, PortConfig.Types.Protocol.Tcp, true)]
    [InlineData(0, PortConfig.Types.Protocol.Tcp, true)]
    public void HostPort_ProtocolAndPortMustBeFree(uint port, PortConfig.Types.Protocol protocol, bool passes)
    {
        ClusterTask stopping = Make.On("n", "held", with: t =>
        {
            Make.Publishing(80)(t);
            t.DesiredState = TaskState.Shutdown;
        });
        Assert.Equal(
            passes,
            Passes(new HostPortFilter(), Make.Pending("t", with: Make.Publishing(port, protocol)), Make.Node("n"), stopping)
        );
    }

    [Fact]
    public void HostPort_OfATaskThatIsAllocated_IsWhatItWasGiven()
    {
        static Action<ClusterTask> Given(uint port) =>
            t =>
            {
                Make.Publishing(80)(t);
                t.Endpoint.Ports.Add(t.Endpoint.Spec.Ports.Select(p => p.WithPublishedPort(port)));
            };
        Assert.False(
            Passes(new HostPortFilter(), Make.Pending("t", with: Given(81)), Make.Node("n"), Make.On("n", "held", with: Given(81)))
        );
        Assert.True(
            Passes(new HostPortFilter(), Make.Pending("t", with: Given(81)), Make.Node("n"), Make.On("n", "held", with: Given(82)))
        );
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void MaxReplicas_CountsActiveTasksOfTheService(ulong max, bool passes)
    {
        ClusterTask[] held =
        [
            Make.On("n", "a"),
            Make.On("n", "b"),
            Make.On("n", "other", "db"),
            Make.On("n", "done", state: TaskState.Complete),
            Make.On("n", "leaving", with: t => t.DesiredState = TaskState.Shutdown),
        ];
        ClusterTask task = Make.Pending("t", with: t => t.Spec.Placement.MaxReplicas = max);
        Assert.Equal(passes, Passes(new MaxReplicasFilter(), task, Make.Node("n"), held));
    }

    [Fact]
    public void Resources_Missing_AreNamedWithTheirAmounts()
    {
        var filter = new ResourceFilter();
        var context = new PlacementContext(Make.Pending("t", with: Make.Reserving(90_000_000_000_000, 900L << 40, ("gpu", 2))));
        NodeSet nodes = Make.Nodes(
            Make.Node("a", cpus: 4_000_000_000, memory: 7_700L << 20, with: static n =>
                n.Description.Resources.Generic.Add(Make.Discrete("gpu", 1))
            ),
            Make.Node("b", cpus: 1_500_000_000, memory: 8L << 30, with: static n =>
                n.Description.Resources.Generic.Add(Make.Discrete("gpu", 4))
            )
        );

        Assert.All(nodes.Nodes, n => Assert.Equal("insufficient resources", filter.Filter(context, n)));

        Assert.Equal(
            "insufficient resources on 2 nodes: CPUs (90000 needed, at most 4 free), memory (900 TiB needed, at most 8 GiB free), "
                + "gpu on 1 node (2 needed, at most 1 free)",
            filter.Explain(context, "insufficient resources", 2)
        );
    }

    [Fact]
    public void Explain_EachFilterAlone_HasItsOwnTextAndCode()
    {
        ClusterTask task = Make.Pending("t", with: t =>
        {
            Make.Reserving(9)(t);
            Make.Constrained("node.role==manager")(t);
            Make.Publishing(80)(t);
            t.Spec.Generic = new GenericRuntimeSpec { Kind = "process" };
            t.Spec.Placement.Platforms.Add(new Platform { Os = "windows" });
            t.Spec.Placement.MaxReplicas = 1;
        });
        (string Text, string Code) Reject(IFilterPlugin filter)
        {
            var nodes = new NodeSet(new PlacementOptions { Plugins = [filter] });
            nodes.AddOrUpdateNode(Make.Node("n"));
            nodes.AddOrUpdateTask(Make.On("n", "held", with: Make.Publishing(80)), Make.Now);
            PlacementFailure failure = new TaskPlacer(nodes).Place([task], Make.Now)[0].Failure!;
            return (failure.Text.WithoutAmounts(), failure.Code);
        }

        Assert.Equal(
            [
                ("no suitable node (insufficient resources on 1 node)", "insufficient-resources=1"),
                ("no suitable node (missing plugin on 1 node: no executor for runtime process)", "missing-plugin=1"),
                ("no suitable node (scheduling constraints not satisfied on 1 node)", "constraint-not-met=1"),
                ("no suitable node (unsupported platform on 1 node)", "unsupported-platform=1"),
                ("no suitable node (host-mode port already in use on 1 node)", "host-port-in-use=1"),
                ("no suitable node (max replicas per node limit exceed on 1 node)", "max-replicas-reached=1"),
            ],
            PlacementPlugins
                .Default.OfType<IFilterPlugin>()
                .Where(static f => f is not (NetworkReachFilter or ClusterVolumeFilter))
                .Select(Reject)
        );
    }

    [Fact]
    public void Explain_OneAndMany_ReadsWell()
    {
        Assert.Equal("no license on 1 node", Explain(new HostPortFilter(), 1, reason: "no license"));
        Assert.Equal("no license on 3 nodes", Explain(new ResourceFilter(), 3, reason: "no license"));
        Assert.Equal("1 node not available for new tasks", Explain(new ReadyFilter(), 1, reason: ReadyFilter.Reason));
        Assert.Equal("2 nodes not available for new tasks", Explain(new ReadyFilter(), 2, reason: ReadyFilter.Reason));
    }

    private static Node WithPlugins(params string[] plugins) =>
        Make.Node("n", with: n =>
            n.Description.Engine.Plugins.AddRange(
                plugins.Select(p => new PluginDescription { Type = p.Split('/')[0], Name = p.Split('/')[1] })
            )
        );

    private static string Explain(IFilterPlugin filter, int nodes, ClusterTask? task = null, string reason = "missing plugin") =>
        filter.Explain(new PlacementContext(task ?? Make.Pending("t")), reason, nodes);

    private static bool Passes(IFilterPlugin filter, ClusterTask task, Node node, params ClusterTask[] held)
    {
        NodeSet nodes = Make.Nodes(node);
        foreach (ClusterTask other in held)
        {
            nodes.AddOrUpdateTask(other, Make.Now);
        }

        Assert.True(nodes.TryGetNode(node.Id, out NodeInfo? info));
        return filter.Filter(new PlacementContext(task), info) is null;
    }
}
