// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;

namespace Swarm.Adapters.Tests;

/// <summary>Tests the backplane with real clients. Host 0 sends, and each test runs with clients on that host and on the other.</summary>
[Level(TestLevel.Smoke)]
public sealed class SignalRTests(ChatHosts hosts) : IClassFixture<ChatHosts>, IAsyncLifetime
{
    private IHubClients Clients => hosts.Hub(0).Clients;

    private IGroupManager Groups => hosts.Hub(0).Groups;

    // Messages from an earlier test may still be in flight to host 1, where they would reach this test's clients.
    public async ValueTask InitializeAsync()
    {
        await using ChatClient client = await hosts.ConnectAsync(1);
        await Clients.Client(client.Id).SendAsync("say", "barrier");
        await Clients.Client(client.Id).SendAsync("say", "end");
        string received;
        do
        {
            received = await client.ReadAsync();
        } while (!received.EndsWith("barrier", StringComparison.Ordinal));
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task EachKindOfTarget_ReachesOnlyItsClients_Once_InBothProtocols(int host)
    {
        await using ChatClient ann = await hosts.ConnectAsync(host, "ann");
        await using ChatClient phone = await hosts.ConnectAsync(1, "ann", usesMessagePack: true);
        await using ChatClient bob = await hosts.ConnectAsync(host, "bob");
        await Groups.AddToGroupAsync(ann.Id, "red");
        await Groups.AddToGroupAsync(ann.Id, "red");
        await Groups.AddToGroupAsync(bob.Id, "red");
        await Groups.AddToGroupAsync(phone.Id, "blue");

        await Clients.All.SendAsync("say", "all");
        await Clients.AllExcept([ann.Id]).SendAsync("say", "others");
        await Clients.Client(bob.Id).SendAsync("say", "one");
        await Clients.Clients([ann.Id, phone.Id, "unknown"]).SendAsync("say", "some");
        await Clients.Group("red").SendAsync("say", "red");
        await Clients.Group("RED").SendAsync("say", "nobody");
        await Clients.GroupExcept("red", [bob.Id]).SendAsync("say", "rest");
        await Clients.Groups(["blue", "green"]).SendAsync("say", "groups");
        await Clients.User("ann").SendAsync("say", "ann");
        await Clients.Users(["bob", null!]).SendAsync("say", "users");
        await Clients.All.SendAsync("say", "end");

        Assert.Equal("all some red rest ann", await ann.ReadAsync());
        Assert.Equal("all others some groups ann", await phone.ReadAsync());
        Assert.Equal("all others one red users", await bob.ReadAsync());
    }

    // SignalR#4400, #3037
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task ClientsLeave_TheOthersOfTheirGroupAndUserStay(int host)
    {
        await using ChatClient stays = await hosts.ConnectAsync(host, "cat");
        await using ChatClient removed = await hosts.ConnectAsync(host);
        await using (ChatClient gone = await hosts.ConnectAsync(host, "cat"))
        {
            await Task.WhenAll(((ChatClient[])[stays, removed, gone]).Select(client => Groups.AddToGroupAsync(client.Id, "team")));
        }

        await Groups.RemoveFromGroupAsync(removed.Id, "team");
        await Groups.RemoveFromGroupAsync(stays.Id, "never");
        await Clients.Group("team").SendAsync("say", "team");
        await Clients.User("cat").SendAsync("say", "cat");
        await Clients.All.SendAsync("say", "end");

        Assert.Equal(("team cat", ""), (await stays.ReadAsync(), await removed.ReadAsync()));
    }

    // SignalR#4549, #3837
    [Fact]
    public async Task UnknownConnection_IsNoErrorForGroups_ButForAResult()
    {
        Task change = Groups.AddToGroupAsync("unknown", "red");

        IOException error = await Assert.ThrowsAsync<IOException>(() => Clients.Client("unknown").InvokeAsync<int>("ask", default));

        await change;
        MessageAssert.Mentions(error.Message, "'unknown'", "does not exist");
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(1, true)]
    public async Task Client_ReturnsResults_Errors_AndWrongTypes(int host, bool usesMessagePack)
    {
        await using ChatClient client = await hosts.ConnectAsync(host, usesMessagePack: usesMessagePack);
        client.Connection.On<int, int>("double", static number => number > 0 ? 2 * number : throw new IOException("too small"));
        client.Connection.On("text", static () => "no number");

        int[] results = await Task.WhenAll(
            Enumerable.Range(1, 4).Select(i => hosts.Hub(i % 2).Clients.Client(client.Id).InvokeAsync<int>("double", i, default))
        );

        Assert.Equal([2, 4, 6, 8], results);
        Assert.Equal("too small", (await FailsAsync("double", 0)).Message);
        Assert.StartsWith("Error trying to deserialize result to Int32.", (await FailsAsync("text")).Message, StringComparison.Ordinal);

        Task<HubException> FailsAsync(string method, params object[] arguments) =>
            Assert.ThrowsAsync<HubException>(() => Clients.Client(client.Id).InvokeCoreAsync<int>(method, arguments, default));
    }

    [Theory]
    [InlineData(0, true, "Invocation canceled by the server.")]
    [InlineData(1, true, "Invocation canceled by the server.")]
    [InlineData(0, false, "disconnected.")]
    [InlineData(1, false, "disconnected.")]
    public async Task WaitForAResult_EndsWithItsToken_OrWithTheConnection(int host, bool cancels, string error)
    {
        using var cancellation = new CancellationTokenSource();
        var asked = new TaskCompletionSource();
        var never = new TaskCompletionSource<int>();
        await using ChatClient client = await hosts.ConnectAsync(host);
        client.Connection.On("ask", () => asked.TrySetResult() ? never.Task : Task.FromResult(0));
        Task<int> result = Clients.Client(client.Id).InvokeAsync<int>("ask", cancellation.Token);
        await asked.Task;

        await (cancels ? cancellation.CancelAsync() : client.Connection.StopAsync());

        Assert.EndsWith(error, (await Assert.ThrowsAnyAsync<Exception>(() => result)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task MessageIsTooLarge_NobodyGetsIt()
    {
        await using ChatClient client = await hosts.ConnectAsync(0);

        await Assert.ThrowsAsync<ArgumentException>(() => Clients.All.SendAsync("say", new string('x', 1 << 20)));

        await Clients.All.SendAsync("say", "end");
        Assert.Equal("", await client.ReadAsync());
    }

    // SignalR#4048
    [Fact]
    public async Task ClientThatDoesNotRead_DelaysNoOther()
    {
        using var stuck = new System.Net.WebSockets.ClientWebSocket();
        await stuck.ConnectAsync(hosts.GetSocketAddress(1), default);
        await stuck.SendAsync("{\"protocol\":\"json\",\"version\":1}\u001e"u8.ToArray(), default, endOfMessage: true, default);
        await using ChatClient other = await hosts.ConnectAsync(1);
        for (int i = 0; i < 100; i++)
        {
            await Clients.All.SendAsync("say", new string('x', 400_000));
            await Clients.All.SendAsync("say", "end");
            Assert.Equal(400_000, (await other.ReadAsync()).Length);
        }
    }
}
