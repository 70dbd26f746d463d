// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Security.Cryptography;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Testing;
using Secret = Swarm.Api.Objects.Secret;

namespace Swarm.Hosting.Tests.Sharing;

/// <summary>Tests <c>AddSharedDataProtection</c> in virtual time. The comments cite bug reports against other key stores.</summary>
public sealed class SharedKeysTests
{
    private readonly ConcurrentQueue<string> _log = new();

    // dotnet/aspnetcore#13476, dotnet/aspnetcore#52561
    [Fact]
    public async Task Keys_AreRemoved_AllHostsAgreeOnOneNewKey()
    {
        await using TestCluster cluster = await StartAsync(managers: 3);
        string old = Of(cluster.Leader).Protect("ann");

        await cluster.Client.Secrets.RemoveAsync(Assert.Single(cluster.GetKeys()).Id);
        await cluster.SettleAsync();

        Assert.Single(cluster.GetKeys());
        AssertShared(cluster.Nodes);
        Assert.All(cluster.Nodes, node => Assert.Throws<CryptographicException>(() => Of(node).Unprotect(old)));
    }

    // dotnet/aspnetcore#52678
    [Fact]
    public async Task Key_HasExpired_OneNewKeyFollows_AndOldDataStayReadable()
    {
        await using TestCluster cluster = await StartAsync();
        string old = Of(cluster.Leader).Protect("ann");
        DateTimeOffset now = TimeProvider.System.GetUtcNow();

        await ManageAsync(cluster, keys => keys.CreateNewKey(now, expirationDate: now));

        Assert.Equal(3, cluster.GetKeys().Length);
        AssertShared(cluster.Nodes);
        Assert.Equal("ann", Of(cluster.Nodes[^1]).Unprotect(old));
    }

    [Fact]
    public async Task Key_IsRevokedOnAWorker_NoHostAcceptsIt()
    {
        await using TestCluster cluster = await StartAsync();
        string old = Of(cluster.Leader).Protect("ann");

        await ManageAsync(cluster, static keys => keys.RevokeKey(keys.GetAllKeys().Single().KeyId));

        Assert.All(cluster.Nodes, node => Assert.Throws<CryptographicException>(() => Of(node).Unprotect(old)));
        AssertShared(cluster.Nodes);
    }

    // aspnet/DataProtection#233, dotnet/aspnetcore#30752. The clock is frozen, so a call that waits for the cluster would hang.
    [Fact]
    [Slow]
    public async Task Quorum_IsLost_LoginsWork_AlsoAfterARestart()
    {
        await using TestCluster cluster = await StartAsync(managers: 3);
        string old = Of(cluster.Leader).Protect("ann");
        TestClusterNode[] survivors = [cluster.Nodes[0], cluster.Nodes[^1]];

        await cluster.LoseQuorumAsync();
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(11));
        AssertShared(survivors);

        foreach (TestClusterNode node in survivors)
        {
            await cluster.RestartAsync(node);
            Assert.Equal("ann", Of(node).Unprotect(old));
        }
    }

    [Fact]
    [Slow]
    public async Task Host_StartsWithoutAQuorum_WarnsThatItsKeysMayBeStale()
    {
        await using TestCluster cluster = await StartAsync(managers: 3);
        TestClusterNode worker = cluster.Nodes[^1];
        await cluster.LoseQuorumAsync();
        await cluster.KillAsync(worker);
        _log.Clear();

        await cluster.StartAsync(worker);
        AssertShared([worker]);
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(15));

        string warning = Assert.Single(_log, static line => line.Contains("revocation", StringComparison.Ordinal));
        MessageAssert.Mentions(warning, "Warning", "Data Protection keys", "quorum");
    }

    // dotnet/aspnetcore#53989
    [Fact]
    public async Task Host_StartsWithoutAnyManager_CreatesNoKey_AndRecovers()
    {
        await using TestCluster cluster = await StartAsync();
        string old = Of(cluster.Leader).Protect("ann");
        TestClusterNode worker = cluster.Nodes[^1];

        cluster.Isolate(worker);
        await cluster.RestartAsync(worker);
        Assert.Throws<SwarmException>(() => worker.Get<IKeyManager>().GetAllKeys());
        Assert.Contains("has not loaded the Data Protection keys", worker.GetHealth().Description, StringComparison.Ordinal);

        cluster.Heal();
        await cluster.WaitUntilAsync("the worker is healthy", _ => worker.GetHealth().Status == HealthStatus.Healthy);
        Assert.Equal("ann", Of(worker).Unprotect(old));
        Assert.Single(cluster.GetKeys());
    }

    [Fact]
    public async Task Requests_BeforeTheKeysAreLoaded_WaitForThem_OrGet503()
    {
        await using TestCluster cluster = await StartAsync();
        string cookie = Of(cluster.Leader).Protect("ann");
        TestClusterNode worker = cluster.Nodes[^1];
        cluster.Isolate(worker);
        await cluster.RestartAsync(worker);
        var app = new ApplicationBuilder(worker.Program!.Services);
        worker.Get<IStartupFilter>().Configure(static inner => inner.Run(static _ => Task.CompletedTask))(app);

        Assert.Equal(StatusCodes.Status200OK, await SendAsync(null));
        Task<int> rejected = SendAsync(cookie);
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(11));
        Assert.Equal(StatusCodes.Status503ServiceUnavailable, await rejected);

        Task<int> delayed = SendAsync(cookie);
        Task<string> user = Task.Run(() => Of(worker).Unprotect(cookie));
        await cluster.SettleAsync();
        Assert.False(delayed.IsCompleted || user.IsCompleted);
        cluster.Heal();
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(8));
        Assert.Equal((StatusCodes.Status200OK, "ann"), (await delayed, await user));

        Task<int> SendAsync(string? value) =>
            worker
                .Get<IMailboxFactory>()
                .Create("request")
                .RunAsync(async () =>
                {
                    var http = new DefaultHttpContext();
                    http.Request.Headers.Cookie = value;
                    await app.Build()(http);
                    return http.Response.StatusCode;
                });
    }

    [Fact]
    public async Task Backup_IsRestoredIntoARunningApplication_OldAndNewLoginsWork()
    {
        using var directory = new TemporaryDirectory();
        await using TestCluster first = await StartAsync();
        await using TestCluster second = await StartAsync(seed: 2);
        string[] logins = [Of(first.Leader).Protect("ann"), Of(second.Leader).Protect("bob")];
        Assert.Throws<CryptographicException>(() => Of(second.Leader).Unprotect(logins[0]));

        await first.Client.Backups.SaveAsync(directory.At("backup"), new() { Unencrypted = true });
        await second.Client.Backups.RestoreAsync(directory.At("backup"));
        await second.SettleAsync();

        Assert.All(second.Nodes, node => Assert.Equal(["ann", "bob"], logins.Select(Of(node).Unprotect)));
    }

    [Fact]
    public async Task Secrets_HostsGetOnlyKeys_AndClientsAndTasksGetNone()
    {
        await using TestCluster cluster = await StartAsync();
        Secret key = Assert.Single(cluster.GetKeys());
        var own = new SecretSpec
        {
            Annotations = new() { Name = "data-protection", Labels = { [DataVersion.SharedLabel] = "true" } },
            Data = Element(0),
        };
        await cluster.Client.Secrets.CreateAsync(own);
        await cluster.Writer.SubmitAsync("certificate", static tx =>
            HostCertificateSecrets.Put(tx, HostCertificateSecrets.Account, "key", "")
        );
        await cluster.SettleAsync();

        Assert.Equal([key.Spec.Annotations.Name], cluster.Nodes[^1].Get<SharedKeyRing>().Copy!.Items.Keys);
        Assert.Empty(SharedObjects.GetConfig(cluster.State, "data-protection").Items);
        Assert.All(await cluster.Client.Secrets.ListAsync(), static secret => Assert.Empty(secret.Spec.Data));
        Assert.Throws<SwarmException>(() => ServiceReferences.RequireNoKeys([key]));
        Assert.Equal(AllowedCallers.Worker | AllowedCallers.Manager, MethodPolicy.Of("/swarm.ext.v1.SharedData/Read").Callers);
    }

    [Fact]
    public async Task Worker_IsReserved_GetsNoNewKey_AndSaysWhy()
    {
        await using TestCluster cluster = await StartAsync();
        TestClusterNode worker = cluster.Nodes[^1];

        await cluster.Client.Nodes.UpdateAsync(worker.Node!.NodeId, static spec => spec.Annotations.Labels[ReservedNodes.Label] = "ci");
        await cluster.Leader.Get<SharedKeyRing>().AddKeyAsync(Element(1), "");
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(30));

        Assert.Single(worker.Get<SharedKeyRing>().Copy!.Items);
        Assert.Contains("reserved", worker.GetHealth().Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Keys_TooLargeOrTooMany_AreRejected_AndNoneIsPruned()
    {
        await using TestCluster cluster = await StartAsync();
        SharedKeyRing keys = cluster.Nodes[^1].Get<SharedKeyRing>();
        await AssertRejectedAsync(ByteString.CopyFrom(new byte[SharedKeysService.MaxKeyBytes + 1]), "bytes");
        for (int i = 1; i < SharedKeysService.MaxKeys; i++)
        {
            await keys.AddKeyAsync(Element(i), "");
        }

        await AssertRejectedAsync(Element(0), "swarmctl secret rm");
        await keys.AddKeyAsync(Element(1), "");
        await cluster.Client.Secrets.RemoveOldVersionsAsync(cluster.GetKeys()[0].Id, keep: 1);
        Assert.Equal(SharedKeysService.MaxKeys, cluster.GetKeys().Length);

        async Task AssertRejectedAsync(ByteString key, string words)
        {
            Task added = keys.AddKeyAsync(key, "");
            await cluster.SettleAsync();
            Assert.Contains(words, (await Assert.ThrowsAsync<SwarmException>(() => added)).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Key_IsNoXml_IsReported_AndTheOthersWork()
    {
        await using TestCluster cluster = await StartAsync();

        await cluster.Leader.Get<SharedKeyRing>().AddKeyAsync(ByteString.CopyFromUtf8("<key"), "");
        await cluster.RestartAsync(cluster.Nodes[^1]);

        AssertShared(cluster.Nodes);
        Assert.Contains("swarmctl secret rm data-protection:", cluster.Leader.GetHealth().Description, StringComparison.Ordinal);
    }

    private static ByteString Element(int number) => ByteString.CopyFromUtf8($"<other>{number}</other>");

    private static IDataProtector Of(TestClusterNode node) => node.Get<IDataProtectionProvider>().CreateProtector("login");

    private static void AssertShared(IReadOnlyList<TestClusterNode> nodes) =>
        Assert.All(nodes, from => Assert.All(nodes, to => Assert.Equal("ann", Of(to).Unprotect(Of(from).Protect("ann")))));

    // The key manager blocks, and needs the clock to advance.
    private static async Task ManageAsync(TestCluster cluster, Action<IKeyManager> change)
    {
        Task changed = Task.Run(() => change(cluster.Nodes[^1].Get<IKeyManager>()));
        await Eventually.TrueAsync("the key manager returns", async () =>
        {
            await cluster.SettleAsync();
            return changed.IsCompleted;
        });
        await changed;
        await cluster.SettleAsync();
    }

    private Task<TestCluster> StartAsync(int managers = 1, ulong seed = 1) =>
        SharingCluster.StartAsync(managers, static node => node.AddSharedDataProtection(), _log, seed);
}
