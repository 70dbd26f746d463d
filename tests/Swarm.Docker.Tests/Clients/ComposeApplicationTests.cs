// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

/// <summary>
/// Deploys a six-service application to two machines with the Docker CLI, using the real nginx, redis and postgres images.
/// </summary>
public sealed class ComposeApplicationTests : IAsyncLifetime
{
    private ApiCluster? _cluster;

    private ApiNode Node => _cluster![1];

    public async ValueTask InitializeAsync()
    {
        _cluster = await ApiCluster.StartAsync(2);
        ToolResult images = await Tool.RunLongProgramAsync(
            Path.Combine(Tool.Root, "eng", "labs", "images.sh"),
            null,
            _cluster[1].Engine.Endpoint.OriginalString,
            _cluster[2].Engine.Endpoint.OriginalString
        );
        Assert.True(images.ExitCode == 0, images.Output + images.Error);
        await _cluster.CreateSwarmAsync();
        await Node.SucceedAsync($"cp -r {Path.Combine(Tool.Root, "tests", "Swarm.Docker.Tests", "Clients", "Application")}/. .");
    }

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }

    [Fact]
    public async Task Application_DeployedUpdatedRolledBackAndRemoved_WorksUntilTheEnd()
    {
        await DeployAsync("1");
        await UntilAsync(1, "version 1, 0 orders");
        await Node.SucceedAsync("curl -sf -d apple http://10.99.0.1:8080/ && curl -sf -d pear http://10.99.0.1:8080/");
        await UntilAsync(2, "version 1, 2 orders");

        await DeployAsync("2");
        await UntilAsync(1, "version 2, 2 orders");

        // The Docker CLI reads the service and then sends its version back. As in Docker Swarm, completing an update changes that version.
        await Eventually.TrueAsync(
            "the update is completed",
            async () => await Node.SucceedAsync("docker service inspect shop_api --format '{{.UpdateStatus.State}}'") == "completed\n",
            async () => (await Node.RunAsync("docker stack ps shop --no-trunc")).Output
        );
        await Node.SucceedAsync("docker service rollback -d shop_api");
        await UntilAsync(2, "version 1, 2 orders");

        // Each deployment runs the job again.
        await Eventually.TrueAsync(
            "the job is completed",
            async () =>
                await Node.SucceedAsync("docker stack services shop --filter name=shop_job --format '{{.Replicas}}'")
                == "0/1 (1/1 completed)\n",
            async () => (await Node.RunAsync("docker stack ps shop --no-trunc")).Output
        );

        await Node.SucceedAsync("docker stack rm shop");
        string left = await Node.SucceedAsync(
            """
            docker stack ls --format '{{.Name}}'
            docker secret ls -q
            docker config ls -q
            docker network ls -q --filter label=com.docker.stack.namespace=shop
            """
        );
        Assert.Equal("", left);
        await Eventually.TrueAsync("the containers are removed", async () =>
            (await Node.SucceedAsync("docker ps -aq") + await _cluster![2].SucceedAsync("docker ps -aq")).Length == 0
        );
    }

    private Task<string> DeployAsync(string version) =>
        Node.SucceedAsync("docker stack deploy --resolve-image never -c compose.yml shop", ("VERSION", version));

    // Every machine serves the published port. Both versions can respond during an update, so require the page several times.
    private async Task UntilAsync(int machine, string page)
    {
        string last = "";
        await Eventually.TrueAsync(
            $"machine {machine} shows '{page}'",
            async () =>
            {
                string script = $"for i in 1 2 3 4; do curl -s --max-time 30 http://10.99.0.{machine}:8080/; done";
                last = (await _cluster![machine].RunAsync(script)).Output;
                return last == string.Concat(Enumerable.Repeat(page + "\n", 4));
            },
            async () => last + (await Node.RunAsync("docker stack ps shop --no-trunc")).Output + Node.Log
        );
    }
}
