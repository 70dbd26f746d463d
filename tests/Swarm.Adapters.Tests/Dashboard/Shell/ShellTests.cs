// SPDX-License-Identifier: Apache-2.0
using System.Net.WebSockets;
using System.Text;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Shell;

public sealed class ShellTests : IAsyncLifetime
{
    private readonly FakeTasks _tasks = new();
    private DashboardApp _app = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _app = await DashboardApp.StartAsync(_tasks.Client);

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        await _tasks.DisposeAsync();
    }

    [Fact]
    public async Task Shell_CarriesInputOutputAndTheExitCode()
    {
        using ClientWebSocket socket = await _app.ConnectAsync("api/tasks/t1/shell?columns=120&rows=40", ("User", "ana"));
        await SendAsync(socket, "hello", WebSocketMessageType.Binary);
        Assert.Equal((WebSocketMessageType.Binary, "hello"), await ReceiveAsync(socket));
        await SendAsync(socket, """{"columns":100,"rows":30}""", WebSocketMessageType.Text);
        Assert.Equal((WebSocketMessageType.Binary, "100x30"), await ReceiveAsync(socket));
        await SendAsync(socket, "exit 3", WebSocketMessageType.Binary);

        Assert.Equal((WebSocketMessageType.Text, """{"exitCode":3}"""), await ReceiveAsync(socket));
        Assert.Equal((WebSocketMessageType.Close, ""), await ReceiveAsync(socket));
        Assert.Equal(("t1", 120U, 40U), (_tasks.Started!.TaskId, _tasks.Started.TerminalSize.Columns, _tasks.Started.TerminalSize.Rows));
        Assert.Equal(["/bin/sh", "-c"], _tasks.Started.Command.Take(2));
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, Cancellation);
    }

    [Fact]
    public async Task Command_IsRunByTheShell()
    {
        using ClientWebSocket socket = await _app.ConnectAsync("api/tasks/t1/shell?command=ls%20-l", ("User", "ana"));
        await SendAsync(socket, "x", WebSocketMessageType.Binary);
        await ReceiveAsync(socket);

        Assert.Equal(["/bin/sh", "-c", "ls -l"], _tasks.Started!.Command);
    }

    [Fact]
    public async Task ClosedPage_EndsTheProgram()
    {
        using (ClientWebSocket socket = await _app.ConnectAsync("api/tasks/t1/shell", ("User", "ana")))
        {
            await SendAsync(socket, "x", WebSocketMessageType.Binary);
            await ReceiveAsync(socket);
        }

        await _tasks.Ended.WaitAsync(TestLimits.Hang, Cancellation);
    }

    [Theory]
    [InlineData("api/tasks/stopped/shell", "x", "the task does not run")]
    [InlineData("api/tasks/t1/shell", """{"columns":0,"rows":1}""", "terminal columns and rows must be from 1 to 1000")]
    [InlineData("api/tasks/t1/shell", "no json", "the page sent an invalid message")]
    public async Task Error_ReachesThePage(string path, string text, string error)
    {
        using ClientWebSocket socket = await _app.ConnectAsync(path, ("User", "ana"));
        await SendAsync(socket, text, WebSocketMessageType.Text);

        (WebSocketMessageType type, string message) = await ReceiveAsync(socket);

        Assert.Equal(WebSocketMessageType.Text, type);
        Assert.Contains(error, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bob", "")]
    [InlineData("ana", "https://other.example")]
    public async Task Reader_OrAnotherSite_CannotOpenAShell(string user, string origin)
    {
        (string, string)[] headers = origin.Length > 0 ? [("User", user), ("Origin", origin)] : [("User", user)];

        await Assert.ThrowsAsync<WebSocketException>(() => _app.ConnectAsync("api/tasks/t1/shell", headers));

        Assert.Null(_tasks.Started);
    }

    [Fact]
    public async Task Request_WithoutAWebSocket_HasAnError()
    {
        ApiResult result = await _app.GetAsync("api/tasks/t1/shell");

        Assert.Equal(400, result.Status);
        MessageAssert.Mentions(result.Error, "WebSocket");
    }

    private static Task SendAsync(ClientWebSocket socket, string text, WebSocketMessageType type) =>
        socket.SendAsync(Encoding.UTF8.GetBytes(text), type, endOfMessage: true, Cancellation);

    private static async Task<(WebSocketMessageType Type, string Text)> ReceiveAsync(ClientWebSocket socket)
    {
        byte[] buffer = new byte[4096];
        WebSocketReceiveResult result = await socket.ReceiveAsync(buffer, Cancellation);
        return (result.MessageType, Encoding.UTF8.GetString(buffer, 0, result.Count));
    }
}
