// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class NodeNameTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Template_NodeHostname_IsTheNameInTheCluster()
    {
        await using var fake = new FakeEngine(static async call =>
        {
            switch (call.Path)
            {
                case "/events":
                    await call.BeginAsync();
                    await call.HangAsync();
                    break;
                case "/info":
                    await call.JsonAsync("""{"Name":"machine","Architecture":"x86_64"}""");
                    break;
                case "/containers/create":
                    await call.JsonAsync("""{"Id":"c1"}""", 201);
                    break;
                case "/containers/json":
                    await call.JsonAsync("[]");
                    break;
                case var path when path.StartsWith("/images/", StringComparison.Ordinal):
                    await call.JsonAsync("""{"Os":"linux"}""");
                    break;
                default:
                    await call.RejectAsync(404, "No such container");
                    break;
            }
        });
        await using var executor = new DockerExecutor(fake.Options());
        await executor.DescribeAsync(Cancel);
        await executor.ConfigureAsync(
            new Node
            {
                Id = "node",
                Description = new NodeDescription { Hostname = "named" },
            },
            Cancel
        );
        await using ITaskController controller = OneContainer.ControllerOf(
            executor,
            OneContainer.Task(static s => s.Env.Add("WHERE={{.Node.Hostname}} {{.Node.Platform.Architecture}}"))
        );

        await controller.PrepareAsync(Cancel);

        Assert.Contains(
            "\"WHERE=named x86_64\"",
            Assert.Single(fake.Calls, static call => call.Path == "/containers/create").Body,
            StringComparison.Ordinal
        );
    }
}
