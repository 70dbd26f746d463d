// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent.Assignments;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tests.Assignments;

/// <summary>Tests task-specific secrets.</summary>
public sealed class TaskDependenciesTests
{
    [Fact]
    public void GetSecret_WithDataForTheTask_PrefersIt()
    {
        var node = new NodeDependencies(ITaskNetworks.None, static _ => null);
        node.Put(Secret("s1", "for all"));
        node.Put(Secret("s1.t1", "for t1"));

        Assert.Equal(("s1", "for t1"), Read(node, "t1"));
        Assert.Equal(("s1", "for all"), Read(node, "t2"));
        Assert.Null(new TaskDependencies(node, "t1").GetSecret("s2"));
    }

    private static (string Id, string Data) Read(NodeDependencies node, string taskId)
    {
        Secret secret = new TaskDependencies(node, taskId).GetSecret("s1")!;
        return (secret.Id, secret.Spec.Data.ToStringUtf8());
    }

    private static Secret Secret(string id, string data) =>
        new()
        {
            Id = id,
            Spec = new SecretSpec { Data = ByteString.CopyFromUtf8(data) },
        };
}
