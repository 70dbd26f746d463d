// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Tests;

internal static class RuntimeTestTasks
{
    public static ClusterTask InProcess(string work, string id = "t1", params string[] args) =>
        new()
        {
            Id = id,
            ServiceId = "s1",
            Slot = 3,
            NodeId = "n1",
            ServiceAnnotations = new Annotations { Name = "web" },
            Spec = new TaskSpec
            {
                Generic = InProcessExecutor.Pack(
                    new InProcessSpec
                    {
                        Name = work,
                        Args = { args },
                        Settings = { ["colour"] = "blue" },
                    }
                ),
            },
        };

    public static ClusterTask WithPayload(string kind, Any? payload) =>
        new()
        {
            Id = "t1",
            Spec = new TaskSpec
            {
                Generic = new GenericRuntimeSpec { Kind = kind, Payload = payload },
            },
        };
}
