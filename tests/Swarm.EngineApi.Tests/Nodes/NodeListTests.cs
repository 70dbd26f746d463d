// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Nodes;

namespace Swarm.EngineApi.Tests.Nodes;

public sealed class NodeListTests
{
    private static readonly Node Worker = new() { Id = "b", Spec = new NodeSpec() };

    [Fact]
    public void Write_SameNodes_ReturnsTheSameBytes()
    {
        var list = new NodeList();

        ReadOnlyMemory<byte> first = list.Write([Worker, CreateManager(isLeader: true)]);
        ReadOnlyMemory<byte> second = list.Write([Worker, CreateManager(isLeader: true)]);

        Assert.Equal(["a", "b"], JsonElement.Parse(first.Span).EnumerateArray().Select(static n => n.GetProperty("ID").GetString()));

        // This compares by reference, not by content.
        Assert.True(first.Equals(second));
    }

    [Fact]
    public void Write_ChangedNodeOrManager_WritesTheListAgain()
    {
        var list = new NodeList();
        list.Write([Worker, CreateManager(isLeader: true)]);

        JsonElement changed = JsonElement.Parse(list.Write([Worker, CreateManager(isLeader: false)]).Span);
        JsonElement alone = JsonElement.Parse(list.Write([Worker]).Span);

        Assert.False(changed[0].GetProperty("ManagerStatus").TryGetProperty("Leader", out _));
        Assert.Equal(1, alone.GetArrayLength());
    }

    // A fresh copy, as in every request.
    private static Node CreateManager(bool isLeader) =>
        new()
        {
            Id = "a",
            Spec = new NodeSpec { DesiredRole = NodeRole.Manager },
            ManagerStatus = new ManagerStatus { Leader = isLeader },
        };
}
