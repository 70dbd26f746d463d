// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests;

public sealed class ManagerRoutesTests
{
    [Fact]
    public async Task Request_NodeWithoutACluster_IsRejectedWithDockersText()
    {
        await using var kit = new EngineKit();
        EngineApp app = await kit.StartAsync();

        foreach (
            (string method, string path, string? body) in ((string, string, string?)[])
                [
                    ("GET", "/nodes", null),
                    ("GET", "/nodes/x", null),
                    ("POST", "/nodes/x/update?version=1", """{"Role":"worker","Availability":"active"}"""),
                    ("DELETE", "/nodes/x", null),
                    ("GET", "/services", null),
                    ("GET", "/services/x", null),
                    ("POST", "/services/create", """{"TaskTemplate":{"ContainerSpec":{"Image":"a"}}}"""),
                    ("POST", "/services/x/update?version=1", """{"TaskTemplate":{"ContainerSpec":{"Image":"a"}}}"""),
                    ("DELETE", "/services/x", null),
                    ("GET", "/tasks", null),
                    ("GET", "/tasks/x", null),
                    ("GET", "/secrets", null),
                    ("GET", "/secrets/x", null),
                    ("POST", "/secrets/create", "{}"),
                    ("POST", "/secrets/x/update?version=1", "{}"),
                    ("DELETE", "/secrets/x", null),
                    ("GET", "/configs", null),
                    ("GET", "/configs/x", null),
                    ("POST", "/configs/create", "{}"),
                    ("POST", "/configs/x/update?version=1", "{}"),
                    ("DELETE", "/configs/x", null),
                    ("GET", "/networks/x?scope=swarm", null),
                ]
        )
        {
            EngineResponse response = await app.SendAsync(new HttpMethod(method), path, body);

            Assert.Equal((method, path, 503, NodeStates.NoSwarm), (method, path, response.Status, response.Error));
        }
    }
}
