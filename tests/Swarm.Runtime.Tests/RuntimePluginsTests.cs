// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Tests;

public sealed class RuntimePluginsTests
{
    [Fact]
    public void NameOf_EachRuntime_NamesItsExecutor()
    {
        Assert.Equal("docker", RuntimePlugins.NameOf(new ClusterTask { Spec = new TaskSpec { Container = new ContainerSpec() } }));
        Assert.Equal("process", RuntimePlugins.NameOf(RuntimeTestTasks.WithPayload("process", null)));
        Assert.Equal("", RuntimePlugins.NameOf(new ClusterTask()));
    }
}
