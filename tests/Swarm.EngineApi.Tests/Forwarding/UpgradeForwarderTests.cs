// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>Sends upgraded connections through the API to a fake engine.</summary>
public sealed class UpgradeForwarderTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    // The same bytes as 'echo hi | docker exec -i C cat'.
    [Fact]
    public async Task Exec_ClientEndsItsInput_ReceivesTheOutputAfterwards()
    {
        await using FakeEngine engine = FakeEngines.Create(static async call =>
        {
            await call.RawAsync(FakeEngines.Upgraded);
            string input = await call.ReadToEndAsync();
            await call.RawAsync($"{call.Version} {call.Path} {call.Body} {input}");
        });
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using RawClient client = await RawClient.ConnectAsync(app.Address);

        await client.SendUpgradeAsync("/v1.50/exec/1/start", """{"Tty":false}""");
        string head = await client.ReadUntilAsync("\r\n\r\n");
        await client.SendAsync("hi\n");
        client.EndInput();

        Assert.Equal("v1.41 /exec/1/start {\"Tty\":false} hi\n", await client.ReadToEndAsync());
        Assert.StartsWith("HTTP/1.1 101 ", head, StringComparison.Ordinal);
        Assert.Contains("\r\nUpgrade: tcp\r\n", head, StringComparison.Ordinal);
        Assert.Contains("\r\nContent-Type: application/vnd.docker.raw-stream\r\n", head, StringComparison.Ordinal);
        Assert.DoesNotContain("Transfer-Encoding", head, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Exec_WithoutInput_ReceivesLateOutput()
    {
        var inputEnded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using FakeEngine engine = FakeEngines.Create(async call =>
        {
            await call.RawAsync(FakeEngines.Upgraded + "first ");
            await call.ReadToEndAsync();
            inputEnded.SetResult();
            await call.RawAsync("second ");
            await call.RawAsync("third");
        });
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using RawClient client = await RawClient.ConnectAsync(app.Address);

        await client.SendUpgradeAsync("/exec/1/start", "{}");
        await client.ReadUntilAsync("first ");
        client.EndInput();
        await inputEnded.Task.WaitAsync(TestLimits.Hang);

        Assert.Equal("second third", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Session_BothSidesSend_UntilTheEngineEnds()
    {
        await using FakeEngine engine = FakeEngines.Create(static async call =>
        {
            await call.RawAsync(FakeEngines.Upgraded.Replace("tcp", call.Headers["Upgrade"], StringComparison.Ordinal));
            await call.RawAsync("question?");
            Assert.Equal("answer!", await call.ReadTextAsync("answer!".Length));
            await call.RawAsync("done");
        });
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using RawClient client = await RawClient.ConnectAsync(app.Address);

        // Some clients send another request on the same connection first.
        await client.SendAsync("GET /_ping HTTP/1.1\r\nHost: x\r\n\r\n");
        await client.ReadUntilAsync("\r\n\r\nOK");
        await client.SendUpgradeAsync("/session", protocol: "h2c");
        Assert.Contains("\r\nUpgrade: h2c\r\n", await client.ReadUntilAsync("question?"), StringComparison.Ordinal);
        await client.SendAsync("answer!");

        Assert.Equal("done", await client.ReadToEndAsync());
    }

    // 'docker build' sends one header per session service, and its directory name. Other requests have no such headers, but they take a
    // different forwarding path.
    [Theory]
    [InlineData("Connection: Upgrade\r\nUpgrade: h2c\r\n")]
    [InlineData("")]
    public async Task Request_WithRepeatedHeaders_ReachesTheEngineUnchanged(string upgrade)
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.JsonAsync("{}"));
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using RawClient client = await RawClient.ConnectAsync(app.Address);

        await client.SendAsync(
            $"POST /session HTTP/1.1\r\nHost: x\r\n{upgrade}X-Docker-Expose-Session-Name: caf\u00e9\r\n"
                + "X-Docker-Expose-Session-Grpc-Method: /moby.filesync.v1.FileSync/DiffCopy\r\n"
                + "X-Docker-Expose-Session-Grpc-Method: /moby.filesync.v1.Auth/Credentials\r\nContent-Length: 0\r\n\r\n"
        );
        await client.ReadUntilAsync("{}");

        FakeCall call = engine.Calls.Single(static c => c.Path == "/session");
        Assert.Equal(
            "/moby.filesync.v1.FileSync/DiffCopy\n/moby.filesync.v1.Auth/Credentials",
            call.Headers["X-Docker-Expose-Session-Grpc-Method"]
        );
        Assert.Equal("caf\u00e9"u8.ToArray(), call.Headers["X-Docker-Expose-Session-Name"].Select(static c => (byte)c));
    }

    [Fact]
    public async Task Exec_EngineRejectsIt_ClientReceivesTheError()
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.RejectAsync(404, "No such exec instance: 1"));
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using RawClient client = await RawClient.ConnectAsync(app.Address);

        await client.SendUpgradeAsync("/exec/1/start", "{}");
        string response = await client.ReadToEndAsync();

        Assert.StartsWith("HTTP/1.1 404 ", response, StringComparison.Ordinal);
        Assert.EndsWith("""{"message":"No such exec instance: 1"}""", response, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Attach_ClientDisconnects_EngineIsDisconnected()
    {
        var disconnected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using FakeEngine engine = FakeEngines.Create(async call =>
        {
            await call.RawAsync(FakeEngines.Upgraded);
            await call.ReadToEndAsync();
            try
            {
                // A container that never stops writing.
                while (true)
                {
                    await call.RawAsync(new string('x', 10_000));
                }
            }
            catch (IOException)
            {
                disconnected.SetResult();
            }
        });
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using (RawClient client = await RawClient.ConnectAsync(app.Address))
        {
            await client.SendUpgradeAsync("/containers/1/attach?stream=1&stdin=1&stdout=1");
            await client.ReadUntilAsync("\r\n\r\n");
        }

        await disconnected.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Exec_EngineIsStopped_ClientReceivesTheReason()
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.HangAsync());
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        await engine.CloseAsync();
        using RawClient client = await RawClient.ConnectAsync(app.Address);

        await client.SendUpgradeAsync("/exec/1/start", "{}");

        Assert.StartsWith("HTTP/1.1 503 ", await client.ReadUntilAsync("\r\n"), StringComparison.Ordinal);
        Assert.Contains(engine.ClosedReason, await client.ReadUntilAsync("}"), StringComparison.Ordinal);
    }
}
