// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.Gateways;

/// <summary>Tests when the leader requests certificates, and which certificate the gateways get.</summary>
public sealed class HostCertificatePlannerTests
{
    private const string Host = "shop.public";
    private const string Authority = AcmeSettings.LetsEncrypt;

    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly TestState _state = new();
    private readonly HostCertificatePlanner _planner = new(canOrder: true);

    public HostCertificatePlannerTests() => Publish(Host);

    [Fact]
    public void Plan_NewHostName_IsDueOnlyWithAGateway()
    {
        HostStatus without = Plan(Start, hasGateway: false);
        Assert.Equal(HostCertificatePlanner.NoGateway, without.Problem);
        Assert.Null(without.NextAttemptAt);

        HostStatus due = Store(Plan(Start));

        Assert.Equal(("", Start.ToTimestamp()), (due.Problem, due.NextAttemptAt));
        Assert.Equal(due, Plan(Start.AddSeconds(1)));
    }

    [Theory]
    [InlineData("*.shop.public", "wildcard names")]
    [InlineData("192.0.2.1", "addresses")]
    [InlineData("shop.example.com", "private or example domains")]
    [InlineData("example.com", "private or example domains")]
    [InlineData("intranet", "private or example domains")]
    public void Plan_NameThatCannotGetACertificate_IsNeverRequested(string host, string text)
    {
        Publish(host);

        Assert.Null(Plan(Start).NextAttemptAt);
        Assert.Contains(text, Plan(Start).Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Plan_Certificate_IsRenewedAfterTwoThirds_AndServedUntilThen()
    {
        Issue(Start);
        HostStatus fresh = Store(Plan(Start, hasGateway: false));
        Assert.Equal(("", Start.AddDays(60).ToTimestamp()), (fresh.Problem, fresh.NextAttemptAt));

        HostStatus failed = Fail(Start.AddDays(60));
        Assert.Equal(("failed", fresh.SecretId, Start.AddDays(90).ToTimestamp()), (failed.Problem, failed.SecretId, failed.ExpiresAt));

        Issue(Start.AddDays(61));
        HostStatus renewed = Plan(Start.AddDays(61));
        Assert.Equal(("", fresh.SecretId, Start.AddDays(121).ToTimestamp()), (renewed.Problem, renewed.SecretId, renewed.NextAttemptAt));
    }

    [Fact]
    public void Fail_EachTime_StaysBelowTheLimitsOfLetsEncrypt()
    {
        List<DateTimeOffset> attempts = [Start];
        while (attempts.Count < 60)
        {
            attempts.Add(Fail(attempts[^1]).NextAttemptAt.ToDateTimeOffset());
        }

        Assert.Equal(Start.AddSeconds(5), attempts[1]);
        Assert.All(attempts, first => Assert.InRange(attempts.Count(a => a >= first && a <= first.AddHours(1)), 1, 5));
        Assert.Equal(TimeSpan.FromDays(1), attempts[^1] - attempts[^2]);
    }

    [Theory]
    [InlineData(30, 30)]
    [InlineData(10_000, 8 * 24)]
    public void Fail_CaNamesATime_TheNextLeaderWaitsToo(int requested, int hours)
    {
        Fail(Start, TimeSpan.FromHours(requested));

        Assert.Equal(
            Start.AddHours(hours).ToTimestamp(),
            new HostCertificatePlanner(canOrder: true).Plan(_state.View, Start.AddMinutes(1), true).Single().NextAttemptAt
        );
    }

    [Fact]
    public void Plan_WrongClock_KeepsTheCertificate_AndRecoversWithTheClock()
    {
        Issue(Start);

        // The request will reveal that the clock is wrong.
        Assert.Equal(Start.AddYears(-1).ToTimestamp(), Plan(Start.AddYears(-1)).NextAttemptAt);
        HostStatus ahead = Fail(Start.AddYears(1));
        Assert.NotEqual("", ahead.SecretId);
        Assert.Empty(_planner.FindUnused(_state.View, [ahead], Start.AddYears(1)));

        Assert.Equal("", Plan(Start.AddDays(1)).Problem);
        Assert.Equal(Start.AddDays(60).ToTimestamp(), Plan(Start.AddDays(60)).NextAttemptAt);
    }

    [Fact]
    public void Plan_OtherCa_RequestsAtOnce_AndServesTheOldCertificate()
    {
        Issue(Start);
        Fail(Start.AddDays(60), TimeSpan.FromDays(7));
        var annotations = new Annotations { Name = "default", Labels = { [AcmeSettings.UrlLabel] = "https://ca.example" } };
        _state.Put(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec { Annotations = annotations },
            }
        );

        Assert.All([Start.AddDays(1), Start.AddDays(61)], now => Assert.Equal(now.ToTimestamp(), Plan(now).NextAttemptAt));
        Assert.NotEqual("", Plan(Start).SecretId);
    }

    [Fact]
    public void Plan_OwnCertificate_FollowsTheLatestUsableVersion()
    {
        Publish(Host, "own");
        PutOwn(1, TestCertificates.Create(Host, Start));
        Assert.Equal(("own-1", ""), (Store(Plan(Start)).SecretId, Plan(Start).Problem));
        Assert.Contains("valid only until 2030-04-01", Plan(Start.AddDays(80)).Problem, StringComparison.Ordinal);

        PutOwn(2, "a password");
        Assert.Equal("own-1", Store(Plan(Start)).SecretId);
        MessageAssert.Mentions(Plan(Start).Problem, "secret own.v2", "matching key", "shop.public");

        PutOwn(3, TestCertificates.Create(Host, Start));
        Assert.Equal("own-3", Plan(Start).SecretId);
        Assert.Null(Plan(Start.AddDays(80)).NextAttemptAt);
    }

    [Theory]
    [InlineData(19)] // The curve name.
    [InlineData(50)] // The private key.
    public void Plan_OwnCertificateHasACorruptKey_KeepsTheFormerCertificate(int position)
    {
        Publish(Host, "own");
        PutOwn(1, TestCertificates.Create(Host, Start));
        Store(Plan(Start));

        PutOwn(2, TestCertificates.Create(Host, Start, key => key[position] ^= 2));

        Assert.Equal("own-1", Plan(Start).SecretId);
        MessageAssert.Mentions(Plan(Start).Problem, "secret own.v2", "matching key", "shop.public");
    }

    [Theory]
    [InlineData(-91, "valid only until", "own-1")]
    [InlineData(1, "not valid until", "own-2")]
    public void Plan_OwnCertificateIsNotValidNow_DoesNotReplaceAValidCertificate(int days, string problem, string later)
    {
        Publish(Host, "own");
        PutOwn(1, TestCertificates.Create(Host, Start));
        Store(Plan(Start));

        PutOwn(2, TestCertificates.Create(Host, Start.AddDays(days)));

        Assert.Equal("own-1", Store(Plan(Start)).SecretId);
        Assert.Contains(problem, Plan(Start).Problem, StringComparison.Ordinal);
        Assert.Equal(later, Plan(Start.AddDays(2)).SecretId);
    }

    [Theory]
    [InlineData(true, 2, 2)]
    [InlineData(true, 10_000, 15)]
    [InlineData(false, 2, 0)]
    public void FindNext_AnotherNameHasFailed_WaitsOnlyAfterALimit(bool isRateLimit, int requested, int minutes)
    {
        FailedOrder failure = HostCertificatePlanner.Fail(
            null,
            Authority,
            new AcmeResult("", "failed", TimeSpan.FromMinutes(requested), isRateLimit),
            Start
        );
        HostStatus due = Plan(Start);

        var next = HostCertificatePlanner.FindNext(
            [
                new HostStatus
                {
                    Host = "a.public",
                    Failure = failure,
                    NextAttemptAt = failure.RetryAt,
                },
                due,
            ],
            Start
        );

        Assert.Equal((due, Start.AddMinutes(minutes)), next!.Value);
    }

    [Fact]
    public void FindUnused_RemovedService_KeepsItsCertificateUntilItExpires()
    {
        Issue(Start);

        Assert.Empty(_planner.FindUnused(_state.View, [], Start.AddDays(89)));
        Assert.Single(_planner.FindUnused(_state.View, [], Start.AddDays(91)));
    }

    private void Publish(string host, string? certificate = null)
    {
        var annotations = new Annotations { Name = "shop", Labels = { [GatewayLabels.Host] = host } };
        annotations.Labels[certificate is null ? "owner" : GatewayLabels.Certificate] = certificate ?? "me";
        _state.Put(
            new Service
            {
                Id = "shop",
                Spec = new ServiceSpec { Annotations = annotations },
            }
        );
    }

    private void PutOwn(int version, string data)
    {
        var spec = new SecretSpec { Annotations = new Annotations(), Data = ByteString.CopyFromUtf8(data) };
        new DataVersion("own", version).ApplyTo(spec.Annotations);
        _state.Put(new Secret { Id = $"own-{version}", Spec = spec });
    }

    private void Issue(DateTimeOffset start) =>
        _state.Apply(tx =>
            HostCertificateSecrets.Put(tx, HostCertificateSecrets.Prefix + Host, TestCertificates.Create(Host, start), Authority)
        );

    private HostStatus Plan(DateTimeOffset now, bool hasGateway = true) => _planner.Plan(_state.View, now, hasGateway).Single();

    private HostStatus Fail(DateTimeOffset now, TimeSpan retryAfter = default)
    {
        HostStatus status = Plan(now);
        status.Failure = HostCertificatePlanner.Fail(status.Failure, Authority, new AcmeResult("", "failed", retryAfter), now);
        Store(status);
        return Store(Plan(now));
    }

    private HostStatus Store(HostStatus status)
    {
        _state.Apply(static tx => ManagedKinds.EnsureExists(tx, ManagerRecords.HostKind, ""));
        _state.Put(
            new Resource
            {
                Id = "record",
                Annotations = new Annotations { Name = ManagerRecords.GetName(ManagerRecords.HostKind, Host) },
                Kind = ManagerRecords.HostKind,
                Payload = Any.Pack(status),
            }
        );
        return status;
    }
}
