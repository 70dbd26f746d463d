// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.ControlApi;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Gateways;

/// <summary>Tests what the leader stores before and after a request to the CA. The test acts as the CA.</summary>
public sealed class HostCertificateReactorTests
{
    private const string Host = "shop.public";
    private const string Name = HostCertificateSecrets.Prefix + Host;

    private readonly ListLogger _log = new();
    private int _orders;
    private string? _replaced;
    private GetRenewalInfo? _getRenewalInfo;

    [Theory]
    [InlineData(70, true)]
    [InlineData(91, false)]
    public async Task Order_CertificateFromTheFuture_DoesNotReplaceAValidCertificate(int age, bool isKept)
    {
        using ControlHarness harness = await StartAsync();
        DateTimeOffset now = harness.Time.GetUtcNow();
        string old = TestCertificates.Create(Host, now.AddDays(-age));
        string issued = TestCertificates.Create(Host, now.AddDays(1));
        await harness.Writer.SubmitAsync("test", tx => HostCertificateSecrets.Put(tx, Name, old, AcmeSettings.LetsEncrypt));

        await LeadAsync(harness, Task.FromResult(new AcmeResult(issued)), () => Find(harness)?.Problem.Length > 0);

        Assert.Equal(isKept ? old : issued, harness.State.GetByName<Secret>(Name)!.Spec.Data.ToStringUtf8());
        Assert.Equal(1u, Find(harness)!.Failure.Count);
    }

    [Fact]
    public async Task Renewal_LeaderWithoutAcmeClient_KeepsTheCertificateForTheNextLeaderToRenew()
    {
        using ControlHarness harness = await StartAsync();
        DateTimeOffset now = harness.Time.GetUtcNow();
        string due = TestCertificates.Create(Host, now.AddDays(-70));
        string issued = TestCertificates.Create(Host, now.AddMinutes(-1));
        await harness.Writer.SubmitAsync("test", tx => HostCertificateSecrets.Put(tx, Name, due, AcmeSettings.LetsEncrypt));
        string Stored() => harness.State.GetByName<Secret>(Name)!.Spec.Data.ToStringUtf8();

        await LeadAsync(harness, result: null, () => Find(harness)?.Problem == HostCertificatePlanner.NoAcmeClient);
        Assert.Equal(due, Stored());
        Assert.Null(Find(harness)!.Failure);
        MessageAssert.Mentions(Assert.Single(_log.Lines), "Warning", Host, "AddAutomaticHttps");

        await LeadAsync(harness, Task.FromResult(new AcmeResult(issued)), () => Stored() == issued);
        Assert.Equal(1, _orders);
    }

    [Fact]
    public async Task Order_LeaderChangesEachTime_TheDelayGrows()
    {
        using ControlHarness harness = await StartAsync();
        Task<AcmeResult> never = new TaskCompletionSource<AcmeResult>().Task;
        foreach ((int orders, int seconds) in new[] { (1, 5), (2, 60) })
        {
            DateTimeOffset next = harness.Time.GetUtcNow().AddSeconds(seconds);
            await LeadAsync(harness, never, () => Volatile.Read(ref _orders) == orders);

            await LeadAsync(harness, never, () => Find(harness)!.NextAttemptAt.ToTime() == next);

            Assert.Equal((orders, ""), (_orders, Find(harness)!.Problem));
            harness.Time.SetUtcNow(next);
        }
    }

    [Fact]
    public async Task Renew_CertificateIsStillValid_OrdersANewOneNow()
    {
        using ControlHarness harness = await StartAsync();
        DateTimeOffset now = harness.Time.GetUtcNow();
        string old = TestCertificates.Create(Host, now.AddDays(-1));
        string issued = TestCertificates.Create(Host, now.AddHours(-1));
        await harness.Writer.SubmitAsync("test", tx => HostCertificateSecrets.Put(tx, Name, old, AcmeSettings.LetsEncrypt));
        Task<AcmeResult> result = Task.FromResult(new AcmeResult(issued));
        await LeadAsync(harness, result, () => Find(harness)?.NextAttemptAt.ToTime() > now.AddDays(1));

        await new GatewayService(harness.Writer, canOrder: true).Renew(new RenewHostRequest { Host = Host }, new TestCallContext(default));

        await LeadAsync(harness, result, () => harness.State.GetByName<Secret>(Name)!.Spec.Data.ToStringUtf8() == issued);
        Assert.Equal(1, _orders);
    }

    // The CA declares the new certificate due as well, which must not cause a loop of orders.
    [Fact]
    public async Task RenewalInfo_CertificateIsRevoked_ReplacesItOnce()
    {
        using ControlHarness harness = await StartAsync();
        DateTimeOffset now = harness.Time.GetUtcNow();
        string revoked = TestCertificates.Create(Host, now.AddDays(-1));
        string issued = TestCertificates.Create(Host, now.AddHours(-1));
        await harness.Writer.SubmitAsync("test", tx => HostCertificateSecrets.Put(tx, Name, revoked, AcmeSettings.LetsEncrypt));
        await SuggestAsync(harness, now.AddHours(-1));

        await LeadAsync(harness, Task.FromResult(new AcmeResult(issued)), () =>
            Volatile.Read(ref _orders) > 0 && Find(harness)?.NextAttemptAt.ToTime() > now.AddDays(59)
        );

        Assert.Equal(issued, harness.State.GetByName<Secret>(Name)!.Spec.Data.ToStringUtf8());
        Assert.Equal((1, RenewalInfo.GetCertificateId(revoked)), (_orders, _replaced));
        Assert.NotNull(_replaced);
        Assert.Empty(_log.Lines);
    }

    [Fact]
    public async Task RenewalInfo_OrderIsRateLimited_TheNextLeaderWaitsToo()
    {
        using ControlHarness harness = await StartAsync();
        DateTimeOffset now = harness.Time.GetUtcNow();
        string revoked = TestCertificates.Create(Host, now.AddDays(-1));
        await harness.Writer.SubmitAsync("test", tx => HostCertificateSecrets.Put(tx, Name, revoked, AcmeSettings.LetsEncrypt));
        Task<AcmeResult> limited = Task.FromResult(new AcmeResult("", "limit", TimeSpan.FromHours(5), IsRateLimit: true));
        await SuggestAsync(harness, now.AddHours(-1));

        await LeadAsync(harness, limited, () => Find(harness)?.Problem == "limit");

        HostStatus planned = new HostCertificatePlanner(canOrder: true).Plan(harness.State, now, hasGateway: true).Single();
        Assert.Equal(("limit", now.AddHours(5)), (planned.Problem, planned.NextAttemptAt.ToDateTimeOffset()));
    }

    // Stores the suggestion as an earlier leader would, and makes the CA repeat it for every certificate.
    private Task SuggestAsync(ControlHarness harness, DateTimeOffset start)
    {
        _getRenewalInfo = (_, _, _, _) => Task.FromResult(new RenewalInfo { Window = (start, start.AddMinutes(1)) });
        return new RenewalInfoPoller(harness.Writer, _getRenewalInfo, harness.Time, _log).PollAsync([new() { Host = Host }], default);
    }

    private static HostStatus? Find(ControlHarness harness) =>
        ManagerRecords.ReadHost(harness.State.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.HostKind, Host)));

    private static async Task<ControlHarness> StartAsync()
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        Node node = TestObjects.Node("gateway");
        await harness.PutAsync(
            node.WithSpec(new NodeSpec { Annotations = new Annotations { Labels = { [GatewayLabels.NodeLabel] = "true" } } })
        );
        var annotations = new Annotations { Name = "shop", Labels = { [GatewayLabels.Host] = Host } };
        await harness.PutAsync(
            new Service
            {
                Id = "shop",
                Spec = new ServiceSpec { Annotations = annotations },
            }
        );
        return harness;
    }

    // Runs one leadership term with a connected gateway. Without a result, the leader has no ACME client.
    private async Task LeadAsync(ControlHarness harness, Task<AcmeResult>? result, Func<bool> until)
    {
        Task<AcmeResult> OrderAsync(
            AcmeSettings settings,
            string key,
            string host,
            string? replaces,
            TimeProvider time,
            CancellationToken cancellationToken
        )
        {
            _replaced = replaces;
            Interlocked.Increment(ref _orders);
            return result!.WaitAsync(cancellationToken);
        }

        using var stop = new CancellationTokenSource();
        var call = new TestCallContext(stop.Token);
        call.SetCaller(new CallerIdentity(CallerRole.Worker, "gateway"));
        var gateways = new GatewayService(harness.Writer, canOrder: result is not null);
        Task following = gateways.Follow(new(), new NoClient(), call);
        var mailbox = new ThreadPoolMailboxFactory(harness.Time).Create("hosts");
        var keeper = new HostCertificateReactor(
            harness.Writer,
            gateways,
            result is null ? null : OrderAsync,
            _getRenewalInfo,
            mailbox,
            _log
        );
        await mailbox.RunAsync(() => keeper.OnStateAsync(harness.State, default));
        await Eventually.TrueAsync(until, () => $"{Find(harness)}");
        await mailbox.RunAsync(() => keeper.DisposeAsync().AsTask());
        await stop.CancelAsync();
        await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private sealed class NoClient : IServerStreamWriter<HostChanges>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(HostChanges message) => Task.CompletedTask;
    }
}
