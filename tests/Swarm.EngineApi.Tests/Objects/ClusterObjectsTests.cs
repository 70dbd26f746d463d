// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.Store;

namespace Swarm.EngineApi.Tests.Objects;

public sealed class ClusterObjectsTests
{
    private const string Web = "aa11aaaaaaaaaaaaaaaaaaaa1";
    private const string Api = "aa22aaaaaaaaaaaaaaaaaaaa2";

    private static readonly StoreView State = StoreView.FromSnapshot(
        1,
        new StoreSnapshot
        {
            Services = { CreateService(Web, "web"), CreateService(Api, "web-api"), CreateService("bb", "aa11") },
            Nodes = { CreateNode("n1", "node1"), CreateNode("n2", "node2"), CreateNode("n3", "node2") },
            Tasks =
            {
                new ClusterTask
                {
                    Id = "t1",
                    Slot = 1,
                    ServiceAnnotations = new Annotations { Name = "web" },
                },
            },
        }
    );

    [Theory]
    [InlineData(Web, Web)]
    [InlineData("web", Web)]
    [InlineData("aa2", Api)]
    [InlineData("aa11", "bb")]
    public void Find_IdThenNameThenPrefix_GivesTheObject(string reference, string id) =>
        Assert.Equal(id, ClusterObjects.Find<Service>(State, "service", reference).Id);

    [Theory]
    [InlineData("nosuch", 404, "service nosuch not found")]
    [InlineData("Web", 404, "service Web not found")]
    [InlineData("aa", 400, "service aa is ambiguous (2 matches found)")]
    public void Find_NoOrSeveralObjects_IsRejectedWithDockersText(string reference, int status, string text)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => ClusterObjects.Find<Service>(State, "service", reference));

        Assert.Equal((status, text), (error.Status, error.Message));
    }

    [Fact]
    public void Find_TwoNodesWithOneName_IsAmbiguous()
    {
        Assert.Equal("n1", ClusterObjects.Find<Node>(State, "node", "node1").Id);
        Assert.Equal(
            "node node2 is ambiguous (2 matches found)",
            Assert.Throws<EngineApiException>(() => ClusterObjects.Find<Node>(State, "node", "node2")).Message
        );
    }

    [Fact]
    public void Find_CompleteNameOfATask_GivesTheTask()
    {
        Assert.Equal("t1", ClusterObjects.Find<ClusterTask>(State, "task", "web.1.t1").Id);
        Assert.Null(ClusterObjects.TryFind<ClusterTask>(State, "task", "web.2.t1"));
    }

    private static Service CreateService(string id, string name) =>
        new()
        {
            Id = id,
            Spec = new ServiceSpec { Annotations = new Annotations { Name = name } },
        };

    private static Node CreateNode(string id, string name) =>
        new()
        {
            Id = id,
            Description = new NodeDescription { Hostname = name },
        };
}
