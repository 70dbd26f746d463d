// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Tasks;

/// <summary>The node doesn't run containers, so the tasks stay pending.</summary>
public sealed class TaskRoutesTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new();

    private EngineApp App => _cluster.App;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task List_UpToDate_ContainsOnlyTasksWithTheCurrentSpec()
    {
        string id = await CreateServiceAsync("fresh", replicas: 2);
        string filters = $$"""{"service":{"{{id}}":true},"_up-to-date":{"true":true} }""";
        string[] before = await ListAsync(filters);
        ulong version = (await App.GetAsync($"/services/{id}")).Json.GetProperty("Version").GetProperty("Index").GetUInt64();

        EngineResponse updated = await App.PostAsync(
            FormattableString.Invariant($"/services/{id}/update?version={version}"),
            CreateSpec("fresh", "nginx:2", replicas: 2)
        );

        Assert.Equal((200, 2), (updated.Status, before.Length));
        Assert.Empty((await ListAsync(filters)).Intersect(before));
    }

    [Fact]
    public async Task Get_ByIdNameAndPrefix_ReturnsTheTask()
    {
        string service = await CreateServiceAsync("found", replicas: 1);
        string id = Assert.Single(await ListAsync("""{"service":["found"]}"""));

        foreach (string reference in (string[])[id, id[..12], $"found.1.{id}"])
        {
            JsonElement task = (await App.GetAsync($"/tasks/{reference}")).Json;
            Assert.Equal(
                (id, service, "running"),
                (
                    task.GetProperty("ID").GetString(),
                    task.GetProperty("ServiceID").GetString(),
                    task.GetProperty("DesiredState").GetString()
                )
            );
        }
    }

    [Fact]
    public async Task List_Filters_SelectTasks()
    {
        await CreateServiceAsync("picked", replicas: 1);

        Assert.Single(await ListAsync("""{"label":["tier=picked"]}"""));
        Assert.Single(await ListAsync("""{"name":["picked.1"]}"""));
        Assert.Single(await ListAsync("""{"service":["picked"],"desired-state":["running","shutdown"]}"""));
        Assert.Empty(await ListAsync("""{"service":["picked"],"desired-state":["shutdown"]}"""));
        Assert.Empty(await ListAsync("""{"service":["picked"],"node":["node1"]}"""));
        Assert.Empty(await ListAsync("""{"service":["picked"],"runtime":["process"]}"""));
    }

    [Theory]
    [InlineData("""{"desired-state":["bogus"]}""", 500, "Invalid desired-state filter: 'bogus'")]
    [InlineData("""{"service":["nosuch"]}""", 404, "service nosuch not found")]
    [InlineData("""{"node":["nosuch"]}""", 404, "node nosuch not found")]
    [InlineData("""{"bogus":["x"]}""", 400, "invalid filter 'bogus'")]
    public async Task List_InvalidFilter_HasDockersError(string filters, int status, string text)
    {
        EngineResponse response = await App.GetAsync("/tasks" + EngineCluster.Filters(filters));

        Assert.Equal((status, text), (response.Status, response.Error));
    }

    [Fact]
    public async Task Get_UnknownTask_HasDockersError()
    {
        EngineResponse response = await App.GetAsync("/tasks/nosuch");

        Assert.Equal((404, "task nosuch not found"), (response.Status, response.Error));
    }

    // Otherwise 'docker stack rm --detach=false' waits until the node returns.
    [Fact]
    public async Task List_TaskOfARemovedServiceOnANodeThatIsDown_IsLeftOut()
    {
        await using var kit = new EngineKit();
        EngineApp app = await kit.StartManagerAsync();
        await app.Node.Manager!.Writer.SubmitAsync("state", static tx =>
        {
            foreach (NodeStatus.Types.State state in (NodeStatus.Types.State[])[NodeStatus.Types.State.Down, NodeStatus.Types.State.Ready])
            {
                tx.Create(
                    new Node
                    {
                        Id = $"{state}",
                        Spec = new NodeSpec(),
                        Status = new NodeStatus { State = state },
                    }
                );
                tx.Create(
                    new ClusterTask
                    {
                        Id = $"on-{state}",
                        NodeId = $"{state}",
                        ServiceId = "removed",
                        Spec = new TaskSpec { Container = new ContainerSpec() },
                        DesiredState = TaskState.Remove,
                        Status = new ClusterTaskStatus { State = TaskState.Running },
                    }
                );
            }
        });

        Assert.Equal(
            ["on-Ready"],
            (await app.GetAsync("/tasks")).Json.EnumerateArray().Select(static t => t.GetProperty("ID").GetString())
        );
    }

    private static string CreateSpec(string name, string image, int replicas) =>
        $$"""
            {"Name":"{{name}}","Labels":{"tier":"{{name}}"},"TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} },
            "Mode":{"Replicated":{"Replicas":{{replicas}}} } }
            """;

    private async Task<string> CreateServiceAsync(string name, int replicas)
    {
        EngineResponse created = await App.PostAsync("/services/create", CreateSpec(name, "nginx:1", replicas));
        string id = created.Json.GetProperty("ID").GetString()!;
        await EngineCluster.WaitAsync(App, s => s.TasksByService(id).Count() == replicas);
        return id;
    }

    private async Task<string[]> ListAsync(string filters)
    {
        EngineResponse response = await App.GetAsync("/tasks" + EngineCluster.Filters(filters));
        return [.. response.Json.EnumerateArray().Select(static t => t.GetProperty("ID").GetString()!)];
    }
}
