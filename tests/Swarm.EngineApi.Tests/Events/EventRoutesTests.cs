// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Tests.Forwarding;
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Events;

/// <summary>Reads events from a cluster and a fake engine.</summary>
public sealed class EventRoutesTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private static string Now => UnixTime.Format(UnixTime.GetNow(TimeProvider.System));

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task Events_AfterTheStartOfTheResponse_AreSent()
    {
        EngineApp app = await _kit.StartManagerAsync();

        string filters = Uri.EscapeDataString("""{"type":["secret"]}""");
        using HttpResponseMessage response = await app.OpenAsync("/v1.50/events?filters=" + filters);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Cancellation));
        string id = await CreateSecretAsync(app, "key");
        string? line = await lines.ReadLineAsync(Cancellation);

        Assert.Equal("application/json", response.Content.Headers.ContentType?.ToString());
        Assert.StartsWith(
            $$$"""{"Type":"secret","Action":"create","Actor":{"ID":"{{{id}}}","Attributes":{"name":"key"}},"scope":"swarm","time":""",
            line,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task History_OfClusterAndEngine_IsInTheOrderOfTime()
    {
        await using FakeEngine engine = FakeEngines.Create(static call =>
            call.JsonAsync(
                """
                {"Type":"container","time":9,"timeNano":9000000000000000000}
                {"Type":"image","time":1,"timeNano":1000000000}

                """
            )
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        await app.Node.CreateClusterAsync(Cancellation);
        await CreateSecretAsync(app, "key");

        // The event lags slightly behind the change.
        string[] lines = [];
        await Eventually.TrueAsync("the events contain the secret", async () =>
        {
            lines = (await app.GetAsync($"/events?since=1&until={Now}")).Body.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            return lines.Any(static l => l.Contains("\"secret\"", StringComparison.Ordinal));
        });

        Assert.StartsWith("""{"Type":"image",""", lines[0], StringComparison.Ordinal);
        Assert.StartsWith("""{"Type":"container",""", lines[^1], StringComparison.Ordinal);
        FakeCall request = engine.Calls.Last(static c => c.Path == "/events");
        Assert.StartsWith("filters=&since=1.000000000&until=", request.Query, StringComparison.Ordinal);
    }

    // 'docker network ls' does not show the engine's network.
    [Fact]
    public async Task Events_OfANetworkForTasks_HaveTheNetworkOfTheCluster()
    {
        await using FakeEngine engine = FakeEngines.Create(static call =>
            call.JsonAsync(
                call.Path == "/events"
                    ? """
                    {"Type":"network","Action":"create","Actor":{"ID":"e1","Attributes":{"name":"back","type":"swarm-n1"}},"timeNano":1000000000}
                    {"Type":"network","Action":"connect","Actor":{"ID":"e1","Attributes":{"name":"back","type":"swarm-n1"}},"timeNano":2000000000}

                    """
                    : """{"Id":"e1","Labels":{"swarm.ext.v1.network.id":"c1"}}"""
            )
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        Assert.Equal(
            """{"Type":"network","Action":"connect","Actor":{"ID":"c1","Attributes":{"name":"back","type":"overlay"}},"timeNano":2000000000}""",
            (await app.GetAsync($"/events?since=1&until={Now}")).Body.Trim()
        );
    }

    [Fact]
    public async Task Events_EngineStopsAndReturns_Continue()
    {
        var queries = new ConcurrentQueue<string>();
        await using FakeEngine engine = FakeEngines.Create(async call =>
        {
            // Each response ends as if the engine had stopped, with an incomplete last line.
            queries.Enqueue(call.Query);
            string e = $$"""{"timeNano":{{queries.Count}}999999999999999999}""";
            await call.RawAsync($"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{e}\n{{\"Type\":");
        });
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        using HttpResponseMessage response = await app.OpenAsync("/events");
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Cancellation));

        Assert.Equal("""{"timeNano":1999999999999999999}""", await lines.ReadLineAsync(Cancellation));
        Assert.Equal("""{"timeNano":2999999999999999999}""", await lines.ReadLineAsync(Cancellation));
        Assert.Contains("since=2000000000.000000000", queries.ElementAt(1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Events_ClientVanishes_EngineIsDisconnected()
    {
        var disconnected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using FakeEngine engine = FakeEngines.Create(async call =>
        {
            await call.BeginAsync();
            try
            {
                await call.ReadToEndAsync();
            }
            finally
            {
                disconnected.TrySetResult();
            }
        });
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using (RawClient client = await RawClient.ConnectAsync(app.Address))
        {
            await client.SendAsync("GET /v1.50/events HTTP/1.1\r\nHost: x\r\n\r\n");
            await client.ReadUntilAsync("\r\n\r\n");
        }

        await disconnected.Task.WaitAsync(TestLimits.Hang, Cancellation);
    }

    [Fact]
    public async Task Events_UntilATime_EndByThemselves()
    {
        EngineApp app = await _kit.StartAsync();
        long soon = UnixTime.GetNow(TimeProvider.System) + 200_000_000;

        EngineResponse response = await app.GetAsync($"/events?until={UnixTime.Format(soon)}");

        Assert.Equal((200, ""), (response.Status, response.Body));
    }

    [Fact]
    public async Task Events_WrongTimes_AreRejected()
    {
        EngineApp app = await _kit.StartAsync();

        EngineResponse response = await app.GetAsync("/events?since=2&until=1");

        Assert.Equal((400, "`since` time (2) cannot be after `until` time (1)"), (response.Status, response.Error));
    }

    [Fact]
    public async Task Memory_ForHistoryAndSlowClients_IsLimited()
    {
        EngineApp app = await _kit.StartAsync();
        using var events = new ClusterEvents(new ClusterAccess(app.Node, TimeProvider.System), TimeProvider.System);
        var all = new EventFilter(Filters.None);
        using EventSubscription slow = events.Subscribe(all);

        for (int i = 1; i <= 2 * EventSubscription.MaxWaiting; i++)
        {
            events.Publish(new DockerEvent { TimeNano = i });
        }

        using EventSubscription later = events.Subscribe(all);
        Assert.Equal(EventSubscription.MaxWaiting, slow.Events.Count);
        Assert.Equal(ClusterEvents.MaxHistory, later.History.Count);
        Assert.Equal(2 * EventSubscription.MaxWaiting, later.History[^1].TimeNano);
        Assert.Equal(0, later.Events.Count);
    }

    [Fact]
    public async Task Manager_AfterTheNodeLeftItsCluster_IsNotKept()
    {
        EngineApp app = await _kit.StartManagerAsync();
        using var events = new ClusterEvents(new ClusterAccess(app.Node, TimeProvider.System), TimeProvider.System);
        events.Subscribe(new EventFilter(Filters.None)).Dispose();
        Assert.True(events.HasManager);

        await app.Node.LeaveAsync(force: true);
        events.Subscribe(new EventFilter(Filters.None)).Dispose();

        Assert.False(events.HasManager);
    }

    private static async Task<string> CreateSecretAsync(EngineApp app, string name)
    {
        var spec = new SecretSpec
        {
            Annotations = new Annotations { Name = name },
            Data = Google.Protobuf.ByteString.CopyFromUtf8("data"),
        };
        return (await app.Node.Client.Secrets.CreateAsync(spec, Cancellation)).Id;
    }
}
