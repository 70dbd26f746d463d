// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Tests.Events;

public sealed class EventFilterTests
{
    [Theory]
    [InlineData("", true)]
    [InlineData("""{"type":{"service":true}}""", true)]
    [InlineData("""{"type":["node","service"]}""", true)]
    [InlineData("""{"type":["node"]}""", false)]
    [InlineData("""{"scope":["swarm"]}""", true)]
    [InlineData("""{"scope":["local"]}""", false)]
    [InlineData("""{"event":["update"],"service":["we"]}""", true)]
    [InlineData("""{"event":["up"]}""", false)]
    [InlineData("""{"event":["up","exec_start"]}""", true)]
    [InlineData("""{"service":["id1"]}""", true)]
    [InlineData("""{"service":["eb"]}""", false)]
    [InlineData("""{"container":["web"]}""", true)]
    [InlineData("""{"container":["other"]}""", false)]
    [InlineData("""{"image":["nginx"]}""", false)]
    [InlineData("""{"label":["name=web"]}""", true)]
    [InlineData("""{"label":["name=web","other"]}""", false)]
    [InlineData("""{"unknown":["x"]}""", true)]
    public void Matches_EventOfAService_IsAsInDocker(string filters, bool expected)
    {
        var e = new DockerEvent
        {
            Type = "service",
            Action = "update",
            Scope = "swarm",
            Actor = new DockerEventActor { Id = "id1abc", Attributes = { ["name"] = "web" } },
        };

        Assert.Equal(expected, new EventFilter(Filters.Parse(filters)).Matches(e));
    }
}
