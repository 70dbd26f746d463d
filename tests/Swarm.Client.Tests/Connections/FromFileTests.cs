// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client.Tests.Connections;

/// <summary>Connects to real servers using client files.</summary>
public sealed class FromFileTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task FromFile_ManagersStop_UsesTheRemainingManager()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(3);
        string path = await managers.CreateFileAsync("alice");
        await using SwarmClient client = SwarmClient.FromFile(path);
        await CreateConfigAsync(client, "one");

        await managers.StopAsync(0);
        Assert.Single(await client.Configs.ListAsync(cancellationToken: Cancellation));
        await managers.StopAsync(1);
        Assert.Single(await client.Configs.ListAsync(cancellationToken: Cancellation));

        // The first two managers cannot receive this change, so it is safe to send it to the third.
        await using SwarmClient later = SwarmClient.FromFile(path);
        await CreateConfigAsync(later, "two");
        Assert.Equal(2, (await client.Configs.ListAsync(cancellationToken: Cancellation)).Count);
    }

    [Fact]
    public async Task FromFile_ManagersStop_StreamsUseTheRemainingManager()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(2);
        await using SwarmClient client = SwarmClient.FromFile(await managers.CreateFileAsync("alice", isReadOnly: true));
        await managers.StopAsync(0);

        var lines = new List<string>();
        await foreach (LogMessage line in client.Logs.ReadAsync(new LogSelector(), cancellationToken: Cancellation))
        {
            lines.Add(line.Data.ToStringUtf8());
        }

        Assert.Equal(["line\n"], lines);
    }

    /// <summary>A manager can be partitioned from its peers while the client can still reach all of them.</summary>
    [Fact]
    public async Task AllowStaleReads_PrefersAManagerWithALeader()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(3);
        await using SwarmClient client = SwarmClient.FromFile(await managers.CreateFileAsync("alice"));
        var earlier = new List<DateTimeOffset>();
        SwarmClient reader = client.AllowStaleReads(earlier.Add);
        DateTimeOffset since = DateTimeOffset.UtcNow;
        managers.WithoutLeader[0] = since;
        managers.WithoutLeader[1] = since;

        for (int i = 0; i < 3; i++)
        {
            Assert.Empty(await reader.Nodes.ListAsync(cancellationToken: Cancellation));
        }

        Assert.Empty(earlier);
        await managers.StopAsync(2);
        Assert.Empty(await reader.Nodes.ListAsync(cancellationToken: Cancellation));
        Assert.Equal([since], earlier);
    }

    [Fact]
    public async Task Swarmctl_AllowsStaleReads_OnlyOnRequest()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        managers.WithoutLeader[0] = DateTimeOffset.UtcNow.AddMinutes(-3);

        CtlResult script = await managers.CtlAsync("node", "ls");
        CtlResult person = await managers.CtlAsync("node", "ls", "--allow-stale");
        CtlResult services = await managers.CtlAsync("stack", "services", "shop", "--allow-stale");

        Assert.Equal((0, ""), (script.Exit, script.Error));
        Assert.Equal(0, person.Exit);
        MessageAssert.Mentions(person.Error, "Warning:", "stale", "no leader", "3 minutes");
        Assert.StartsWith("Warning: this state may be stale", services.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FromFile_AllManagersStopped_IsOneClearError()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(2);
        await using SwarmClient client = SwarmClient.FromFile(await managers.CreateFileAsync("alice"));
        await managers.StopAsync(0);
        await managers.StopAsync(1);

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => client.Nodes.ListAsync(cancellationToken: Cancellation));

        Assert.Equal(SwarmErrorCode.Unavailable, e.Code);
        Assert.Contains("none of the 2 managers accepted the call", e.Message, StringComparison.Ordinal);
        Assert.Contains(managers.Addresses[1], e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', e.Message);
    }

    [Fact]
    public async Task FromFile_Revoked_SaysSo()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        await using SwarmClient client = SwarmClient.FromFile(await managers.CreateFileAsync("alice"));
        await client.Nodes.ListAsync(cancellationToken: Cancellation);
        await using SwarmClient local = managers.ConnectLocally();

        await local.Clients.RevokeAsync("alice", Cancellation);

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => client.Nodes.ListAsync(cancellationToken: Cancellation));
        Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
        Assert.Contains("this client was revoked", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FromFile_Expired_SaysSoBeforeItConnects()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        string path = await managers.CreateFileAsync("alice");
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using SwarmClient client = SwarmClient.FromFile(path, clock);
        await client.Nodes.ListAsync(cancellationToken: Cancellation);

        clock.Advance(TimeSpan.FromDays(91));

        SwarmException open = await Assert.ThrowsAsync<SwarmException>(() => client.Nodes.ListAsync(cancellationToken: Cancellation));
        SwarmException created = Assert.Throws<SwarmException>(() => SwarmClient.FromFile(path, clock));
        Assert.Equal((SwarmErrorCode.Unauthenticated, SwarmErrorCode.Unauthenticated), (open.Code, created.Code));
        Assert.StartsWith("this client expired at ", open.Message, StringComparison.Ordinal);
        Assert.StartsWith($"the client file {path} expired at ", created.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FromFile_ServerOfAnotherCluster_IsNotTrusted()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        await using ServedManagers others = await ServedManagers.StartAsync(1);
        ClientFile file = ClientFile.Load(await managers.CreateFileAsync("alice"));
        await using SwarmClient client = SwarmClient.Connect(others.Addresses, file);

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => client.Nodes.ListAsync(cancellationToken: Cancellation));

        Assert.Equal(SwarmErrorCode.Unauthenticated, e.Code);
        Assert.Contains($"cannot trust the server at {others.Addresses[0]}", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connect_Uri_CallsTheManager()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        ClientFile file = ClientFile.Load(await managers.CreateFileAsync("alice"));
        await using SwarmClient client = SwarmClient.Connect(new Uri("https://" + managers.Addresses[0]), file);

        Assert.Empty(await client.Nodes.ListAsync(cancellationToken: Cancellation));

        foreach (string address in new[] { "http://127.0.0.1:4242", "https://127.0.0.1:4242/path", "relative" })
        {
            SwarmException e = Assert.Throws<SwarmException>(() => SwarmClient.Connect(new Uri(address, UriKind.RelativeOrAbsolute), file));
            Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        }

        Assert.Throws<SwarmException>(() => SwarmClient.Connect([], file));
        Assert.Throws<SwarmException>(() => SwarmClient.Connect(["no port"], file));
    }

    [Fact]
    public async Task Swarmctl_CreatesListsUsesAndRevokesClients()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        string path = Path.Combine(managers.Home, "bob.swarm");

        CtlResult created = await managers.CtlAsync("client", "create", "bob", "--read-only", "--expires", "12h", "-o", path);
        Assert.Equal(path + "\n", created.Succeeded().Output);
        (await managers.CtlAsync("client", "create", "bob", "-o", path)).FailedWith("already exists");
        (await managers.CtlAsync("client", "create", "bob", "--expires", "soon")).FailedWith("use a duration such as 30d or 12h");
        Assert.Matches(
            @"(?m)^\w{25}  bob   read-only  \S.* ago  in 12 hours$",
            (await managers.CtlAsync("client", "ls")).Succeeded().Output
        );

        Assert.Equal("default\n", await NameOfClusterAsync(managers, path));
        (await managers.CtlAsync("--client", path, "cluster", "update", "default", "--taskhistory", "7")).FailedWith("a read-only client");
        (await managers.CtlAsync("--client", path, "client", "ls")).FailedWith("is for managers");
        (await managers.CtlAsync("--client", path, "--socket", "x", "node", "ls")).FailedWith("use --client or --socket, not both");

        Assert.Equal("bob\n", (await managers.CtlAsync("client", "revoke", "bob")).Succeeded().Output);
        (await managers.CtlAsync("--client", path, "cluster", "ls")).FailedWith("this client was revoked");
        (await managers.CtlAsync("client", "revoke", "bob")).FailedWith("client bob not found");
    }

    [Fact]
    public async Task Swarmctl_CreatesASandboxOnlyClient_OnlyWithPoolsAndALimit()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        string path = Path.Combine(managers.Home, "web.swarm");
        string[] create = ["client", "create", "web", "-o", path];

        (await managers.CtlAsync([.. create, "--max-sandboxes", "3"])).FailedWith("together");
        (await managers.CtlAsync([.. create, "--sandbox-pool", "a"])).FailedWith("together");
        (await managers.CtlAsync([.. create, "--sandbox-pool", "a", "--max-sandboxes", "0"])).FailedWith("10000");
        (await managers.CtlAsync([.. create, "--sandbox-pool", "a", "--max-sandboxes", "3", "--read-only"])).FailedWith("only one");
        (await managers.CtlAsync([.. create, "--sandbox-pool", "a", "--sandbox-pool", "b", "--max-sandboxes", "3"])).Succeeded();

        Assert.Contains("3 sandboxes from a, b", (await managers.CtlAsync("client", "ls")).Output, StringComparison.Ordinal);
        (await managers.CtlAsync("--client", path, "node", "ls")).FailedWith("a sandbox-only client");
    }

    private static async Task<string> NameOfClusterAsync(ServedManagers managers, string path)
    {
        string table = (await managers.CtlAsync("--client", path, "cluster", "ls")).Succeeded().Output;
        return table.Split(' ')[^1];
    }

    private static Task CreateConfigAsync(SwarmClient client, string name) =>
        client.Configs.CreateAsync(
            new ConfigSpec
            {
                Annotations = new Annotations { Name = name },
                Data = ByteString.CopyFromUtf8("data"),
            },
            Cancellation
        );
}
