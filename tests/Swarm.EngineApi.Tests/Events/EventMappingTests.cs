// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Json;
using Swarm.Store;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.EngineApi.Tests.Events;

public sealed class EventMappingTests
{
    private static readonly Meta Written = new()
    {
        CreatedAt = new Timestamp { Seconds = 1795447835, Nanos = 349144314 },
        UpdatedAt = new Timestamp { Seconds = 1795447840, Nanos = 5 },
    };

    // This line was recorded from Docker Engine 28.5.
    [Fact]
    public void Describe_NewService_HasDockersText()
    {
        DockerEvent e = EventMapping.Describe(new StoreChange(ChangeAction.Create, null, CreateService("web")), now: 0);

        Assert.Equal(
            """{"Type":"service","Action":"create","Actor":{"ID":"yx1wncblz1wqj5z0dkvkno5pg","Attributes":{"name":"web"}},"""
                + "\""
                + """scope":"swarm","time":1795447835,"timeNano":1795447835349144314}"""
                + "\n",
            Encoding.UTF8.GetString(EngineJson.Write(e, escapesHtml: true).Span)
        );
    }

    [Fact]
    public void Describe_ChangedService_HasTheDifferences()
    {
        Service old = CreateService("web");
        Service service = old.Clone();
        service.Spec.Replicated.Replicas = 5;
        service.Spec.Task.Container.Image = "nginx:2";
        service.UpdateStatus = new UpdateStatus { State = UpdateState.RollbackStarted };

        DockerEvent e = EventMapping.Describe(new StoreChange(ChangeAction.Update, old, service), now: 0);

        Assert.Equal(("update", 1_795_447_840_000_000_005L), (e.Action, e.TimeNano));
        Assert.Equal(
            ["image.new=nginx:2", "image.old=nginx:1", "name=web", "replicas.new=5", "replicas.old=2", "updatestate.new=rollback_started"],
            GetAttributes(e)
        );
    }

    [Fact]
    public void Describe_ChangedNode_HasTheDifferences()
    {
        var old = new Node
        {
            Id = "n",
            Meta = Written,
            Spec = new NodeSpec(),
            Description = new NodeDescription { Hostname = "node2" },
            Status = new NodeStatus { State = NodeStatus.Types.State.Unknown },
        };
        Node node = old.Clone();
        node.Spec.Availability = NodeSpec.Types.Availability.Drain;
        node.Role = NodeRole.Manager;
        node.Status.State = NodeStatus.Types.State.Ready;

        Assert.Equal(
            [
                "availability.new=drain",
                "availability.old=active",
                "name=node2",
                "role.new=manager",
                "role.old=worker",
                "state.new=ready",
                "state.old=unknown",
            ],
            GetAttributes(EventMapping.Describe(new StoreChange(ChangeAction.Update, old, node), now: 0))
        );
    }

    [Fact]
    public void Describe_RemovedSecret_HasTheCurrentTime()
    {
        var secret = new Secret
        {
            Id = "s",
            Meta = Written,
            Spec = new SecretSpec { Annotations = new Annotations { Name = "key" } },
        };

        DockerEvent e = EventMapping.Describe(new StoreChange(ChangeAction.Remove, secret, null), now: 7_000_000_001);

        Assert.Equal(("secret", "remove", 7L, 7_000_000_001L), (e.Type, e.Action, e.Time, e.TimeNano));
        Assert.Equal(["name=key"], GetAttributes(e));
    }

    private static IEnumerable<string> GetAttributes(DockerEvent e) =>
        e.Actor.Attributes.Select(static a => $"{a.Key}={a.Value}").Order(StringComparer.Ordinal);

    private static Service CreateService(string name) =>
        new()
        {
            Id = "yx1wncblz1wqj5z0dkvkno5pg",
            Meta = Written,
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = name },
                Task = new TaskSpec { Container = new ContainerSpec { Image = "nginx:1" } },
                Replicated = new ReplicatedService { Replicas = 2 },
            },
        };
}
