// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>Sends ordinary requests through the API to a fake engine.</summary>
public sealed class DockerEngineTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Theory]
    [InlineData("/v1.50/containers/json?all=1&x=a%2Fb", "v1.41 /containers/json all=1&x=a/b")]
    [InlineData("/v1.30/containers/a%20b/json", "v1.30 /containers/a%20b/json ")]
    [InlineData("/images/library/nginx:1/json", "v1.41 /images/library/nginx:1/json ")]
    public async Task Request_NewerThanTheEngine_HasTheVersionOfTheEngine(string path, string expected)
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.JsonAsync($"\"{call.Version} {call.Path} {call.Query}\""));
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        EngineResponse response = await app.GetAsync(path);

        Assert.Equal((200, $"\"{expected}\""), (response.Status, response.Body));
    }

    [Fact]
    public async Task Response_OfTheEngine_HasTheHeadersOfThisApi()
    {
        await using FakeEngine engine = FakeEngines.Create(static call =>
            call.RawAsync(
                "HTTP/1.1 201 Created\r\nApi-Version: 1.41\r\nServer: Docker/20.10 (linux)\r\nX-Docker-Container-Path-Stat: abc\r\n"
                    + "Connection: close\r\nContent-Length: 2\r\n\r\n{}"
            )
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        EngineResponse response = await app.PostAsync("/containers/create?name=a", """{"Image":"nginx"}""");

        Assert.Equal((201, "{}"), (response.Status, response.Body));
        Assert.Equal("1.51", response.Headers["Api-Version"]);
        Assert.DoesNotContain("20.10", response.Headers["Server"], StringComparison.Ordinal);
        Assert.Equal("abc", response.Headers["X-Docker-Container-Path-Stat"]);
        Assert.Equal("""{"Image":"nginx"}""", engine.Calls.Single(static c => c.Method == "POST").Body);
    }

    // Task containers are created through the client API, so the engine doesn't know that they belong to tasks.
    [Theory]
    [InlineData("true", "", "t1 t2", """all=0&size=0&filters={"status":["running"]}""")]
    [InlineData("false", "&limit=1&size=1", "c1", """all=1&size=1&filters={"status":["running"]}""")]
    public async Task Containers_OfTasks_AreSelectedByTheirLabel(string isTask, string more, string ids, string query)
    {
        await using FakeEngine engine = FakeEngines.Create(static call =>
            call.JsonAsync(
                """
                [{"Id":"t1","Labels":{"com.docker.swarm.task.id":"1"}},{"Id":"c1","Labels":{}},{"Id":"c2","Labels":null},
                {"Id":"t2","Labels":{"com.docker.swarm.task.id":"2"}}]
                """
            )
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        string filters = Uri.EscapeDataString($$"""{"is-task":["{{isTask}}"],"status":["running"]}""");
        EngineResponse response = await app.GetAsync($"/v1.50/containers/json?filters={filters}{more}");

        Assert.Equal(ids, string.Join(' ', response.Json.EnumerateArray().Select(static c => c.GetProperty("Id").GetString())));
        Assert.Equal(query, engine.Calls.Single(static c => c.Path == "/containers/json").Query);
    }

    // 'docker run' waits for these headers before it starts the container.
    [Fact]
    public async Task Response_WithoutABodyYet_SendsItsHeaders()
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using FakeEngine engine = FakeEngines.Create(async call =>
        {
            await call.BeginAsync();
            await started.Task;
            await call.ChunkAsync("""{"StatusCode":0}""");
            await call.EndAsync();
        });
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using var http = new HttpClient { Timeout = TestLimits.Hang };
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(app.Address, "/containers/a/wait?condition=next-exit"));

        using HttpResponseMessage response = await http.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            TestContext.Current.CancellationToken
        );
        started.SetResult();

        Assert.Equal("""{"StatusCode":0}""", await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Volume_ThatNobodyHas_HasTheErrorOfTheClusterOnAManager()
    {
        await using FakeEngine engine = FakeEngines.Create(static call =>
            call.RawAsync(
                "HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 37\r\n\r\n{\"message\":\"get cv1: no such volume\"}"
            )
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        EngineResponse idle = await app.GetAsync("/volumes/cv1");
        await app.Node.CreateClusterAsync(TestContext.Current.CancellationToken);
        EngineResponse manager = await app.GetAsync("/volumes/cv1");

        Assert.Equal((404, "get cv1: no such volume"), (idle.Status, idle.Error));
        Assert.Equal((404, "volume cv1 not found"), (manager.Status, manager.Error));
    }

    [Fact]
    public async Task Engine_StopsAndReturns_RequestsFailWithTheReasonOnlyInBetween()
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.JsonAsync("[]"));
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        await app.Node.CreateClusterAsync(TestContext.Current.CancellationToken);
        Assert.Equal(200, (await app.GetAsync("/containers/json")).Status);

        await engine.CloseAsync();
        EngineResponse rejected = await app.GetAsync("/containers/json");
        EngineResponse swarm = await app.GetAsync("/services");
        engine.Open();
        EngineResponse accepted = await app.GetAsync("/containers/json");

        Assert.Equal(503, rejected.Status);
        Assert.StartsWith(
            $"the Docker Engine at {engine.Endpoint} cannot be reached: {engine.ClosedReason}.",
            rejected.Error,
            StringComparison.Ordinal
        );
        Assert.Equal((200, 200), (swarm.Status, accepted.Status));
    }

    [Fact]
    public async Task Engine_Hangs_OnlyTheFirstRequestWaits()
    {
        var hangs = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var continues = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var engine = new FakeEngine(async call =>
        {
            if (call.Path != "/_ping")
            {
                await call.JsonAsync("[]");
                return;
            }

            hangs.TrySetResult();
            await continues.Task;
            await FakeEngines.PingAsync(call);
        });
        var clock = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        EngineApp app = await FakeEngines.StartAsync(_kit, engine, clock);

        Task<EngineResponse> first = app.GetAsync("/containers/json");
        await hangs.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        clock.Advance(EngineLink.ResponseTimeout);
        EngineResponse[] rejected = [await first, await app.GetAsync("/containers/json")];
        Assert.All(rejected, static response =>
        {
            Assert.Equal(503, response.Status);
            Assert.Contains("is not responding. Swarm commands still work.", response.Error, StringComparison.Ordinal);
        });

        // The late response to the first health check clears the error.
        continues.SetResult();
        while ((await app.GetAsync("/containers/json")).Status != 200) { }
    }

    [Fact]
    public async Task Engine_IsThisApi_RequestsFailWithTheReason()
    {
        await using var engine = new FakeEngine(static call =>
            call.RawAsync(
                $"HTTP/1.1 200 OK\r\n{EngineLink.IdentityHeader}: {EngineLink.Identity}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
            )
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        EngineResponse response = await app.GetAsync("/containers/json");

        Assert.Equal(503, response.Status);
        Assert.Contains("points back to this API", response.Error, StringComparison.Ordinal);
        Assert.Equal(EngineLink.Identity, (await app.GetAsync("/_ping")).Headers[EngineLink.IdentityHeader]);
    }
}
